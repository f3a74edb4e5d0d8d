import IORuntime
import Primitives

/// The `failover` scenario, which checks P4.
///
/// It sends small writes to all groups while it kills or pauses one leader after another. It
/// measures the time from each fault until every bucket has acknowledged a write begun after it.
package struct Failover: Sendable {
    /// The fault injected into a leader.
    package enum Fault: String, Sendable, CaseIterable {
        /// SIGKILL. The kernel resets the leader's connections and refuses new ones.
        case killed
        /// SIGSTOP. The leader goes silent, which only a timeout can detect.
        case paused
    }

    /// The failure of one leader.
    @Memberwise package struct Outage: Sendable {
        package let fault: Fault
        package let node: NodeID
        package let ledGroups: [UInt32]
        /// The time until every bucket had acknowledged a write, or `nil` if that exceeded
        /// `ChaosWorkload.recoveryTimeout`.
        package let recovery: Duration?
    }

    /// The time between two faults, with all nodes up.
    private static let quietPeriod: Duration = .seconds(2)

    private let cluster: ProcessCluster
    private let workload: ChaosWorkload
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Called with each line of progress.
    package init(on cluster: ProcessCluster, report: @escaping @Sendable (String) -> Void) {
        self.cluster = cluster
        self.workload = ChaosWorkload(.failover, on: cluster, seed: 0)
        self.report = report
    }

    /// Runs the scenario. The caller must be on the cluster's loop.
    ///
    /// - Throws: `ChaosError` if the buckets cannot be created, or a node exits or isn't ready in
    ///   time.
    package func run(kills: Int, pauses: Int) async throws -> FailoverReport {
        let faults =
            [Fault](repeating: .killed, count: kills) + repeatElement(.paused, count: pauses)
        try await self.workload.createBuckets()
        let outages = try await self.workload.run { try await self.inject(faults) }
        return FailoverReport(outages: outages)
    }

    private func inject(_ faults: [Fault]) async throws -> [Outage] {
        var outages: [Outage] = []
        for (number, fault) in faults.enumerated() {
            try await self.cluster.wait(for: Self.quietPeriod)
            try await self.cluster.checkAllRunning()
            let leaders = await self.cluster.leaders()
            // Writes don't depend on the system group.
            let groups = leaders.keys.filter { $0 != 0 }.sorted()
            guard !groups.isEmpty, let victim = leaders[groups[number % groups.count]] else {
                throw ChaosError.notReady(self.cluster.nodes, log: "no data group has a leader")
            }
            let led = leaders.filter { $0.value == victim }.map(\.key).sorted()
            let recovery = try await self.recovery(of: victim, from: fault)
            let outage = Outage(fault: fault, node: victim, ledGroups: led, recovery: recovery)
            outages.append(outage)
            self.report("\(number + 1) of \(faults.count): " + FailoverReport.line(of: outage))
        }
        return outages
    }

    private func recovery(of victim: NodeID, from fault: Fault) async throws -> Duration? {
        // Otherwise the client's own timeouts on the silent edge would be measured.
        if fault == .paused { await self.workload.avoid(victim) }
        let began = self.workload.now
        switch fault {
        case .killed: try await self.cluster.kill([victim])
        case .paused: try await self.cluster.pause(victim)
        }
        self.cluster.timeline.fault("\(fault.rawValue) node \(victim)")
        let recovery = try await self.workload.awaitRecovery(from: began).everyBucket
        switch fault {
        case .killed: try await self.cluster.start(victim)
        case .paused: try await self.cluster.resume(victim)
        }
        try await self.cluster.awaitReady(self.cluster.nodes)
        await self.workload.avoid(nil)
        return recovery
    }
}
