import IORuntime
import Primitives

/// The `kill-nodes` scenario, which checks P1 to P4.
///
/// Uploads and downloads run through all edges while nodes are killed (SIGKILL) and restarted, one
/// at a time and then two at once.
package struct KillNodes: Sendable {
    /// The time between two kills, with all nodes up.
    private static let quietPeriod: Duration = .seconds(3)
    /// How long killed nodes stay down after writes have resumed.
    private static let extraDowntime: Duration = .seconds(3)

    private let cluster: ProcessCluster
    private let workload: ChaosWorkload
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Called with each line of progress.
    package init(
        on cluster: ProcessCluster, seed: UInt64, report: @escaping @Sendable (String) -> Void
    ) {
        self.cluster = cluster
        self.workload = ChaosWorkload(.durability, on: cluster, seed: seed)
        self.report = report
    }

    /// Runs the scenario. The caller must be on the cluster's loop.
    ///
    /// - Throws: `ChaosError` if the buckets cannot be created, or a node exits or isn't ready in
    ///   time.
    package func run(for span: Duration) async throws -> ChaosReport {
        try await self.workload.createBuckets()
        let kills = try await self.workload.run { try await self.injectFaults(for: span) }
        self.report("reading everything back")
        return await ChaosReport(
            of: self.workload, readingThrough: self.cluster.nodes, kills: kills)
    }

    private func injectFaults(for span: Duration) async throws -> [ChaosReport.Kill] {
        var kills: [ChaosReport.Kill] = []
        var generator = SeededGenerator(seed: self.workload.contents.seed)
        let end = self.cluster.loop.now + span
        var singles: [NodeID] = []
        while self.cluster.loop.now < end {
            try await self.cluster.wait(for: Self.quietPeriod)
            try await self.cluster.checkAllRunning()
            let victims: [NodeID]
            if let single = singles.popLast() {
                victims = [single]
            } else {
                // Each round kills every node once, and then a random pair.
                singles = self.cluster.nodes.shuffled(using: &generator)
                victims =
                    kills.isEmpty
                    ? [singles.removeLast()]
                    : Array(self.cluster.nodes.shuffled(using: &generator).prefix(2)).sorted()
            }
            kills.append(try await self.kill(victims))
        }
        return kills
    }

    private func kill(_ victims: [NodeID]) async throws -> ChaosReport.Kill {
        let led = await self.cluster.leaders().filter { victims.contains($0.value) }.keys.sorted()
        let began = self.workload.now
        try await self.cluster.kill(victims)
        let names = victims.map(\.description).joined(separator: " and ")
        self.cluster.timeline.fault("killed node \(names)")
        let recovery = try await self.workload.awaitRecovery(from: began)
        let kill = ChaosReport.Kill(nodes: victims, ledGroups: led, recovery: recovery)
        self.report(kill.line)
        try await self.cluster.wait(for: Self.extraDowntime)
        for node in victims { try await self.cluster.start(node) }
        try await self.cluster.awaitReady(victims)
        return kill
    }
}
