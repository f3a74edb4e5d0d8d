import Health
import IORuntime
import Primitives

/// Gives each node two chunk disks on loop devices, in a private mount namespace like `LoopDisk`.
enum ChunkLoopDisks: FaultMechanism {
    fileprivate static let script = ProcessCluster.tools + "/disks"

    static func configure(_ plan: inout ProcessCluster.Plan) {
        plan.launcher = ["unshare", "--mount", Self.script, "launch"]
    }

    static func install(in cluster: ProcessCluster) async throws {
        try await cluster.compile("cut-power")
    }
}

extension MachineScenario.Fault {
    /// Runs two steps of chaos/tools/disks, the second once the node's report of its first disk
    /// `shows` the fault. Until the cluster is healthy, no request may fail and no leader change.
    static func chunkDisk(
        _ summary: String, _ start: String, _ end: String,
        shows: @escaping @Sendable (NodeReport.ChunkDisk) -> Bool = { $0.state == .offline }
    ) -> Self {
        Self(summary: "a chunk disk \(summary)") { run, nodes in
            let (cluster, node) = (run.cluster, nodes[0])
            guard let process = await cluster.processID(of: node) else {
                throw ChaosError.notRunning(node)
            }
            let step = ["--target", "\(process)", "--mount", "--wd", ChunkLoopDisks.script]
            try await run.expect("each group to reach its preferred leader") {
                Set(await cluster.leaders().values).count == cluster.nodes.count
            }
            let leaders = await cluster.leaders()
            let began = run.workload.now
            try await cluster.environment.execute("nsenter", step + [start])
            try await run.expect("status to show the fault", within: .seconds(60)) {
                await run.status(of: node)?.store?.disks.first.map(shows) == true
            }
            let delay = run.workload.now - began
            try await cluster.wait(for: Self.span)
            try await cluster.environment.execute("nsenter", step + [end])
            try await cluster.wait(for: Self.span)
            try await run.awaitHealth()
            let requests = await run.workload.history.entries.filter { $0.time.lowerBound >= began }
            if let failed = requests.first(where: { !$0.isServed }) {
                throw ChaosError.expected("no request to fail: \(failed)")
            }
            guard await cluster.leaders() == leaders else {
                throw ChaosError.expected("the leaders to stay")
            }
            let slowest = requests.map { $0.time.upperBound - $0.time.lowerBound }.max()
            return "status showed it after \(text(delay)); no leader changed; "
                + "all \(requests.count) requests were served, within \(text(slowest))"
        }
    }
}
