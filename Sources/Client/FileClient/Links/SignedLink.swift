import Primitives

/// A URL that allows every client that has it to do one thing for a while.
package struct SignedLink: Equatable, Sendable {
    /// The edge that made it; every edge accepts it.
    package let edge: EdgeAddress
    /// Path and query.
    package let target: String
    /// When it expires, as the edge wrote it.
    package let expires: String

    package var url: String { "\(self.edge)\(self.target)" }
}

/// What a new link allows.
package struct LinkTerms: Sendable {
    package enum Scope: String, Sendable {
        case exact
        /// Everything in the folder of that name.
        case prefix
    }

    package var path: RemotePath
    package var scope: Scope
    /// In capitals: `GET`, `PUT`.
    package var methods: [String]
    package var expiresInSeconds: Int64
    /// When it becomes valid, from now.
    package var startsInSeconds: Int64 = 0
    /// The client's address, or its network such as `10.0.0.0/8`.
    package var network: String?
    /// The most bytes that one upload may have; for `PUT` alone.
    package var bodyLimitBytes: UInt64?
    /// Whether it opens only the version that is current now.
    package var isForCurrentVersion = false

    /// Edges sign links for a week at most.
    package static let expiresRange: ClosedRange<Int64> = 1...604_800
    /// Links asked for in one call.
    package static let maxLinks = 1_000_000

    package init(
        _ path: RemotePath, scope: Scope = .exact, methods: [String] = ["GET"],
        expiresInSeconds: Int64
    ) {
        self.path = path
        self.scope = scope
        self.methods = methods
        self.expiresInSeconds = expiresInSeconds
    }

    /// The parameters of the request.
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
