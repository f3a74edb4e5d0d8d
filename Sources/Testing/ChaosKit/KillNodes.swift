import FileClient
import IORuntime
import Primitives

/// The `kill-nodes` scenario, which checks P1 to P4.
///
/// Uploads and downloads run through all edges while nodes are killed (SIGKILL) and restarted, one
/// at a time and then two at once.
package struct KillNodes: Sendable {
    /// The scenario's parameters.
    @Memberwise package struct Plan: Sendable {
        package var seed: UInt64
        package var span: Duration
    }

    /// The time between two kills, with all nodes up.
    private static let quietPeriod: Duration = .seconds(3)
    /// How long killed nodes stay down after writes have resumed.
    private static let extraDowntime: Duration = .seconds(3)
    /// The time after which a lack of progress fails the scenario.
    package static let recoveryTimeout: Duration = .seconds(30)
    private static let pollInterval: Duration = .milliseconds(20)

    private let plan: Plan
    private let cluster: ProcessCluster
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Called with each line of progress.
    package init(
        _ plan: Plan, on cluster: ProcessCluster, report: @escaping @Sendable (String) -> Void
    ) {
        self.plan = plan
        self.cluster = cluster
        self.report = report
    }

    /// Runs the scenario. The caller must be on the cluster's loop.
    ///
    /// - Throws: `ChaosError` if the buckets cannot be created, or a node exits or isn't ready in
    ///   time.
    package func run() async throws(ChaosError) -> ChaosReport {
        let loop = self.cluster.loop
        let history = ChaosHistory(bucketCount: ChaosWorkload.bucketCount, on: loop)
        let workload = ChaosWorkload(self.cluster, history, seed: self.plan.seed)
        let (began, ended) = try await self.cluster.run(
            preparing: { () throws(FileClientError) in
                try await ChaosWorkload.createBuckets(in: self.cluster)
            },
            under: { await workload.run() }, endedBy: { await history.end() }
        ) { () throws(ProcessClusterError) in
            let began = loop.now
            try await self.injectFaults(history)
            return (began, loop.now)
        }
        self.report("reading everything back")
        await workload.readEverything(through: self.cluster.nodes)
        return await ChaosReport(
            history, seed: self.plan.seed, span: ended - began,
            checkSpan: loop.now - ended)
    }

    private func injectFaults(_ history: ChaosHistory) async throws(ProcessClusterError) {
        var generator = SeededGenerator(seed: self.plan.seed)
        let end = self.cluster.loop.now + self.plan.span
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
                let isFirstRound = await history.kills.isEmpty
                victims =
                    isFirstRound
                    ? [singles.removeLast()]
                    : Array(self.cluster.nodes.shuffled(using: &generator).prefix(2)).sorted()
            }
            try await self.kill(victims, history)
        }
    }

    private func kill(
        _ victims: [NodeID], _ history: ChaosHistory
    ) async throws(ProcessClusterError) {
        let leaders = await self.cluster.leaders()
        await history.killing(victims, leaders: leaders)
        try await self.cluster.kill(victims)
        let names = victims.map(\.description).joined(separator: " and ")
        self.cluster.timeline.fault("killed node \(names)")
        _ = try await self.cluster.wait(
            within: Self.recoveryTimeout, pollingEvery: Self.pollInterval
        ) { () throws(ProcessClusterError) in
            try await self.cluster.checkAllRunning()
            return await history.hasRecovered
        }
        if let kill = await history.kills.last { self.report(ChaosReport.line(of: kill)) }
        try await self.cluster.wait(for: Self.extraDowntime)
        for node in victims { try await self.cluster.start(node) }
        try await self.cluster.awaitReady(victims)
    }
}
