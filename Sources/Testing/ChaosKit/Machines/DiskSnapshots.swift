import ChunkProtocol
import Health
import IORuntime
import Primitives

/// Faults that copy a node's directories, and later start a node from the copy.
extension MachineScenario.Fault {
    static let restoredNode = Self(summary: "the disk returns to a snapshot") { run, nodes in
        try await run.whileStopped(nodes, run: "take_snapshot")
        try await run.cluster.wait(for: Self.span)
        try await run.awaitWrites()
        try await run.whileStopped(nodes, run: "restore_snapshot")
        try await run.awaitWrites()
        try await run.expect("the end of the node's holdings check") {
            await run.status(of: nodes[0])?.store?.isCheckingHoldings == false
        }
        return "the node went back, and " + (try await run.checkNonces())
    }

    /// Takes the same steps twice from one snapshot, so that anything that is counted repeats.
    static let restoredCluster = Self(
        summary: "all disks return to a snapshot", nodeCount: 5, precedesLoad: true
    ) { run, nodes in
        try await run.script("before_snapshot")
        try await run.whileStopped(nodes, run: "take_snapshot")
        try await run.script("before_restore")
        try await run.whileStopped(nodes, run: "restore_snapshot")
        try await run.script("after_restore")
        let nonces = try await run.checkNonces()
        try await run.script("check_restore")
        return "the backups are right, the devices lost nothing, and \(nonces)"
    }

    static let clonedNode = Self(summary: "a clone runs beside the node") { run, nodes in
        // `ProcessCluster` knows the clone by a number that no node has.
        let (cluster, node, clone) = (run.cluster, nodes[0], NodeID(100 + nodes[0].rawValue))
        try await cluster.pause(node)
        try await run.script("copy", cluster.directory(of: node), cluster.directory(of: clone))
        try await cluster.resume(node)
        let listeners = cluster.listenerArguments(of: node, host: "127.0.0.2")
        try await cluster.start(clone, arguments: listeners + ["--host", "127.0.0.1"])
        try await run.expect("node_cloned to name node \(node)", within: .seconds(60)) {
            await cluster.status()?.problems.contains {
                $0.check.rawValue == "node_cloned" && $0.details.joined().contains("\(node)")
            } == true
        }
        try await cluster.wait(for: Self.span)
        try await run.awaitWrites()
        try await cluster.kill([clone])
        return "status named the node, writes continued, and " + (try await run.checkNonces())
    }
}

extension MachineRun {
    /// Runs one of the steps in chaos/tools/steps.
    func script(_ words: String...) async throws {
        let plan = self.cluster.plan
        try await self.cluster.environment.execute(
            ProcessCluster.tools + "/steps", [plan.program, plan.directory] + words,
            within: .seconds(900))
    }

    fileprivate func whileStopped(_ nodes: [NodeID], run step: String) async throws {
        try await self.cluster.kill(nodes)
        for node in nodes { try await self.script(step, self.cluster.directory(of: node)) }
        try await self.cluster.startAll()
    }

    /// Checks that a chunk's name, which determines its key and nonces, has the same ciphertext on
    /// all disks, including those that a snapshot replaced. Returns a summary.
    fileprivate func checkNonces() async throws -> String {
        let search = [self.cluster.plan.directory, "-ignore_readdir_race", "-name", "*.segment"]
        var seen: [ChunkName: [SealedFrame]] = [:]
        for path in try await self.cluster.environment.execute("find", search).split(
            separator: "\n")
        {
            let records = try await self.cluster.environment.withFiles { files in
                try Self.records(in: String(path), files)
            }
            for record in records {
                let old = seen.updateValue(record.frames, forKey: record.name)
                if old == nil || old == record.frames { continue }
                throw ChaosError.expected(
                    "no reused nonce, but chunk \(record.name) has two ciphertexts")
            }
        }
        guard !seen.isEmpty else { throw ChaosError.expected("chunks on the disks") }
        return "\(seen.count) chunks reuse no nonce"
    }

    private static func records(
        in path: String, _ files: any FileSystem
    ) throws(FileError) -> [SegmentFormat.Record] {
        let number = UInt64(path.dropLast(".segment".count).suffix(16), radix: 16) ?? 0
        let bytes = try files.contents(of: path, limit: Int(SegmentFormat.segmentBytes))
        return stride(from: 0, to: bytes.count, by: SegmentFormat.alignment).compactMap {
            let header = try? SegmentFormat.readHeader(
                bytes[$0...], segment: number, offset: UInt64($0))
            guard case .chunk(let record) = header else { return nil }
            return record
        }
    }
}
