import Primitives
import Wire

/// What a user says is the SHA-256 of a whole file. See ops/design/fingerprints.md.
@Wire public struct DeclaredFingerprint: WireMessage, Equatable {
    @Label("_") @Limit(32...32) public let sha256: [UInt8]
    @Label("by") public let user: UserName
    /// How far the file has been read, or `nil` before and after its verification.
    public internal(set) var progress: HashProgress?
}

/// The SHA-256 of some content, as far as an edge has computed it.
@Wire public struct HashProgress: WireMessage, Equatable {
    @Label("of") public let content: ManifestID
    @Limit(CatalogLimits.objectBytes) public let offset: UInt64
    /// The digest if `offset` is the content's size, and otherwise its intermediate state.
    @Limit(32...32) public let state: [UInt8]
}

/// Whether a file has the fingerprint that was declared for it.
public enum FingerprintStatus: String, Sendable {
    /// The file has yet to be read. `RecordFileHash` ends this.
    case unverified
    case verified
    /// The file has another SHA-256. It stays, but no fingerprint finds it.
    case mismatch
}

extension StoredFile {
    /// The status, or `nil` if no fingerprint was declared. It isn't stored, so that no copy of
    /// the details can vouch for other content.
    public var fingerprintStatus: FingerprintStatus? {
        guard let declared = self.details.fingerprint else { return nil }
        guard let computed = self.head.sha256 else { return .unverified }
        return computed == declared.sha256 ? .verified : .mismatch
    }

    /// Where verification resumes, or `nil` at the start.
    public var hashProgress: HashProgress? {
        let progress = self.details.fingerprint?.progress
        return progress?.content == self.head.manifest ? progress : nil
    }
}
