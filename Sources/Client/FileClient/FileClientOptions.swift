import Cryptography
import Primitives
import Telemetry

/// How a client reaches edges.
package struct FileClientOptions: Sendable {
    /// Never empty.
    package var edges: [EdgeAddress]
    package var credentials: Credentials
    /// Signatures cover it; edges accept any.
    package var region = "holdfast"
    /// How many files, or parts of large files, are transferred at once.
    package var jobs = 4
    /// The size of a large file's parts; nil: chosen by the file's size.
    package var partBytes: UInt64?
    /// The directory for records of unfinished uploads, with which the next run continues; nil:
    /// none.
    package var stateDirectory: String?
    package var attempts = EdgeAttempts.Limits()
    /// Called after each round in which every edge failed.
    package var waits: @Sendable (EdgeTrouble) -> Void = { _ in }
    /// Asks the user for their password or two-factor code, which sensitive actions need. Returns
    /// `nil` if there is nobody to ask.
    package var askForSecret: @Sendable (_ prompt: String) async -> String? = { _ in nil }

    package static let jobsRange = 1...64
    package static let maxEdges = 64

    /// What proves to an edge who sends a request.
    package enum Credentials: Sendable {
        case accessKey(String, secret: Redacted<String>)
        /// The token of a user's session.
        case session(Redacted<String>)
        /// Before signing in.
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

/// The bounds of a transfer.
enum TransferBounds {
    /// The bytes of one file that are in memory at a time.
    static let pieceBytes = 1 << 20
    /// The bytes that one read asks of a connection.
    static let readBytes = 256 << 10
    /// Files up to this size are read first for the hash that the signature covers.
    static let readTwiceBytes: UInt64 = 8 << 20
    /// For a response, without the time for the request's body.
    static let answerTimeout: Duration = .seconds(60)
    /// A slower transfer is given up. Deadlines grow with a body by this rate.
    static let minBytesPerSecond = 4096
    /// For a whole listing page, an error or a link.
    static let smallAnswerBytes = 8 << 20
    /// Keys asked for in one page of a listing.
    static let pageKeys = 1000
    /// How often an object's bytes may arrive with another checksum before the object counts as
    /// damaged.
    static let maxCorruptedAnswers = 2

    static func deadline(from now: Instant, bodyBytes: UInt64) -> Instant {
        let seconds = bodyBytes / UInt64(Self.minBytesPerSecond)
        return now + Self.answerTimeout + .seconds(Int64(clamping: seconds))
    }
}
