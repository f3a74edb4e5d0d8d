import Gateway
import HTTPSyntax
import Primitives
import Synchronization
import Telemetry

/// Logs requests for unknown endpoints, once per endpoint and client version, so that operators see
/// what a new client release needs.
final class UnknownEndpoints: Sendable {
    private static let maxCount = 1_000
    private static let agentBytes = 200

    private let logger: Logger
    /// Hashes, since a path may be as long as a request head.
    private let known = Mutex<Set<UInt64>>([])

    init(_ logger: Logger) { self.logger = logger }

    func note(_ head: RequestHead) {
        let words = head.redactedPath.splitBytes(separator: "/")
        let path = "/" + words.prefix(Self.endpointLength(of: words)).joined(separator: "/")
        let agent = (head.userAgent ?? "").prefix(bytes: Self.agentBytes)
        let hash = StableHash.of("\(head.method) \(path) \(agent)".utf8)
        let isNew = self.known.withLock { known in
            known.count < Self.maxCount && known.insert(hash).inserted
        }
        guard isNew else { return }
        self.logger.info(
            "sync client requested an unknown endpoint",
            ["method": "\(head.method)", "path": path, "client": agent])
    }

    /// Returns how many segments name the endpoint. Later ones may be the names of files.
    private static func endpointLength(of words: [Substring]) -> Int {
        switch words.first ?? "" {
        // Such as `/ocs/v2.php/apps/files/api/v1/templates`, or `/ocs/v2.php/apps/weather`.
        case "ocs": words.dropFirst(4).first == "api" ? 7 : 4
        case "index.php": 3
        case "remote.php": words.dropFirst().first == "dav" ? 3 : 2
        default: 1
        }
    }
}
