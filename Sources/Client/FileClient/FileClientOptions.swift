import Cryptography
import HTTPTransport
import Primitives
import Telemetry

/// The configuration of a `FileClient`.
package struct FileClientOptions: Sendable {
    /// The edges to use. There must be at least one.
    package var edges: [EdgeAddress]
    package var credentials: Credentials
    /// The number of files, or parts of large files, to transfer concurrently, or `nil` to follow
    /// the measured `TransferLimits`.
    package var jobs: Int?
    /// The part size for large files, or `nil` to derive it from the file size.
    package var partBytes: UInt64?
    /// The directory for the IDs of uploads to buckets, or `nil` if those can't be resumed.
    package var stateDirectory: String?
    /// The bandwidth limits for the bodies of all requests together, or `nil` for none. A limit
    /// below `minBandwidthLimit` is raised to that.
    package var maxUploadBytesPerSecond: UInt64?
    package var maxDownloadBytesPerSecond: UInt64?
    package var attempts = EdgeAttempts.Limits()
    /// The settings that every connection starts from, including its proxy.
    package var http = HTTPClientSettings()
    /// Called before the pause that follows a round in which every edge failed, and when an edge
    /// is abandoned after a timeout.
    package var onRetry: @Sendable (FailedAttempt) -> Void = { _ in }
    /// Called repeatedly while an edge has neither answered a request nor passed a probe for
    /// several seconds. Without it, an only edge isn't probed.
    package var onWait: (@Sendable (EdgeAddress) -> Void)?
    /// Called when the client's cache node has failed, and downloads use the edges for a while.
    package var onCacheFailure: @Sendable (FailedAttempt) -> Void = { _ in }
    /// Prompts the user for their password or two-factor code, which sensitive actions need.
    /// Returns `nil` if the client is not interactive.
    package var askForSecret: @Sendable (_ prompt: String) async -> String? = { _ in nil }

    package static let jobsRange = 1...64
    /// The lowest bandwidth limit in bytes per second: twice the rate at which a transfer times
    /// out.
    package static let minBandwidthLimit = UInt64(2 * TransferBounds.minBytesPerSecond)
    package static let maxEdges = 64

    /// The credentials with which requests are authenticated.
    package enum Credentials: Sendable {
        case accessKey(String, secret: Redacted<String>)
        /// A user's session token.
        case session(Redacted<String>)
        /// No credentials, for signing in.
        case none
    }

    package init(edges: [EdgeAddress], _ credentials: Credentials) {
        self.edges = edges
        self.credentials = credentials
    }

    package init(edges: [EdgeAddress], accessKey: String, secret: Redacted<String>) {
        self.init(edges: edges, .accessKey(accessKey, secret: secret))
    }
}

/// Size and time limits for transfers.
enum TransferBounds {
    /// The number of bytes per file held in memory at a time.
    static let pieceBytes = 1 << 20
    /// The size below which a request's body is not divided, however often it is interrupted.
    static let minBodyBytes = 64 << 10
    /// The maximum size of one read from a connection.
    static let readBytes = 256 << 10
    /// Files up to this size are read twice even over TLS, so that the signature covers their hash.
    static let readTwiceBytes: UInt64 = 8 << 20
    /// The timeout for connecting, if there are other edges to try.
    static let failoverConnectTimeout: Duration = .seconds(3)
    /// The timeout for a response, excluding the time to send the request body.
    static let responseTimeout: Duration = .seconds(60)
    /// The rate below which a transfer is aborted. Deadlines grow with the body size at this rate.
    static let minBytesPerSecond = 4096
    /// The maximum size of a buffered response, such as a listing page, an error or a link.
    static let maxResponseBytes = 8 << 20
    /// The number of keys requested per listing page.
    static let pageKeys = 1000
    /// The number of checksum mismatches after which an object is considered corrupt.
    static let maxCorruptResponses = 2

    static func deadline(from now: Instant, bodyBytes: UInt64) -> Instant {
        let seconds = bodyBytes / UInt64(Self.minBytesPerSecond)
        return now + Self.responseTimeout + .seconds(Int64(clamping: seconds))
    }
}
