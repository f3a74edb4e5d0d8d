import Health
import IORuntime
import Primitives

/// Faults that corrupt or delete a node's files.
extension MachineScenario.Fault {
    private static let flipsPerFile = 8
    /// Each start may find one more damaged replica.
    private static let maxRestarts = 10

    static func corruptSegments(nodeCount: Int) -> Self {
        Self(summary: "bits flip in segments", nodeCount: nodeCount) { run, nodes in
            var flips = 0
            for node in nodes {
                flips += try await Self.flipBits(in: "chunks/segments", ".segment", of: node, run)
            }
            // Clients meet the corrupt chunks first. A scrub finds the rest.
            try await run.cluster.wait(for: .seconds(2))
            let text = try await run.holdfast(["scrub"], status: 1)
            guard text.contains("had bad chunks") else {
                throw ChaosError.expected("bad chunks: \(text)")
            }
            try await run.expect("a scrub that finds nothing") {
                try await run.cluster.wait(for: Self.span)
                do { try await run.holdfast(["scrub"]) } catch { return false }
                return true
            }
            return "\(flips) bits flipped; a scrub found corrupt chunks, and a later one none"
        }
    }

    static let corruptWriteAheadLog = Self(summary: "bits flip in the Raft log's write-ahead log") {
        run, nodes in
        try await run.cluster.kill(nodes)
        let flips = try await Self.flipBits(in: "meta/raft", ".log", of: nodes[0], run)
        return "\(flips) bits flipped; " + (try await Self.recover(nodes[0], mayRefuse: true, run))
    }

    static let corruptLogTables = Self(summary: "bits flip in the Raft log's tables") {
        run, nodes in
        // A restart moves the write-ahead log into tables. The largest one holds entries.
        try await run.cluster.kill(nodes)
        try await run.start(nodes)
        try await run.cluster.awaitReady(nodes)
        try await run.cluster.kill(nodes)
        let flips = try await Self.flipBits(
            in: "meta/raft", ".sst", onlyLargest: true, of: nodes[0], run)
        return "\(flips) bits flipped; " + (try await Self.recover(nodes[0], mayRefuse: true, run))
    }

    static let corruptState = Self(summary: "bits flip in the groups' state") { run, nodes in
        // A graceful shutdown writes the state to tables.
        _ = try await run.cluster.terminate(nodes[0])
        let flips = try await Self.flipBits(in: "meta/state", ".sst", of: nodes[0], run)
        return "\(flips) bits flipped; " + (try await Self.recover(nodes[0], mayRefuse: false, run))
    }

    static let lostChunks = Self(summary: "the chunk directory is lost") { run, nodes in
        let before = await run.status(of: nodes[0])?.store?.chunks ?? 0
        guard before > 0 else { throw ChaosError.expected("the node to have chunks") }
        try await Self.delete("data/chunks", of: nodes[0], run)
        try await run.expect("the node to notice") {
            try await run.log(of: nodes[0]).contains("chunk directory")
        }
        return "the node noticed that its \(before) chunks were gone"
    }

    static let lostData = Self(summary: "the data directory is lost") { run, nodes in
        try await Self.delete("data", of: nodes[0], run)
        try await run.replace(nodes[0])
        return "the node refused to start, and was replaced"
    }

    /// Kills a node, deletes one of its directories, and starts it again.
    private static func delete(_ name: String, of node: NodeID, _ run: MachineRun) async throws {
        let path = run.cluster.directory(of: node) + "/" + name
        try await run.cluster.kill([node])
        try await run.cluster.environment.withFiles { files in try files.removeTree(path) }
        try await run.start([node])
    }

    /// Starts a damaged node until it has reported the damage and is ready, as a supervisor would.
    /// Returns what happened.
    ///
    /// - Parameter mayRefuse: Whether the damage may have hit term and vote, so that the node must
    ///   be replaced.
    private static func recover(
        _ node: NodeID, mayRefuse: Bool, _ run: MachineRun
    ) async throws -> String {
        let oldBytes = try await run.log(of: node).utf8.count
        var (restarts, isRefusing) = (0, false)
        try await run.start([node])
        try await run.expect("the node to report the damage, and to recover") {
            let isRunning = await run.cluster.processID(of: node) != nil
            let log = Substring(try await run.log(of: node).utf8.dropFirst(oldBytes))
            if isRunning {
                return await run.status(of: node)?.ready == true
                    && ["found a damaged replica", "local state is corrupt"].contains {
                        log.contains($0)
                    }
            }
            isRefusing = mayRefuse && log.contains("holdfast node remove")
            if isRefusing { return true }
            guard restarts < Self.maxRestarts else { throw ChaosError.expected("fewer restarts") }
            try await run.expectExit(of: node, status: 71, saying: "damaged")
            try await run.start([node])
            restarts += 1
            return false
        }
        guard isRefusing else {
            return "the node reported it, and recovered (\(restarts) restarts)"
        }
        try await run.replace(node)
        return "the node refused to start, and was replaced"
    }

    /// Flips random bits in the files with a suffix below a directory of the node's data,
    /// and returns the total.
    private static func flipBits(
        in directory: String, _ suffix: String, onlyLargest: Bool = false, of node: NodeID,
        _ run: MachineRun
    ) async throws -> Int {
        let root = "\(run.cluster.directory(of: node))/data/\(directory)"
        let script = #"find "$0" -name "*$1" -size +0 -exec ls -S {} +"#
        let paths = try await run.cluster.environment.execute("sh", ["-c", script, root, suffix])
            .split(separator: "\n").map(String.init).prefix(onlyLargest ? 1 : .max)
        guard !paths.isEmpty else { throw ChaosError.expected("files to corrupt in \(root)") }
        try await run.cluster.environment.withFiles { files in
            var generator = SeededGenerator(seed: run.seed ^ UInt64(node.rawValue))
            for path in paths {
                let file = try files.open(path, .update)
                for _ in 0..<Self.flipsPerFile {
                    let offset = generator.next() % (try file.sizeBytes())
                    let mask = UInt8(1) << (generator.next() % 8)
                    try file.write(try file.read(1, at: offset).map { $0 ^ mask }, at: offset)
                }
                try file.sync()
            }
        }
        return paths.count * Self.flipsPerFile
    }
}
