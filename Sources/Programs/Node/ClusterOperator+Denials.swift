import Catalog
import ClusterClient
import Gateway
import IORuntime
import PeerTransport
import Primitives
import Wire

extension ClusterOperator {
    private static let denialTimeout: Duration = .seconds(5)

    /// Asks all edges for the denials of one request, or for the newest if `request` is `nil`.
    ///
    /// - Returns: The records, oldest first, followed by the edges' records of their causes; and
    ///   the edges that didn't answer, which may have more.
    package func denials(
        of request: String?
    ) async throws -> (records: [DenialRecord], silent: [NodeID]) {
        let edges = try await self.nodes().filter { $0.roles.contains(.edge) && !$0.isRemoved }
        var (records, silent) = await self.ask(edges.map(\.id), forDenialsOf: request ?? "")
        if request != nil, let cause = records.lazy.compactMap(\.cause).first {
            let others = edges.map(\.id).filter { !silent.contains($0) }
            let more = await self.ask(others, forDenialsOf: cause)
            // Each slice that the cache node was fetching may have left the same record.
            records += more.records.prefix(1)
            silent += more.silent
        }
        return (records, silent)
    }

    private func ask(
        _ edges: [NodeID], forDenialsOf request: String
    ) async -> (records: [DenialRecord], silent: [NodeID]) {
        let call = PeerRequest(kind: NodeCallKind.denials, head: Array(request.utf8))
        let answers = await edges.concurrentMap { edge -> (node: NodeID, list: DenialList?) in
            do {
                let response = try await self.cluster.peers.call(
                    edge, call, deadline: self.environment.now + Self.denialTimeout)
                return (edge, try DenialList(decoding: response.head))
            } catch { return (edge, nil) }
        }.sorted { $0.node < $1.node }
        let records = answers.flatMap { $0.list?.records ?? [] }.sorted { $0.time < $1.time }
        return (
            Array(records.suffix(DenialList.maxCount)),
            answers.filter { $0.list == nil }.map(\.node)
        )
    }
}
