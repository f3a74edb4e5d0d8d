public import Primitives

/// The ID of a URL signing key. Group 0 assigns it, and edges use it to look up the public key.
public struct URLKeyID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }
    public init(_ rawValue: UInt32) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// The random ID of a signed URL. A revoked URL's ID stays on the revocation list until the URL
/// expires.
public struct SignedURLID: RawRepresentable, Hashable, Comparable, Sendable,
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
public struct SignedURLMethods: OptionSet, Hashable, Sendable {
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
public enum SignedURLPath: Hashable, Sendable {
    case exact([UInt8])
    /// All objects under a prefix. It ends with a slash, so `photos/a/` never covers `photos/ab`.
    case prefix([UInt8])

    public var bytes: [UInt8] {
        switch self {
        case .exact(let bytes), .prefix(let bytes): bytes
        }
    }
}

/// The counters that revoke many signed URLs at once. A signed URL is valid only while both are
/// unchanged.
@Memberwise public struct URLEpochs: Hashable, Sendable {
    /// The bucket's epoch, incremented to revoke all of its URLs.
    public var bucket: Epoch
    /// The epoch of the URL's creator, changed to revoke all of that user's URLs.
    public var creator: Epoch
}

/// The user as whom a signed URL into a drive acts. It allows only what that user may do at the
/// time.
@Memberwise public struct SignedURLUser: Hashable, Sendable {
    public static let nameLimitBytes = 64

    public var name: String
    /// The SHA-256 of a session's token, if the URL has that session's scope and ends with it.
    public var session: [UInt8]?
    /// The SHA-256 of a share link's secret, if the URL has that link's scope and ends with it.
    public var link: [UInt8]?
}

/// The signed content of a URL.
@Memberwise public struct SignedURLPolicy: Hashable, Sendable {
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
    public var version: [UInt8]?
    /// The user of a signed URL into a drive, or `nil` for a signed URL into a bucket.
    public var user: SignedURLUser?
    /// The SHA-256 of the only body that may be uploaded, if restricted. It requires `user`.
    public var bodySHA256: [UInt8]?
}
