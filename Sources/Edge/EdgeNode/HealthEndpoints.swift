import ClusterClient
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

/// Serves `/healthz`, which says that the process is alive, and `/readyz`, which says whether the
/// node can serve requests. Both are on the admin port and on an edge's listeners.
package final class HealthEndpoints: Sendable {
    private static let livenessPath = Array("/healthz".utf8)
    package static let readinessPath = Array("/readyz".utf8)
    /// How often checks refresh the node records, which otherwise show a removal only after 5 s.
    private static let refreshPeriod: Duration = .milliseconds(500)

    private let cluster: ClusterClient
    let drain = DrainSignal()
    private let lastRefresh = Mutex<Instant?>(nil)

    package init(_ cluster: ClusterClient) { self.cluster = cluster }

    /// Returns whether a request is a health check. The paths are also valid bucket names, but a
    /// request for a bucket has a signature in its query or its headers.
    package static func handles(_ head: RequestHead) -> Bool {
        (head.path.elementsEqual(Self.livenessPath) || head.path.elementsEqual(Self.readinessPath))
            && (head.method == .get || head.method == .head) && head.query == nil
            && !head.headers.contains("authorization")
    }

    func respond(to head: RequestHead, _ exchange: HTTPExchange) async {
        let reason = head.path.elementsEqual(Self.readinessPath) ? await self.notReadyReason() : nil
        await Self.respond(notReady: reason, exchange)
    }

    /// Responds with 200 and `ok`, or with 503 and the reason.
    package static func respond(notReady reason: String?, _ exchange: HTTPExchange) async {
        var response = OutgoingResponse(reason == nil ? .ok : .unavailable)
        response.headers.addChecked("Content-Type", "text/plain")
        response.headers.addChecked("Cache-Control", "no-store")
        do throws(HTTPExchangeError) {
            try await exchange.respond(response, body: Array("\(reason ?? "ok")\n".utf8))
        } catch { exchange.abort() }
    }

    /// Returns why the node can't serve requests, or `nil` if it can.
    package func notReadyReason() async -> String? {
        let cluster = self.cluster
        if self.drain.isRaised { return "draining" }
        if cluster.isRemoved(cluster.node) { return "removed from the cluster" }
        if !cluster.isStarted { return "starting" }
        self.refreshNodes()
        if let group = cluster.cutOffGroup {
            return "cut off: cannot reach a leader of group \(group)"
        }
        if let group = await cluster.stalledGroup() {
            return "stalled: cannot apply the log of group \(group)"
        }
        let verdict = cluster.clock.verdict
        guard let offset = verdict.offset else { return "the clock has not been checked yet" }
        guard verdict.exceedsEdgeLimit else { return nil }
        return "clock offset is \(offset); rejecting signed requests and URLs"
    }

    /// Refreshes the node records in the background, for the next check.
    func refreshNodes() {
        let (cluster, now) = (self.cluster, self.cluster.loop.now)
        let isDue = self.lastRefresh.withLock { last in
            if let last, now - last < Self.refreshPeriod { return false }
            last = now
            return true
        }
        guard isDue else { return }
        cluster.loop.spawn {
            let deadline = now + cluster.settings.attemptTimeout
            do throws(ClusterError) {
                try await cluster.refreshTables(.leaderLocal, by: deadline)
            } catch {
                // If this lasts, the edge counts as cut off.
            }
        }
    }
}
