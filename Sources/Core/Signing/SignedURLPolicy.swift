public import Primitives
import Wire

/// The ID of a URL signing key. Group 0 assigns it, and edges use it to look up the public key.
public struct URLKeyID: RawRepresentable, Hashable, Comparable, WireMessage, CustomStringConvertible
{
    public let rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }
    public init(_ rawValue: UInt32) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// The random ID of a signed URL. A revoked URL's ID stays on the revocation list until the URL
/// expires.
public struct SignedURLID: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { String(self.rawValue, radix: 16) }
}

/// The methods that a signed URL allows. Raw values are embedded in issued URLs and must never
/// change.
public struct SignedURLMethods: OptionSet, Hashable, WireMessage {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }
    /// GET and HEAD.
    public static let read = SignedURLMethods(rawValue: 1)
    /// PUT.
    public static let write = SignedURLMethods(rawValue: 2)
    /// DELETE.
    public static let delete = SignedURLMethods(rawValue: 4)
    static let known: SignedURLMethods = [.read, .write, .delete]

    /// Returns the permission that an HTTP method requires, or `nil` if no signed URL allows it.
    public init?(method: String) {
        switch method {
        case "GET", "HEAD": self = .read
        case "PUT": self = .write
        case "DELETE": self = .delete
        default: return nil
        }
    }
}

/// What a signed URL covers, as decoded bytes: `bucket/key`, or for a URL with a user, the URL's
/// whole path without its first slash.
@Wire public enum SignedURLPath: Hashable, WireMessage {
    @Tag(0) @Limit(SignedURLPolicy.pathLimitBytes) case exact([UInt8])
    /// All objects under a prefix. It ends with a slash, so `photos/a/` never covers `photos/ab`.
    @Tag(1) @Limit(SignedURLPolicy.pathLimitBytes) case prefix([UInt8])

    public var bytes: [UInt8] {
        switch self {
        case .exact(let bytes), .prefix(let bytes): bytes
        }
    }

    /// Whether a signed URL may be created for this path. It must start with a bucket and a slash,
    /// must not be ambiguous to a proxy or file system, and must end with a slash if it is a
    /// prefix.
    public var isValid: Bool {
        guard let slash = self.bytes.firstIndex(of: UInt8(ascii: "/")), slash > 0,
            !SignedURLTarget.isAmbiguous(self.bytes)
        else { return false }
        switch self {
        case .exact: return slash + 1 < self.bytes.count
        case .prefix: return self.bytes.last == UInt8(ascii: "/")
        }
    }
}

/// The counters that revoke many signed URLs at once. A signed URL is valid only while both are
/// unchanged.
@Wire public struct URLEpochs: Hashable, WireMessage {
    /// The bucket's epoch, incremented to revoke all of its URLs.
    public var bucket: Epoch
    /// The epoch of the URL's creator, changed to revoke all of that user's URLs.
    public var creator: Epoch
}

/// The user as whom a signed URL into a drive acts. It allows only what that user may do at the
/// time.
@Wire public struct SignedURLUser: Hashable, WireMessage {
    public static let nameLimitBytes = 64

    @Limit(Self.nameLimitBytes) public var name: String
    /// The SHA-256 of a session's token, if the URL has that session's scope and ends with it.
    @Limit(32...32) public var session: [UInt8]?
    /// The SHA-256 of a share link's secret, if the URL has that link's scope and ends with it.
    @Limit(32...32) public var link: [UInt8]?
}

/// The signed content of a URL. Each policy has only one encoding, which the signature covers.
@Wire public struct SignedURLPolicy: Hashable, WireMessage {
    /// The maximum path length: a bucket name, a slash and an S3 key.
    public static let pathLimitBytes = 63 + 1 + 1_024
    public static let versionLimitBytes = 64
    public static let sizeLimitBytes = 1 << 11

    public var id: SignedURLID
    public var keyID: URLKeyID
    public var methods: SignedURLMethods
    public var path: SignedURLPath
    /// The Unix time at which the URL becomes valid.
    public var notBeforeSeconds: Int64
    /// The Unix time at which the URL expires.
    public var expirySeconds: Int64
    public var epochs: URLEpochs
    /// The network that the client must be in, if any.
    public var network: IPNetwork?
    /// The maximum size of an upload through the URL, if limited.
    public var bodyLimitBytes: UInt64?
    /// The only object version that may be read, if restricted.
    @Limit(Self.versionLimitBytes) public var version: [UInt8]?
    /// The user of a signed URL into a drive, or `nil` for a signed URL into a bucket.
    public var user: SignedURLUser?
    /// The SHA-256 of the only body that may be uploaded, if restricted. It requires `user`.
    @Limit(32...32) public var bodySHA256: [UInt8]?

    private var isWellFormed: Bool {
        !self.methods.isEmpty && self.methods.isSubset(of: .known) && self.path.isValid
            && (self.user != nil || self.bodySHA256 == nil)
    }
}
