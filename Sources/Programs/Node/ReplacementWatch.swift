import Catalog
import ClusterClient
import Health
import IORuntime
import MetaNode
import Placement
import Primitives
import Telemetry

/// Removes replaced nodes once nothing depends on them, on the leader of group 0. It applies the
/// checks of `holdfast node remove`, and never accepts a loss.
struct ReplacementWatch: Sendable {
    let startup: NodeStartup
    let cluster: ClusterClient

    /// How long a node that has just joined may take to start while its predecessor still runs.
    private static let startTimeout: Duration = .seconds(60)
    /// The pause after a refusal, since each attempt scans the rows of all chunks.
    private static let retryPause: Duration = .seconds(15)

    /// Maps each replaced node to the one that has taken its address.
    func successors(in status: ClusterStatus) -> [UInt32: UInt32] {
        guard self.startup.options.placement.replacesNodes else { return [:] }
        let running = Set(status.nodes.filter(\.isResponding).map { NodeID($0.id) })
        let found = ReplacementPlan.successors(among: self.cluster.nodes, running: running)
        return Dictionary(uniqueKeysWithValues: found.map { ($0.key.rawValue, $0.value.rawValue) })
    }

    /// Checks after each `pause`, until that returns `false`.
    func run(on meta: MetaNode, pause: @Sendable () async -> Bool) async {
        let loop = self.startup.loop
        var due: [UInt32: Instant] = [:]
        while await pause() {
            let candidates = self.candidates
            due = due.filter { candidates[$0.key] != nil }
            for (node, successor) in candidates.sorted(by: { $0.key < $1.key }) {
                // The newer node counts as replaced when its predecessor's volume has come back.
                // But it looks the same while it is only starting, and a removal is permanent, so
                // wait.
                if node > successor, due[node] == nil { due[node] = loop.now + Self.startTimeout }
                if let time = due[node], loop.now < time { continue }
                guard let reason = await self.remove(node, on: meta) else { continue }
                self.startup.logger.info(
                    "keeping a replaced node", ["peer": "\(node)", "reason": reason])
                due[node] = loop.now + Self.retryPause
            }
        }
    }

    /// The replaced nodes whose work others have taken over, if this node leads group 0.
    private var candidates: [UInt32: UInt32] {
        guard self.cluster.isKnownToServe, let status = HealthMonitor(self.cluster).latest,
            status.groups.contains(where: { $0.id == 0 && $0.leader == status.node })
        else { return [:] }
        let running = status.nodes.filter(\.isResponding).map(\.id)
        return self.successors(in: status).filter {
            running.contains($0.value) && status.hasRecovered(from: $0.key)
        }
    }

    /// Returns why the node wasn't removed, or `nil` if it was.
    private func remove(_ node: UInt32, on meta: MetaNode) async -> String? {
        let admin = ClusterOperator(self.startup, readingThrough: self.cluster)
        do {
            try await admin.awaitEarlierRemovals()
            let record = try ClusterOperator.find(NodeID(node), in: self.cluster.nodes)
            if let reason = try await admin.reasonToKeep(drained: record) { return reason }
            // The checks above take time, in which the node may have come back.
            guard self.candidates[node] != nil else { return "the cluster changed meanwhile" }
            let outcome = await meta.propose(RegisterNode(record.with(.removed)), in: .system)
            guard outcome == .nodeRegistered else { return "group 0 didn't confirm the removal" }
            self.startup.logger.info("removed a replaced node", ["peer": "\(node)"])
            try await admin.refreshTables()
            return nil
        } catch { return "\(error)" }
    }
}
