import IORuntime
import Linearizability
import Primitives

/// The `partitions` scenario, which checks P2 and P10.
///
/// It injects one network fault after another while clients use every edge. Each fault has its own
/// files and history, which is also saved in the cluster's directory.
package struct Partitions: Sendable {
    /// The faults, which `FaultSchedule` defines.
    package enum Fault: String, Sendable, CaseIterable {
        case minority, leader
        case oneWay = "one-way"
        case link, bridge, ring, stalls, flapping, mixed
    }

    /// The scenario's parameters.
    @Memberwise package struct Plan: Sendable {
        package var seed: UInt64
        package var faults: [Fault]
        /// How long each fault lasts.
        package var span: Duration
    }

    /// How long the load runs before a fault, and after the recovery.
    private static let quietPeriod: Duration = .seconds(1)
    /// The time after which a lack of progress fails the scenario.
    private static let recoveryTimeout: Duration = .seconds(30)
    private static let pollInterval: Duration = .milliseconds(200)

    private let plan: Plan
    private let cluster: ProcessCluster
    private let network: ProxyNetwork
    private let report: @Sendable (String) -> Void

    /// - Parameters:
    ///   - cluster: Five nodes, none of which is running.
    ///   - report: Called with each line of progress.
    package init(
        _ plan: Plan, on cluster: ProcessCluster, report: @escaping @Sendable (String) -> Void
    ) {
        let targets = cluster.nodes.map { ($0, cluster.peerAddress(of: $0)) }
        self.plan = plan
        self.cluster = cluster
        self.network = ProxyNetwork(to: .init(uniqueKeysWithValues: targets), cluster.environment)
        self.report = report
    }

    /// Runs the scenario. The caller must be on the cluster's loop.
    ///
    /// - Throws: `ChaosError` if the drives cannot be created, or a node exits or isn't ready in
    ///   time.
    package func run() async throws(ChaosError) -> PartitionReport {
        defer { self.cluster.loop.spawn { await self.network.close() } }
        do { try await self.start() } catch { throw .cluster(error) }
        let requester = try await DriveRequester(on: self.cluster)
        var generator = SeededGenerator(seed: self.plan.seed)
        var rows: [PartitionReport.Row] = []
        do throws(ProcessClusterError) {
            try await self.awaitAccess(requester)
            for (number, fault) in zip(1..., self.plan.faults) {
                let schedule = try await self.schedule(fault, &generator)
                self.report("\(number) of \(self.plan.faults.count): \(schedule.summary)")
                let name = "\(number)-\(fault.rawValue)"
                let workload = PartitionWorkload(
                    on: self.cluster, requester, prefix: name, seed: generator.next())
                let load = self.cluster.loop.spawn { await workload.run() }
                defer { load.cancel() }
                let time = try await self.inject(schedule, under: workload)
                await workload.end()
                await load.finished()
                let history = await workload.history
                try await self.save(history, fault: time, as: name)
                rows.append(PartitionReport.Row(schedule, during: time, history))
            }
        } catch { throw .cluster(error) }
        return PartitionReport(rows: rows)
    }

    /// Starts the proxies, and nodes that dial each other through them.
    private func start() async throws(ProcessClusterError) {
        try await self.change(from: NetworkState(), to: NetworkState())
        for node in self.cluster.nodes {
            try await self.cluster.setPeers(of: node) {
                ProxyNetwork.address(of: self.cluster.peerAddress(of: $0), for: node)
            }
        }
        try await self.cluster.startAll()
    }

    /// Waits until the edge that created the team no longer has the user cached without it.
    private func awaitAccess(_ requester: DriveRequester) async throws(ProcessClusterError) {
        for api in FileRequest.API.allCases {
            let request = FileRequest(
                edge: NodeID(1), api: api, drive: DriveRequester.drives[0], name: "first",
                action: .put(0, .none))
            let isServed = try await self.cluster.wait(
                within: Self.recoveryTimeout, pollingEvery: Self.pollInterval
            ) { await requester.send(request) == .served(.done) }
            guard isServed else {
                throw .notReady([request.edge], log: await self.cluster.logTail(of: request.edge))
            }
        }
    }

    /// Aims a fault at the leader of a random data group.
    private func schedule(
        _ fault: Fault, _ generator: inout SeededGenerator
    ) async throws(ProcessClusterError) -> FaultSchedule {
        try await self.cluster.awaitReady(self.cluster.nodes)
        let leaders = Set(await self.cluster.leaders().filter { $0.key != 0 }.values)
        var nodes = self.cluster.nodes.shuffled(using: &generator)
        nodes.swapAt(0, nodes.firstIndex(where: leaders.contains) ?? 0)
        return FaultSchedule(fault, among: nodes, span: self.plan.span, using: &generator)
    }

    /// Injects a fault, heals it, and waits for the recovery. Returns when it was in effect.
    private func inject(
        _ schedule: FaultSchedule, under workload: PartitionWorkload
    ) async throws(ProcessClusterError) -> Range<Duration> {
        try await self.cluster.wait(for: Self.quietPeriod)
        let (began, start) = (workload.now, self.cluster.loop.now)
        let oldHolds = await self.network.holdCount
        var state = NetworkState()
        for step in schedule.steps {
            try await self.change(from: state, to: step.state)
            state = step.state
            try await self.cluster.wait(for: step.span)
        }
        let healed = workload.now
        let holds = await self.network.holdCount - oldHolds
        guard holds > 0 else { throw .expected("the fault to hold back traffic between nodes") }
        self.report("  the proxies held back traffic \(holds) times")
        self.cluster.timeline.fault(schedule.summary, since: start)
        try await self.change(from: state, to: NetworkState())
        _ = try await self.cluster.wait(
            within: Self.recoveryTimeout, pollingEvery: Self.pollInterval
        ) { () throws(ProcessClusterError) in
            try await self.cluster.checkAllRunning()
            return await workload.history.recovery(
                of: DriveRequester.drives, at: self.cluster.nodes, from: healed) != nil
        }
        try await self.cluster.wait(for: Self.quietPeriod)
        return began..<healed
    }

    private func change(
        from old: NetworkState, to new: NetworkState
    ) async throws(ProcessClusterError) {
        do { try await self.network.apply(new) } catch { throw .proxy(error) }
        if let node = old.paused { try await self.cluster.resume(node) }
        if let node = old.killed { try await self.cluster.start(node) }
        if let node = new.paused { try await self.cluster.pause(node) }
        if let node = new.killed { try await self.cluster.kill([node]) }
    }

    /// Writes a history to `NAME.history`, one request per line.
    private func save(
        _ history: PartitionHistory, fault: Range<Duration>, as name: String
    ) async throws(ProcessClusterError) {
        func text(_ time: Range<Duration>) -> String {
            let (start, end) = (time.lowerBound.wholeNanoseconds, time.upperBound.wholeNanoseconds)
            return "\(start / 1_000)-\(end / 1_000) µs"
        }
        let lines = history.entries.map { entry in
            let request = entry.request
            return "\(text(entry.time)) edge \(request.edge) \(request.api) \(request.path) "
                + "\(request.action): \(entry.result)\n"
        }
        try await self.cluster.write(
            "\(text(fault)) fault\n" + lines.joined(),
            to: "\(self.cluster.plan.directory)/\(name).history")
    }
}
