package import Primitives

/// The ID of a URL signing key. Group 0 assigns it, and edges use it to look up the public key.
package struct URLKeyID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }
    package init(_ rawValue: UInt32) { self.rawValue = rawValue }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { "\(self.rawValue)" }
}

/// The random ID of a signed URL. A revoked URL's ID stays on the revocation list until the URL
/// expires.
package struct SignedURLID: RawRepresentable, Hashable, Comparable, Sendable,
    CustomStringConvertible
{
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { String(self.rawValue, radix: 16) }
}

/// The methods that a signed URL allows. Raw values are embedded in issued URLs and must never
/// change.
package struct SignedURLMethods: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8
    package init(rawValue: UInt8) { self.rawValue = rawValue }
    /// GET and HEAD.
    package static let read = SignedURLMethods(rawValue: 1)
    /// PUT.
    package static let write = SignedURLMethods(rawValue: 2)
    /// DELETE.
    package static let delete = SignedURLMethods(rawValue: 4)
    static let known: SignedURLMethods = [.read, .write, .delete]

    /// Returns the permission that an HTTP method requires, or `nil` if no signed URL allows it.
    package init?(method: String) {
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
package enum SignedURLPath: Hashable, Sendable {
    case exact([UInt8])
    /// All objects under a prefix. It ends with a slash, so `photos/a/` never covers `photos/ab`.
    case prefix([UInt8])

    package var bytes: [UInt8] {
        switch self {
        case .exact(let bytes), .prefix(let bytes): bytes
        }
    }
}

/// The counters that revoke many signed URLs at once. A signed URL is valid only while both are
/// unchanged.
@Memberwise package struct URLEpochs: Hashable, Sendable {
    /// The bucket's epoch, incremented to revoke all of its URLs.
    package var bucket: Epoch
    /// The epoch of the URL's creator, changed to revoke all of that user's URLs.
    package var creator: Epoch
}

/// The user as whom a signed URL into a drive acts. It allows only what that user may do at the
/// time.
@Memberwise package struct SignedURLUser: Hashable, Sendable {
    package static let nameLimitBytes = 64

    package var name: String
    /// The SHA-256 of a session's token, if the URL has that session's scope and ends with it.
    package var session: [UInt8]?
    /// The SHA-256 of a share link's secret, if the URL has that link's scope and ends with it.
    package var link: [UInt8]?
}

/// The signed content of a URL.
@Memberwise package struct SignedURLPolicy: Hashable, Sendable {
    /// The maximum path length: a bucket name, a slash and an S3 key.
    package static let pathLimitBytes = 63 + 1 + 1_024
    package static let versionLimitBytes = 64
    package static let sizeLimitBytes = 1 << 11

    package var id: SignedURLID
    package var keyID: URLKeyID
    package var methods: SignedURLMethods
    package var path: SignedURLPath
    /// The Unix time at which the URL becomes valid.
    package var notBeforeSeconds: Int64
    /// The Unix time at which the URL expires.
    package var expirySeconds: Int64
    package var epochs: URLEpochs
    /// The network that the client must be in, if any.
    package var network: IPNetwork?
    /// The maximum size of an upload through the URL, if limited.
    package var bodyLimitBytes: UInt64?
    /// The only object version that may be read, if restricted.
    package var version: [UInt8]?
    /// The user of a signed URL into a drive, or `nil` for a signed URL into a bucket.
    package var user: SignedURLUser?
    /// The SHA-256 of the only body that may be uploaded, if restricted. It requires `user`.
    package var bodySHA256: [UInt8]?
}
