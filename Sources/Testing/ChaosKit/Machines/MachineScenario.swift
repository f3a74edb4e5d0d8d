import Health
import Primitives

/// A sequence of faults of disks, power or clocks, or upgrades, which `MachineRun` injects
/// under load.
package struct MachineScenario: Sendable {
    /// One fault. The seed chooses its nodes, and each node comes first in turn.
    struct Fault: Sendable {
        /// Injects the fault, checks the reaction, and ends the fault. Returns the proof that it
        /// struck, and throws if there is none.
        typealias Injection =
            @Sendable (MachineRun, [NodeID]) async throws -> String

        let summary: String
        var nodeCount = 1
        /// Whether it comes before the workload's first write, as it must if it undoes writes.
        var precedesLoad = false
        let inject: Injection
    }

    package let name: String
    package let summary: String
    var mechanism: (any FaultMechanism.Type)?
    var nodeArguments: [String] = []
    var load = WorkloadPlan.durability
    /// Whether the cluster's plan must have an `oldProgram`.
    package var needsOldProgram = false
    let faults: [Fault]

    package static let all: [Self] = [
        Self(
            name: "power-cut", summary: "one or two nodes lose power, and their unsynced writes",
            mechanism: LoopDisk.self, faults: [1, 1, 2, 1, 2].map(Fault.powerCut)),
        Self(
            name: "power-cut-all", summary: "all nodes lose power at once",
            mechanism: LoopDisk.self, faults: [5, 5, 5, 5, 5].map(Fault.powerCut)),
        Self(
            name: "full-disk", summary: "one disk or all disks fill up", mechanism: LoopDisk.self,
            faults: [
                .lowSpace(nodeCount: 1), .noSpace(nodeCount: 1), .lowSpace(nodeCount: 5),
                .noSpace(nodeCount: 5),
            ]),
        Self(
            name: "chunk-disks", summary: "one of a node's disks fails, hangs, fills or vanishes",
            mechanism: ChunkLoopDisks.self,
            faults: [
                .chunkDisk("fails", "fail", "remount"), .chunkDisk("hangs", "freeze", "thaw"),
                .chunkDisk("turns read-only", "turn_read_only", "remount") { $0.isReadOnly },
                .chunkDisk("fills up", "fill", "free") { $0.usableBytes == 0 },
                .chunkDisk("is unmounted", "detach", "attach"),
                .chunkDisk("returns stale", "roll_back", "attach"),
                .chunkDisk("swaps paths", "swap", "swap") { $0.path.hasByteSuffix("disk2") },
            ]),
        Self(
            name: "failing-fsync", summary: "a sync of a Raft log or a segment fails",
            mechanism: FaultLibrary.self,
            faults: [.failedLogSync, .failedSegmentSync, .failedLogSync, .failedSegmentSync]),
        Self(
            name: "slow-fsync", summary: "syncs take up to three seconds",
            mechanism: FaultLibrary.self,
            faults: [
                .slowSyncs(milliseconds: 200, nodeCount: 1),
                .slowSyncs(milliseconds: 700, nodeCount: 1),
                .slowSyncs(milliseconds: 3000, nodeCount: 1),
                .slowSyncs(milliseconds: 1000, nodeCount: 2),
                .slowSyncs(milliseconds: 100, nodeCount: 5),
            ]),
        Self(
            name: "corrupt-segments", summary: "bits flip in the chunks of running nodes",
            faults: [1, 2, 2].map(Fault.corruptSegments)),
        Self(
            name: "corrupt-logs", summary: "bits flip in the Raft logs of a stopped node",
            faults: [.corruptLogTables, .corruptWriteAheadLog, .corruptLogTables]),
        Self(
            name: "corrupt-state", summary: "bits flip in the metadata of a stopped node",
            faults: [.corruptState, .corruptState, .corruptState]),
        Self(
            name: "corrupt-leaders", summary: "a bit flips in a table of each group's leader",
            nodeArguments: Fault.quickCollection, faults: [.corruptLeaders]),
        Self(
            name: "lost-directory", summary: "a node loses its chunks, or all its data",
            faults: [.lostChunks, .lostData, .lostData]),
        Self(
            name: "clock-jumps", summary: "wall clocks jump by up to 400 days",
            mechanism: FaultLibrary.self,
            faults: [
                .clockJump(seconds: 30, nodeCount: 1), .clockJump(seconds: -3600, nodeCount: 1),
                .clockJump(seconds: 40 * 86_400, nodeCount: 2),
                .clockJump(seconds: -400 * 86_400, nodeCount: 2),
                .clockJump(seconds: 400 * 86_400, nodeCount: 1),
            ]),
        Self(
            name: "wrong-clocks", summary: "all clocks are wrong, and are then corrected",
            mechanism: FaultLibrary.self,
            faults: [8, -8, 400 * 24, -400 * 24].map(Fault.wrongClocks)),
        Self(
            name: "restore-one", summary: "a node returns to a disk snapshot",
            faults: [.restoredNode, .restoredNode, .restoredNode]),
        Self(
            name: "restore-all", summary: "all nodes return to a disk snapshot",
            faults: [.restoredCluster]),
        Self(
            name: "clone", summary: "a copy of a node runs beside it",
            faults: [.clonedNode, .clonedNode]),
        Self(
            name: "erasure-coding", summary: "chunks are coded, and each pair of nodes is killed",
            faults: [.killEachPairWhileCoded, .returnToCopies]),
        Self(
            name: "upgrade", summary: "nodes are upgraded, go back, and are upgraded again",
            load: .upgrade, needsOldProgram: true,
            faults: [
                .fillOldRelease, .upgradeTwo, .upgradeAll, .goBack, .confirmUpgrade, .goBackTooLate,
            ]),
    ]

    package var needsRoot: Bool {
        self.mechanism is LoopDisk.Type || self.mechanism is ChunkLoopDisks.Type
    }

    /// Adds what this scenario needs to a cluster's plan, whose paths must be absolute.
    package func configure(_ plan: inout ProcessCluster.Plan) {
        plan.nodeArguments += self.nodeArguments
        self.mechanism?.configure(&plan)
    }

    /// Returns why this scenario cannot run here, or `nil` if it can.
    package func reasonToSkip(on cluster: ProcessCluster) async -> String? {
        guard self.needsRoot, await !LoopDisk.isAvailable(to: cluster) else { return nil }
        return "this scenario needs root, to mount loop devices"
    }
}

/// Something that nodes must be started with, so that faults can be injected later.
protocol FaultMechanism: Sendable {
    static func configure(_ plan: inout ProcessCluster.Plan)
    /// Creates the mechanism's files in the cluster's directory, before any node starts.
    static func install(in cluster: ProcessCluster) async throws
}
