import Catalog
import Cryptography
import EdgeNode
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SignedURLs
import Signing
import Synchronization

/// Keeps forged and expired URLs, and guessed share links, from traveling to the cluster. The edge
/// still decides about every request that passes.
final class RequestFilter: Sendable {
    private struct Keys {
        var check = SignatureCheck()
        /// When the keys were requested and received, and the cluster's time in between.
        var fetch: (sent: Instant, received: Instant, time: Timestamp)?
    }

    private struct State {
        var keys = Keys()
        /// Requests with an unknown key. They learn whether the next refresh has succeeded.
        var waiters: [OneShot<Bool>] = []
        var wrongLinks = WrongLinks()
        var isStopped = false
    }

    private static let startPause: Duration = .milliseconds(50)
    private static let refreshPause: Duration = .seconds(1)
    private static let refreshTimeout: Duration = .seconds(4)
    /// How soon a corrected clock is noticed, or a new key that has the ID of a removed one.
    private static let maxKeyAge: Duration = .seconds(4)
    private static let wrongLinkPeriod: Duration = .seconds(60)

    private let state = Mutex(State())

    /// Throws the edge's error if a public GET or HEAD has a signature that doesn't allow it. For
    /// an unknown key, it first waits for keys that are newer than the request.
    func checkSignature(of exchange: APIExchange, at site: CacheSite) async throws {
        guard Self.needsSignature(exchange, site) else { return }
        while true {
            let (keys, now) = (self.state.withLock { $0.keys }, exchange.loop.now)
            do {
                if let fetch = keys.fetch {
                    return try keys.check.verify(exchange, at: fetch.time + (now - fetch.received))
                }
            } catch SignedURLRefusal.notYetValid {
                // This node's time is behind by the connection's delay.
                return
            } catch let refusal as SignedURLRefusal {
                // An unknown key may have been created since the last fetch. So that refusal is
                // final only if the keys were requested after this request began.
                if !refusal.isForUnknownKey || keys.fetch?.sent ?? now >= exchange.began {
                    // A script must be able to see that its URL has expired.
                    _ = await CrossOriginRule.allowAnyOrigin(exchange)
                    throw Refusal(of: refusal)
                }
            }
            let refreshed = OneShot<Bool>()
            self.state.withLock { $0.waiters.append(refreshed) }
            guard await refreshed.receive(on: exchange.loop, by: exchange.deadline) == true else {
                throw Refusal.cutOff("cannot get the URL signing keys")
            }
        }
    }

    private static func needsSignature(_ exchange: APIExchange, _ site: CacheSite) -> Bool {
        switch exchange.requestClass.credential {
        // On a bucket's host, the path may be an object's.
        case .signedURL: !site.allowsForwarding || SignedURL.isPresent(in: exchange.head.query)
        case .cloudFrontURL, .cloudFrontCookies: true
        case .shareLink, .presigned, .anonymous, .asset, .other: false
        }
    }

    /// Returns whether a request is for a share link, and its client has presented many wrong ones.
    func isGuessing(_ request: HTTPRequest, _ requestClass: RequestClass) -> Bool {
        guard requestClass.credential == .shareLink else { return false }
        return self.state.withLock {
            $0.wrongLinks.isGuessing(ClientNetwork(request.clientAddress))
        }
    }

    /// Counts the edge's response if it refuses a share link.
    func note(_ response: HTTPClientResponse, to exchange: APIExchange) {
        guard response.head.headers.first(named: CacheHeader.wrongLink) != nil else { return }
        let secret = exchange.head.path.split(separator: UInt8(ascii: "/")).dropFirst().first ?? []
        let hash = SHA256.hash(Array(secret)).prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
        self.state.withLock {
            $0.wrongLinks.add(hash, from: ClientNetwork(exchange.clientAddress))
        }
    }

    /// Keeps the keys and the time current, and forgets wrong links, until `stop` is called.
    func run(_ origin: OriginClient, on loop: any EventLoop) async {
        var periodStart = loop.now
        while !self.state.withLock({ $0.isStopped }) {
            let (now, isConnected) = (loop.now, origin.site != nil)
            let isDue = self.state.withLock { state in
                if now - periodStart >= Self.wrongLinkPeriod {
                    (periodStart, state.wrongLinks) = (now, WrongLinks())
                }
                return !state.waiters.isEmpty
                    || state.keys.fetch.map { now - $0.sent >= Self.maxKeyAge } ?? true
            }
            if isDue, isConnected { await self.refresh(origin, on: loop) }
            let pause = isConnected ? Self.refreshPause : Self.startPause
            do { try await loop.sleep(for: pause) } catch { return }
        }
    }

    func stop() { self.state.withLock { $0.isStopped = true } }

    private func refresh(_ origin: OriginClient, on loop: any EventLoop) async {
        var (keys, isRefreshed) = (self.state.withLock { $0.keys }, true)
        let sent = loop.now
        do {
            let deadline = sent + Self.refreshTimeout
            let response = try await origin.send(
                OriginClient.request(.post, CachePath.keys), body: .bytes([]), deadline: deadline,
                on: loop)
            let answer: VerificationKeys = try await origin.message(
                in: response, on: loop, by: deadline, { false })
            keys.check.replaceKeys(with: answer.keys)
            keys.fetch = (sent, loop.now, answer.time)
        } catch { isRefreshed = false }
        let waiters = self.state.withLock { state in
            defer { (state.keys, state.waiters) = (keys, []) }
            return state.waiters
        }
        for waiter in waiters { waiter.send(isRefreshed) }
    }
}

extension SignedURLRefusal {
    fileprivate var isForUnknownKey: Bool {
        if case .unknownKey = self { return true }
        return if case .unknownSigner = self { true } else { false }
    }
}
