import ClusterClient
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Keeps one client from taking an edge away from all others: limits the requests and bytes of each address and session.
final class ClientLimits: Sendable {
    /// The kind of the messages in which edges tell each other what clients use.
    static let messageKind: UInt16 = 0x0301

    private struct State: Sendable {
        var requests: RateLimiter?
        var bytes: RateLimiter?
        var isTelling = false
    }

    private let environment: any Environment
    private let cluster: ClusterClient
    private let state: Mutex<State>

    /// - Parameters:
    ///   - requests: a second; 0: no limit.
    ///   - bytes: a second; 0: no limit.
    init(
        requests: Int, bytes: Int, environment: any Environment, cluster: ClusterClient
    ) {
        self.environment = environment
        self.cluster = cluster
        self.state = Mutex(
            State(
                requests: requests > 0 ? RateLimiter(perSecond: Double(requests)) : nil,
                bytes: bytes > 0 ? RateLimiter(perSecond: Double(bytes)) : nil))
    }

    /// The client's address, unless it is this machine, and the session that it uses.
    private func clients(of visit: APIExchange) -> [UInt64] {
        let address = visit.request.remoteAddress
        let session = UserAuthenticator.token(of: visit)
        return (address.isLoopback ? [] : [StableHash.of(ClientNetwork(address.host).text.utf8)])
            + (session.map { [StableHash.of($0.utf8)] } ?? [])
    }

    /// Counts a request. Returns how long its client must wait before the next one; nil: the request may be served.
    func admit(_ visit: APIExchange) -> Duration? {
        guard self.state.withLock({ $0.requests != nil || $0.bytes != nil }) else { return nil }
        let clients = self.clients(of: visit)
        guard !clients.isEmpty else { return nil }
        let now = self.environment.now
        let (wait, mustTell, limitsBytes) = self.state.withLock { state in
            let waits = clients.map { client -> Duration? in
                // Refused requests don't count. Otherwise a client that tries again too early would never be served.
                if let wait = state.requests?.wait(of: client, at: now) { return wait }
                return state.requests?.add(1, to: client, at: now)
            }
            defer { state.isTelling = true }
            return (waits.compactMap { $0 }.max(), !state.isTelling, state.bytes != nil)
        }
        if mustTell { self.cluster.loop.spawn { await self.tell() } }
        if limitsBytes {
            visit.pace = { [weak self] count in self?.moved(count, by: clients) }
        }
        return wait
    }

    /// How long a transfer must pause.
    private func moved(_ count: Int, by clients: [UInt64]) -> Duration? {
        let now = self.environment.now
        return self.state.withLock { state in
            clients.compactMap { state.bytes?.add(Double(count), to: $0, at: now) }.max()
        }
    }

    // MARK: Other edges

    /// Tells the other edges what clients use, until nobody uses much.
    private func tell() async {
        while true {
            do { try await self.cluster.loop.sleep(for: RateLimiter.newsPeriod) } catch { return }
            let news = self.state.withLock { state in
                let news = UseNews(
                    requests: state.requests?.takeNews() ?? [],
                    bytes: state.bytes?.takeNews() ?? [])
                if news.requests.isEmpty, news.bytes.isEmpty { state.isTelling = false }
                return news
            }
            guard !news.requests.isEmpty || !news.bytes.isEmpty else { return }
            self.cluster.tellOtherEdges(news.encoded, kind: Self.messageKind)
        }
    }

    func receive(_ message: [UInt8]) {
        let news: UseNews
        do throws(FormatError) { news = try UseNews(decoding: message) } catch { return }
        let now = self.environment.now
        self.state.withLock { state in
            for entry in news.requests { state.requests?.heard(entry, at: now) }
            for entry in news.bytes { state.bytes?.heard(entry, at: now) }
        }
    }
}
