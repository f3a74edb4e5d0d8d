import Primitives

/// A URL that grants limited access to anyone who has it, until it expires.
package struct IssuedURL: Equatable, Sendable {
    /// The edge that issued the URL. Every edge accepts it.
    package let edge: EdgeAddress
    /// The path and query.
    package let target: String
    /// The expiry time, as formatted by the edge.
    package let expires: String

    package var url: String { "\(self.edge)\(self.target)" }
}

/// The options of a new signed URL.
@Memberwise package struct SignedURLOptions: Sendable {
    package enum Scope: String, Sendable {
        case exact
        /// Everything in the folder of that name.
        case prefix
    }

    @Label("_") package var path: RemotePath
    package var scope: Scope = .exact
    /// The allowed methods in uppercase, such as `GET` and `PUT`.
    package var methods: [String] = ["GET"]
    package var expiresInSeconds: Int64
    /// The delay before the URL becomes valid.
    package var startsInSeconds: Int64 = 0
    /// The allowed client address or network, such as `10.0.0.0/8`.
    package var network: String?
    /// The maximum size of one upload. Applies only to `PUT`.
    package var bodyLimitBytes: UInt64?
    /// Whether the URL is pinned to the version that is current now.
    package var isForCurrentVersion = false

    /// The allowed lifetimes in seconds: up to a week.
    package static let expiresRange: ClosedRange<Int64> = 1...604_800
    /// The maximum number of signed URLs per call.
    package static let maxURLs = 1_000_000

    /// The query parameters of the request.
    var query: [(String, String)] {
        var query = [
            ("expires-in", "\(self.expiresInSeconds)"),
            ("methods", self.methods.joined(separator: ",")), ("scope", self.scope.rawValue),
        ]
        if self.startsInSeconds > 0 { query.append(("starts-in", "\(self.startsInSeconds)")) }
        if let network = self.network { query.append(("network", network)) }
        if let limit = self.bodyLimitBytes { query.append(("body-limit", "\(limit)")) }
        if self.isForCurrentVersion { query.append(("version", "current")) }
        return query
    }
}
