import APITesting
import FileClient
import Formats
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

    /// How long the load runs before a fault, and after the recovery.
    private static let quietPeriod: Duration = .seconds(1)
    private static let pollInterval: Duration = .milliseconds(200)

    private let cluster: ProcessCluster
    private let network: ProxyNetwork
    private let report: @Sendable (String) -> Void

    /// - Parameters:
    ///   - cluster: Five nodes, none of which is running.
    ///   - report: Called with each line of progress.
    package init(on cluster: ProcessCluster, report: @escaping @Sendable (String) -> Void) {
        let targets = cluster.nodes.map { ($0, cluster.peerAddress(of: $0)) }
        self.cluster = cluster
        self.network = ProxyNetwork(to: .init(uniqueKeysWithValues: targets), cluster.environment)
        self.report = report
    }

    /// Runs the scenario. The caller must be on the cluster's loop.
    ///
    /// - Throws: `ChaosError` if the drives cannot be created, or a node exits or isn't ready in
    ///   time.
    package func run(_ faults: [Fault], each span: Duration, seed: UInt64) async throws
        -> PartitionReport
    {
        defer { self.cluster.loop.spawn { await self.network.close() } }
        try await self.start()
        let user = try await self.createDrives()
        var generator = SeededGenerator(seed: seed)
        var rows: [PartitionReport.Row] = []
        try await self.awaitAccess(of: user)
        for (number, fault) in zip(1..., faults) {
            let schedule = try await self.schedule(fault, for: span, &generator)
            self.report("\(number) of \(faults.count): \(schedule.summary)")
            let name = "\(number)-\(fault.rawValue)"
            let workload = ChaosWorkload(
                .partitions, on: self.cluster, as: user, prefix: name, seed: generator.next())
            let time = try await workload.run { try await self.inject(schedule, under: workload) }
            let history = await workload.history
            try await self.save(history, fault: time, as: name)
            rows.append(PartitionReport.Row(schedule, during: time, history))
        }
        return PartitionReport(rows: rows)
    }

    /// Starts the proxies, and nodes that dial each other through them.
    private func start() async throws {
        try await self.change(from: NetworkState(), to: NetworkState())
        for node in self.cluster.nodes {
            try await self.cluster.setPeers(of: node) {
                ProxyNetwork.address(of: self.cluster.peerAddress(of: $0), for: node)
            }
        }
        try await self.cluster.startAll()
    }

    /// Signs the administrator in, and creates the drives and an access key.
    private func createDrives() async throws -> TestClient<ProcessCluster> {
        var user = TestClient(of: self.cluster, name: "admin")
        @discardableResult
        func call(_ method: String, _ path: String, _ json: JSONValue) async throws -> JSONValue? {
            let response = try await user.exchange(
                method, "/v1/" + path, headers: [("Content-Type", "application/json")],
                body: json.bytes, with: self.cluster.edge(of: NodeID(1)).address)
            if response.isSuccess { return response.document }
            throw ChaosError.expected("\(method) /v1/\(path) to succeed: \(response.text)")
        }
        let password = try await self.cluster.administratorPassword()
        let session = try await call(
            "POST", "sessions",
            ["username": "admin", "password": .text(password), "label": "chaos"])
        user.token = session?["token"]?.text ?? ""
        try await call("POST", "teams", ["name": "chaos"])
        try await call("PUT", "teams/chaos/members/admin", ["role": "manager"])
        for drive in WorkloadPlan.partitions.drives {
            try await call("POST", "teams/chaos/drives", ["name": .text(drive)])
        }
        let key = try await call("POST", "access-keys", .object([]))
        return user.with(accessKey: key?["id"]?.text ?? "", secret: key?["secret"]?.text ?? "")
    }

    /// Waits until the edge that created the team no longer has the user cached without it.
    private func awaitAccess(of user: TestClient<ProcessCluster>) async throws {
        let (edge, plan) = (NodeID(1), WorkloadPlan.partitions)
        for api in plan.apis {
            let request = FileAttempt(
                edge: edge, api: api, drive: plan.drives[0], name: "first", action: .put(0, .none))
            let isServed = try await self.cluster.wait(
                within: ChaosWorkload.recoveryTimeout, pollingEvery: Self.pollInterval
            ) {
                await request.send(to: edge, as: user, contents: FileContents(seed: 0))
                    == .served(.done)
            }
            guard isServed else {
                throw ChaosError.notReady([edge], log: await self.cluster.logTail(of: edge))
            }
        }
    }

    /// Aims a fault at the leader of a random data group.
    private func schedule(
        _ fault: Fault, for span: Duration, _ generator: inout SeededGenerator
    ) async throws -> FaultSchedule {
        try await self.cluster.awaitReady(self.cluster.nodes)
        let leaders = Set(await self.cluster.leaders().filter { $0.key != 0 }.values)
        var nodes = self.cluster.nodes.shuffled(using: &generator)
        nodes.swapAt(0, nodes.firstIndex(where: leaders.contains) ?? 0)
        return FaultSchedule(fault, among: nodes, span: span, using: &generator)
    }

    /// Injects a fault, heals it, and waits for the recovery. Returns when it was in effect.
    private func inject(
        _ schedule: FaultSchedule, under workload: ChaosWorkload
    ) async throws -> Range<Duration> {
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
        guard holds > 0 else {
            throw ChaosError.expected("the fault to hold back traffic between nodes")
        }
        self.report("  the proxies held back traffic \(holds) times")
        self.cluster.timeline.fault(schedule.summary, since: start)
        try await self.change(from: state, to: NetworkState())
        _ = try await self.cluster.wait(
            within: ChaosWorkload.recoveryTimeout, pollingEvery: Self.pollInterval
        ) {
            try await self.cluster.checkAllRunning()
            return await workload.history.recovery(
                of: WorkloadPlan.partitions.drives, at: self.cluster.nodes, from: healed) != nil
        }
        try await self.cluster.wait(for: Self.quietPeriod)
        return began..<healed
    }

    private func change(from old: NetworkState, to new: NetworkState) async throws {
        try await self.network.apply(new)
        if let node = old.paused { try await self.cluster.resume(node) }
        if let node = old.killed { try await self.cluster.start(node) }
        if let node = new.paused { try await self.cluster.pause(node) }
        if let node = new.killed { try await self.cluster.kill([node]) }
    }

    /// Writes a history to `NAME.history`, one request per line.
    private func save(
        _ history: ChaosHistory, fault: Range<Duration>, as name: String
    ) async throws {
        func text(_ time: Range<Duration>) -> String {
            let (start, end) = (time.lowerBound.wholeNanoseconds, time.upperBound.wholeNanoseconds)
            return "\(start / 1_000)-\(end / 1_000) µs"
        }
        let lines = history.entries.map { entry in
            "\(text(entry.time)) \(entry.request): \(entry.result)\n"
        }
        try await self.cluster.write(
            "\(text(fault)) fault\n" + lines.joined(),
            to: "\(self.cluster.plan.directory)/\(name).history")
    }
}
