import Gateway
import HTTPSyntax
import Primitives
import Synchronization
import Telemetry

/// What clients ask and this door doesn't know. Each call is logged once for each program and version, so that the wishes of
/// a new release are seen.
final class UnknownCalls: Sendable {
    private static let most = 1_000
    /// Names of users and files come later in a path.
    private static let pathWords = 3
    private static let agentBytes = 200

    private let logger: Logger
    private let known = Mutex<Set<String>>([])

    init(_ logger: Logger) { self.logger = logger }

    func note(_ head: RequestHead) {
        let words = head.redactedPath.splitBytes(separator: "/")
        let isCall = words.first == "ocs"
        let path = "/" + (isCall ? words[...] : words.prefix(Self.pathWords)).joined(separator: "/")
        let agent = (head.headers.text("user-agent") ?? "").prefix(bytes: Self.agentBytes)
        let isNew = self.known.withLock { known in
            known.count < Self.most && known.insert("\(head.method) \(path) \(agent)").inserted
        }
        guard isNew else { return }
        self.logger.info(
            "a sync client asks for something unknown",
            ["method": "\(head.method)", "path": path, "client": agent])
    }
}
