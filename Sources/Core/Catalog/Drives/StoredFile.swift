import Primitives
import Wire

/// A file's content and its client-supplied metadata.
///
/// It never changes. It is a class so that `item.file?.head.size` reads one field, where a struct
/// would first be copied out of the item with all its strings and arrays.
@Wire public final class StoredFile: WireMessage, Equatable {
    public let head: ObjectHead
    public let details: FileDetails
    // Only initializers set this. It is a variable because the codec omits only those if `nil`.
    /// The verdict on the content. It is never stored here: only the answers of `ItemQuery`,
    /// `ChildrenQuery` and `FileVersionsQuery` have it.
    nonisolated(unsafe) public private(set) var scan: ScanStatus?

    public static func == (a: StoredFile, b: StoredFile) -> Bool {
        a === b || a.head == b.head && a.details == b.details && a.scan == b.scan
    }

    /// Returns the file with changed details.
    func withDetails(_ change: (inout FileDetails) -> Void) -> StoredFile {
        var details = self.details
        change(&details)
        return StoredFile(head: self.head, details: details, scan: self.scan)
    }

    /// Returns the file with a verdict.
    func with(_ scan: ScanStatus?) -> StoredFile {
        StoredFile(head: self.head, details: self.details, scan: scan)
    }
}

/// Client-supplied metadata of a file. The catalog stores it without interpreting it.
@Wire public struct FileDetails: WireMessage, Equatable {
    /// The file's modification time on the client, in nanoseconds since 1970.
    public var modifiedNanoseconds: Int64?
    /// `nil` if no writer has declared it, which most protocols can't.
    public var isExecutable: Bool?
    /// Whether only the file's owner on a device may access it. It has no effect on sharing.
    public var isOwnerOnly: Bool?
    /// Whether the file is a symbolic link. Its content is then the link's target.
    public var isSymbolicLink = false
    /// The SHA-256 of the SHA-256s of each 4 MiB block (Dropbox, "Content hash"), as an edge
    /// computed it. It is `nil` if that would have meant reading a large file back.
    @Limit(32...32) public var contentHash: [UInt8]?
    /// The unverified name of whoever sent the file through a file request, or `nil` if a user
    /// stored it. At most `maxSenderBytes`.
    @Limit(Self.maxSenderBytes) public var sender: String?
    /// Who saved the content. No client supplies it: the drive fills it in, unless the content was
    /// moved or restored and already has an author.
    public var author: UserName?
    /// When the file was created on the client, in seconds since 1970, if it has said so.
    public var createdSeconds: Int64?
    /// See `StoredFile.fingerprintStatus`.
    public var fingerprint: DeclaredFingerprint?
    /// The SHA-256 of the SHA-256s of the parts that the file was uploaded in, as edges computed
    /// them.
    @Limit(32...32) public var partListHash: [UInt8]?
    /// Whether the hashes above, and those of the file's parts, are right.
    public var hashState: HashState = .unchecked
    /// How the client has compressed the content, such as `gzip`. The drive stores and serves it as
    /// it is.
    @Limit(Self.maxCompressionBytes) public var compression: String?
    /// See `StoredFile.hashProgress`, for a file without a declared fingerprint.
    public internal(set) var hashProgress: HashProgress?
    /// How a text is decoded, or `nil` if that is left to `DecodedText`.
    public var encoding: ChosenEncoding?
    /// Whether the uploader has asked that virus scanning treat the content as a stranger's.
    public var isUntrusted = false

    public static let maxSenderBytes = 100
    public static let maxCompressionBytes = 32

    /// Takes what describes the bytes from a file that has the same ones.
    public mutating func describeContent(as other: FileDetails) {
        (self.contentHash, self.partListHash) = (other.contentHash, other.partListHash)
        (self.hashState, self.compression) = (other.hashState, other.compression)
        (self.fingerprint, self.hashProgress) = (other.fingerprint, other.hashProgress)
        self.encoding = other.encoding
    }
}
