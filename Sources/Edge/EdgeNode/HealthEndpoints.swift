import ClusterClient
import HTTPSyntax
import HTTPTransport
import Primitives
import Synchronization

/// Serves `/healthz`, which says that the process is alive, and `/readyz`, which says whether the
/// node can serve requests. Both are on the admin port and on an edge's listeners.
package final class HealthEndpoints: Sendable {
    private static let livenessPath = Array("/healthz".utf8)
    private static let readinessPath = Array("/readyz".utf8)

    private let cluster: ClusterClient
    private let isDraining = Atomic(false)

    package init(_ cluster: ClusterClient) { self.cluster = cluster }

    /// Makes `/readyz` fail permanently.
    func beginDrain() { self.isDraining.store(true, ordering: .relaxed) }

    /// Returns whether a request is a health check. The paths are also valid bucket names, but a
    /// request for a bucket has a signature in its query or its headers.
    package static func handles(_ head: RequestHead) -> Bool {
        (head.path.elementsEqual(Self.livenessPath) || head.path.elementsEqual(Self.readinessPath))
            && (head.method == .get || head.method == .head) && head.query == nil
            && !head.headers.contains("authorization")
    }

    /// Responds with 200 and `ok`, or with 503 and the reason.
    package func respond(to head: RequestHead, _ exchange: HTTPExchange) async {
        let reason = head.path.elementsEqual(Self.readinessPath) ? await self.notReadyReason() : nil
        var response = OutgoingResponse(reason == nil ? .ok : .unavailable)
        do throws(HeaderError) {
            try response.headers.add("Content-Type", "text/plain")
            try response.headers.add("Cache-Control", "no-store")
        } catch { brokenInvariant("constant headers are valid: \(error)") }
        do throws(HTTPExchangeError) {
            try await exchange.respond(response, body: Array("\(reason ?? "ok")\n".utf8))
        } catch { exchange.abort() }
    }

    private func notReadyReason() async -> String? {
        let cluster = self.cluster
        if self.isDraining.load(ordering: .relaxed) { return "draining" }
        if cluster.isRemoved(cluster.node) { return "removed from the cluster" }
        if cluster.incarnation == nil { return "starting" }
        if let group = cluster.unreachableGroups.first {
            return "cut off: cannot reach a leader of group \(group)"
        }
        if let group = await cluster.stalledGroup() {
            return "stalled: cannot apply the log of group \(group)"
        }
        let verdict = cluster.clock.verdict
        guard verdict.exceedsEdgeLimit, let offset = verdict.offset else { return nil }
        return "clock offset is \(offset); rejecting signed requests and links"
    }
}
