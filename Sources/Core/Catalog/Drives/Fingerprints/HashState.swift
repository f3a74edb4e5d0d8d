import Primitives
import Wire

/// Whether the hashes of a file or upload are known to be those of its bytes.
///
/// Files that releases up to 0.2.0 have stored are unchecked: an editor may have assembled one that
/// has another file's content hash. See ops/design/fingerprints.md.
public enum HashState: UInt8, WireMessage {
    /// It was stored or begun before the cluster had that version. Background work ends this.
    case unchecked = 0
    /// It was begun since, or background work has found its hashes to be right.
    case sound = 1
    /// Its bytes aren't the ones that its hashes name. Only a new version ends this.
    ///
    /// The hashes stay as they are. A sync client that has the true content then keeps it, and
    /// every other rejects the download. Corrected hashes would make the forgery a valid edit.
    case damaged = 2
}

/// How far an edge has hashed some content.
@Wire public struct HashProgress: WireMessage, Equatable {
    @Label("of") public let content: ManifestID
    @Limit(CatalogLimits.objectBytes) public let offset: UInt64
    /// The SHA-256 if `offset` is the content's size, and otherwise its intermediate state.
    @Limit(32...32) public let state: [UInt8]
    /// The content hash or its intermediate state, if that is being checked.
    @Limit(32...32) public var contentHashState: [UInt8]?
}

extension StoredFile {
    /// Whether the file's hashes may stand in for its content.
    public var hasTrustedHashes: Bool {
        switch self.details.hashState {
        case .sound: true
        case .damaged: false
        // Only a file that was assembled from parts can have reused chunks, and only its ETag ends
        // with their number. One edge hashed any other while it arrived.
        case .unchecked: !self.head.etag.text.utf8.contains(UInt8(ascii: "-"))
        }
    }

    /// Whether only reading the file can tell if its hashes are right.
    public var mayBeForged: Bool { self.details.hashState == .unchecked && !self.hasTrustedHashes }

    /// Where hashing resumes, or `nil` at the start.
    public var hashProgress: HashProgress? {
        let progress = self.details.fingerprint?.progress ?? self.details.hashProgress
        return progress?.content == self.head.manifest ? progress : nil
    }
}
