import Health
import IORuntime
import Primitives

/// Preloads chaos/tools/faults.c into each node, and controls it through a file that the node maps.
enum FaultLibrary: FaultMechanism {
    /// The 64-bit integers of the control file, in order.
    fileprivate enum Field: UInt64, CaseIterable {
        case logSyncsToFail, segmentSyncsToFail, syncDelayMilliseconds, clockOffsetSeconds
        case affectedSyncs
    }

    static func configure(_ plan: inout ProcessCluster.Plan) {
        plan.launcher = ["env", "LD_PRELOAD=../faults", "CHAOS_CONTROL=control"]
    }

    static func install(in cluster: ProcessCluster) async throws {
        try await cluster.compile("faults", ["-shared", "-fPIC"])
        let zeros = String(repeating: "\0", count: 8 * Field.allCases.count)
        for node in cluster.nodes {
            try await cluster.write(zeros, to: cluster.directory(of: node) + "/control")
        }
    }

    /// Sets a field for each node, and returns the previous values.
    @discardableResult
    fileprivate static func set(
        _ field: Field, to value: Int64, for nodes: [NodeID], in run: MachineRun
    ) async throws -> [Int64] {
        try await run.cluster.environment.withFiles { files in
            try nodes.map { node throws(FileError) in
                let file = try files.open(run.cluster.directory(of: node) + "/control", .update)
                let old = try file.read(8, at: 8 * field.rawValue)
                try file.write(withUnsafeBytes(of: value) { Array($0) }, at: 8 * field.rawValue)
                return old.withUnsafeBytes { $0.loadUnaligned(as: Int64.self) }
            }
        }
    }

    /// Returns how many syncs failed or were delayed since the last call.
    ///
    /// - Throws: `.expected` if a node had none.
    fileprivate static func affectedSyncs(
        of nodes: [NodeID], in run: MachineRun
    ) async throws -> Int64 {
        let counts = try await Self.set(.affectedSyncs, to: 0, for: nodes, in: run)
        guard !counts.contains(0) else { throw ChaosError.expected("the fault to affect a sync") }
        return counts.reduce(0, +)
    }
}

extension MachineScenario.Fault {
    /// How long a lasting fault is kept, at least.
    static let span: Duration = .seconds(6)

    /// Fails a single sync, so that a node that retried it would survive, and fail the scenario.
    static let failedLogSync = Self(summary: "a sync of the Raft log fails") { run, nodes in
        try await FaultLibrary.set(.logSyncsToFail, to: 1, for: nodes, in: run)
        try await run.expectExit(of: nodes[0], status: 70, saying: "Input/output error")
        _ = try await FaultLibrary.affectedSyncs(of: nodes, in: run)
        try await run.awaitWrites()
        try await run.start(nodes)
        return "the sync returned EIO, and the node exited with status 70"
    }

    static let failedSegmentSync = Self(summary: "a sync of a segment fails") { run, nodes in
        try await FaultLibrary.set(.segmentSyncsToFail, to: 1, for: nodes, in: run)
        try await run.expect("the disk to go offline") {
            try await run.log(of: nodes[0]).contains("chunk disk is offline")
        }
        _ = try await FaultLibrary.affectedSyncs(of: nodes, in: run)
        return "the sync returned EIO, and the node took the disk offline"
    }

    static func slowSyncs(milliseconds: Int64, nodeCount: Int) -> Self {
        Self(summary: "syncs take \(milliseconds) ms", nodeCount: nodeCount) { run, nodes in
            try await FaultLibrary.set(
                .syncDelayMilliseconds, to: milliseconds, for: nodes, in: run)
            try await run.cluster.wait(for: Self.span)
            try await run.awaitWrites()
            let count = try await FaultLibrary.affectedSyncs(of: nodes, in: run)
            try await FaultLibrary.set(.syncDelayMilliseconds, to: 0, for: nodes, in: run)
            return "\(count) syncs were delayed, and writes continued"
        }
    }

    static func wrongClocks(hours: Int64) -> Self {
        Self(summary: "all clocks are off by \(hours) h", nodeCount: 5) { run, nodes in
            try await run.script("add_history", "file\(hours)")
            try await FaultLibrary.set(.clockOffsetSeconds, to: hours * 3600, for: nodes, in: run)
            try await run.script("use_wrong_clocks")
            try await run.cluster.wait(for: .seconds(30))
            try await FaultLibrary.set(.clockOffsetSeconds, to: 0, for: nodes, in: run)
            try await run.script("check_clocks", "file\(hours)")
            return "the edges showed a wrong date; uploads resumed, and the history was kept"
        }
    }

    static func clockJump(seconds: Int64, nodeCount: Int) -> Self {
        Self(summary: "the clock jumps by \(seconds) s", nodeCount: nodeCount) { run, nodes in
            try await FaultLibrary.set(.clockOffsetSeconds, to: seconds, for: nodes, in: run)
            try await run.expect("the nodes to measure their clocks' offset") {
                await run.cluster.statuses(of: nodes).allSatisfy {
                    abs(abs($0?.clockOffsetMilliseconds ?? 0) / 1000 - abs(seconds)) <= 2
                }
            }
            try await run.cluster.wait(for: Self.span)
            try await run.awaitWrites()
            try await FaultLibrary.set(.clockOffsetSeconds, to: 0, for: nodes, in: run)
            return "status showed that offset, and writes continued"
        }
    }
}
