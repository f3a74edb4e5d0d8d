import FileClient
import Health
import IORuntime
import Primitives

/// Gives each node an ext4 file system of its own, in an image file in its directory.
///
/// Killing a process loses nothing that it has written, because the kernel still has it. A file
/// system of its own can lose its unsynced writes, or fill up, without harm to the machine.
///
/// A node mounts it in a private mount namespace. The kernel therefore unmounts it and frees the
/// loop device when the node exits, even if the scenario itself is killed.
enum LoopDisk: FaultMechanism {
    /// The long commit interval keeps the journal from saving what the node didn't sync. Deleting
    /// the filler lets a node that exited on a full disk start again.
    private static let mount = """
        mount -o loop,noinit_itable,commit=600 disk.img disk && rm -f disk/filler && exec "$@"
        """

    static func configure(_ plan: inout ProcessCluster.Plan) {
        plan.launcher = ["unshare", "--mount", "sh", "-c", Self.mount, "sh"]
    }

    static func isAvailable(to cluster: ProcessCluster) async -> Bool {
        let probe = ["--mount", "test", "-w", "/dev/loop-control"]
        do { try await cluster.environment.execute("unshare", probe) } catch { return false }
        return true
    }

    static func install(in cluster: ProcessCluster) async throws {
        try await cluster.compile("cut-power")
        // `-d disk` copies in the data directory, and the marker by which faults recognize a disk
        // that they may ruin. `-m 0` reserves no blocks for root, so all users see the same free
        // space. The lazy journal keeps the image sparse.
        let script = """
            cd "$0" && mkdir -p disk/data && touch disk/scratch-disk && ln -s disk/data data &&
            /sbin/mkfs.ext4 -q -m 0 -E lazy_journal_init=1 -d disk disk.img 4G && rm -r disk/*
            """
        for node in cluster.nodes {
            try await cluster.environment.execute(
                "sh", ["-c", script, cluster.directory(of: node)])
        }
    }

    /// Returns the path at which other processes reach a running node's file system.
    fileprivate static func path(of node: NodeID, in run: MachineRun) async throws -> String {
        guard let process = await run.cluster.processID(of: node) else {
            throw ChaosError.notRunning(node)
        }
        return "/proc/\(process)/cwd/disk"
    }

    /// Allocates all but `leftBytes` of each node's free space to a file.
    fileprivate static func fill(
        _ nodes: [NodeID], leftBytes: UInt64, in run: MachineRun
    ) async throws {
        for node in nodes {
            let path = try await Self.path(of: node, in: run)
            try await run.cluster.environment.withFiles { files in
                // Never fill another file system.
                try files.open(path + "/scratch-disk", .read).close()
                let space = try files.space(path)
                let filler = try files.open(path + "/filler", .create)
                // To leave nothing, ask for more than there is: the node may free space meanwhile.
                let size = leftBytes == 0 ? space.totalBytes : space.freeBytes - leftBytes
                do throws(FileError) { try filler.preallocate(0..<size) } catch {
                    // ext4 keeps what it could allocate.
                    guard case .full = error else { throw error }
                }
            }
        }
    }

    /// Deletes a node's filler. Returns `false` if the node has exited.
    fileprivate static func free(_ node: NodeID, in run: MachineRun) async throws -> Bool {
        guard await run.status(of: node) != nil else { return false }
        let path = try await Self.path(of: node, in: run) + "/filler"
        try await run.cluster.environment.withFiles { files in try files.remove(path) }
        return true
    }
}

/// The cluster has five nodes. With up to two of them affected, a majority is left, so these faults
/// require that writes continue.
extension MachineScenario.Fault {
    /// Discards the nodes' unsynced writes, and restarts them.
    static func powerCut(nodeCount: Int) -> Self {
        Self(summary: "power cut", nodeCount: nodeCount) { run, nodes in
            var disks: [String] = []
            for node in nodes { disks.append(try await LoopDisk.path(of: node, in: run)) }
            // A node must not see its disk fail, but must keep it mounted until it is shut down.
            for node in nodes { try await run.cluster.pause(node) }
            try await run.cluster.environment.execute(
                run.cluster.plan.directory + "/cut-power", disks)
            try await run.cluster.kill(nodes)
            if nodes.count <= 2 { try await run.awaitWrites() }
            try await run.start(nodes)
            try await run.cluster.awaitReady(nodes)
            for node in nodes {
                // `cut-power` wrote this file, and synced only its first word. If the rest has
                // survived, the cut lost nothing, and the scenario would pass without testing
                // syncs.
                let path = try await LoopDisk.path(of: node, in: run) + "/canary"
                let text = try await run.cluster.environment.text(of: path)
                guard text == "synced" else {
                    throw ChaosError.expected("only synced bytes, not '\(text)'")
                }
            }
            return "a file on each disk kept its synced bytes, and lost the others"
        }
    }

    /// Leaves less than the default `--low-space-mib`, even without the ballast. No node may exit.
    static func lowSpace(nodeCount: Int) -> Self {
        Self(summary: "64 MiB of free space", nodeCount: nodeCount) { run, nodes in
            try await LoopDisk.fill(nodes, leftBytes: 64 << 20, in: run)
            try await run.expect("the nodes to report full disks") {
                await run.cluster.statuses(of: nodes).allSatisfy { $0?.disk?.isFull == true }
            }
            try await run.cluster.wait(for: Self.span)
            if nodes.count <= 2 { try await run.awaitWrites() } else { try await run.expect507() }
            try await run.cluster.checkAllRunning()
            for node in nodes { _ = try await LoopDisk.free(node, in: run) }
            return "status showed it, and writes " + (nodes.count <= 2 ? "continued" : "got 507")
        }
    }

    /// Takes all free space at once. A node either notices in time, or exits with status 72.
    static func noSpace(nodeCount: Int) -> Self {
        Self(summary: "no free space", nodeCount: nodeCount) { run, nodes in
            try await LoopDisk.fill(nodes, leftBytes: 0, in: run)
            try await run.cluster.wait(for: Self.span)
            if nodes.count <= 2 { try await run.awaitWrites() }
            try await run.expect("the nodes to report full disks, or to exit") {
                await run.cluster.statuses(of: nodes).allSatisfy {
                    $0 == nil || $0?.disk?.isFull == true
                }
            }
            var exits = 0
            for node in nodes where try await !LoopDisk.free(node, in: run) {
                try await run.expectExit(of: node, status: 72, saying: "free some disk space")
                try await run.start([node])
                exits += 1
            }
            return "\(nodes.count - exits) reported it, and \(exits) exited with status 72"
        }
    }
}

extension MachineRun {
    fileprivate func expect507() async throws {
        let object = RemotePath(bucket: WorkloadPlan.durability.drives[0], key: "refused")
        var limits = EdgeAttempts.Limits()
        limits.maxRounds = 1
        do throws(FileClientError) {
            try await self.cluster.client(attempts: limits).objects.put(bytes: [1], as: object)
        } catch {
            if case .refused(let refusal, _) = error, refusal.status == 507 { return }
            if case .retriesExhausted(_, _, _, let refusal?, _) = error, refusal.status == 507 {
                return
            }
            throw ChaosError.expected("status 507, not: \(error)")
        }
        throw ChaosError.expected("full disks to refuse a write")
    }
}
