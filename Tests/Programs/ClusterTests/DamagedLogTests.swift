import ChaosKit
import FileClient
import Foundation
import Health
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    /// Checks `ops/design/failure.md` against real RocksDB files. A corrupt table block is
    /// repaired from the leader. A write-ahead log with a corrupt middle isn't opened. A truncated
    /// one loses entries silently, which another node must detect. Finally, three nodes,
    /// including those that recovered, have all acknowledged writes.
    @Test(.full) func `nodes with damaged Raft logs recover, or refuse and say so`() async throws {
        try await withCluster { fixture in
            let damage = LogDamage(fixture)
            try await damage.objects.makeBuckets()

            try await damage.flipByteInTable(of: NodeID(3))
            try await fixture.cluster.start(NodeID(3))
            try await damage.untilRecovered(NodeID(3))
            let output = try damage.log(of: NodeID(3))
            #expect(output.contains("found a damaged replica at startup"))
            #expect(
                output.contains("nothing is lost: the log now starts after")
                    || output.contains("Raft log recovered"))

            try await damage.flipByteInLogFile(of: NodeID(5))
            try await fixture.cluster.start(NodeID(5))
            try await damage.expectRefusal(of: NodeID(5))

            let hasRecovered = try await damage.cutLogFile(of: NodeID(4))
            if hasRecovered { try await fixture.cluster.kill([NodeID(1)]) }

            try await damage.objects.write(20)
            try await damage.objects.compareAll(
                through: [NodeID(hasRecovered ? 4 : 1), NodeID(2), NodeID(3)])
        }
    }
}

/// Corrupts the Raft logs of stopped nodes.
private struct LogDamage: Sendable {
    private static let batch = 32
    private static let maxTries = 10
    private static let timeout: Duration = .seconds(90)

    private let cluster: ProcessCluster
    /// Objects whose keys appear verbatim in the log.
    let objects: KnownObjects

    private var loop: any EventLoop { self.cluster.loop }

    init(_ fixture: ClusterFixture) {
        self.cluster = fixture.cluster
        self.objects = KnownObjects(
            on: fixture.cluster, "damaged", buckets: 8, sizeBytes: 600)
    }

    func log(of node: NodeID) throws -> String {
        try String(contentsOfFile: self.cluster.directory(of: node) + "/log", encoding: .utf8)
    }

    /// Waits until a node is ready and has recovered all its entries.
    func untilRecovered(_ node: NodeID) async throws {
        try await self.cluster.awaitReady([node])
        try await self.until(node, "recover") { !$0.isRecovering }
    }

    /// Waits until a condition holds for every replica of a node.
    private func until(
        _ node: NodeID, _ goal: String, _ holds: (NodeReport.Replica) -> Bool
    ) async throws {
        let end = self.loop.now + Self.timeout
        while true {
            let groups = await self.groups(of: [node])
            if !groups.isEmpty, groups.allSatisfy(holds) { return }
            guard self.loop.now < end else { throw TestError("node \(node) does not \(goal)") }
            try await self.loop.sleep(for: .milliseconds(50))
        }
    }

    /// Checks that a node that may have lost a vote refuses to start, and says what to do.
    func expectRefusal(of node: NodeID) async throws {
        let status = try await self.cluster.awaitExit(node, within: Self.timeout)
        #expect(status == .exited(1))
        let output = await self.cluster.logTail(of: node)
        #expect(output.contains("holdfast node remove"), "\(output)")
    }

    // MARK: - Damage

    /// Kills a node, and corrupts an entry in an SST file.
    func flipByteInTable(of node: NodeID) async throws {
        for _ in 0..<Self.maxTries {
            try await self.objects.write(Self.batch)
            try await self.cluster.kill([node])
            // A restart flushes the write-ahead log into SST files.
            try await self.cluster.start(node)
            try await self.cluster.awaitReady([node])
            try await self.cluster.kill([node])
            for path in try self.files(of: node, ending: ".sst") {
                if try self.flip(in: path) { return }
            }
            // The log was just truncated, so no entry is left. Try again.
            try await self.cluster.start(node)
            try await self.cluster.awaitReady([node])
        }
        throw TestError("no entry found in a table")
    }

    /// Kills a node, and corrupts an entry in the middle of its write-ahead log.
    func flipByteInLogFile(of node: NodeID) async throws {
        for _ in 0..<Self.maxTries {
            try await self.objects.write(Self.batch)
            try await self.cluster.kill([node])
            if let path = try self.files(of: node, ending: ".log").last,
                try self.flip(in: path)
            {
                return
            }
            try await self.cluster.start(node)
            try await self.cluster.awaitReady([node])
        }
        throw TestError("no entry found in the log file")
    }

    /// Kills a node, truncates its write-ahead log before the last batch, and restarts it.
    /// Returns whether it recovers. It refuses to start if its state is ahead of its log.
    ///
    /// Only a *witness* can detect the truncation: another node that received the acknowledgement
    /// of these entries as their group's leader, and still leads in that term.
    func cutLogFile(of node: NodeID) async throws -> Bool {
        for _ in 0..<Self.maxTries {
            let count = await self.objects.count
            let witnesses = await self.leadersOfObjects(besides: node)
            try await self.objects.write(Self.batch)
            // The writes only needed a majority, so this node may lag.
            try await self.untilCaughtUp(node)
            try await self.cluster.kill([node])
            let path = try self.files(of: node, ending: ".log").last
            // A node that leads every group has no witness. Its restart moves the leaderships.
            let isCut = try !witnesses.isEmpty && self.cut(path, holding: count)
            try await self.cluster.start(node)
            guard isCut else {
                try await self.cluster.awaitReady([node])
                continue
            }
            if let result = try await self.recovers(node, noticedBy: witnesses) { return result }
        }
        throw TestError("no log file could be cut under leaders that stay")
    }

    /// Waits until a node has applied, and therefore acknowledged, everything committed so far.
    private func untilCaughtUp(_ node: NodeID) async throws {
        let commits = Dictionary(
            await self.groups(of: self.cluster.nodes).map { ($0.group, $0.commit) },
            uniquingKeysWith: max)
        try await self.until(node, "catch up") { $0.applied >= commits[$0.group, default: 0] }
    }

    /// Returns whether a node recovers, or `nil` if all witnesses' groups are in later terms,
    /// since a new leader doesn't know what the node had acknowledged.
    private func recovers(
        _ node: NodeID, noticedBy witnesses: [NodeReport.Replica]
    ) async throws -> Bool? {
        let end = self.loop.now + Self.timeout
        while self.loop.now < end {
            if await self.endSoon(of: node) != nil {
                try await self.cluster.start(node)
                try await self.expectRefusal(of: node)
                return false
            }
            if try self.log(of: node).contains("the Raft log has lost entries") {
                try await self.untilRecovered(node)
                return true
            }
            let groups = await self.groups(of: self.cluster.nodes)
            let areReplaced = witnesses.allSatisfy { witness in
                groups.contains { $0.group == witness.group && $0.term > witness.term }
            }
            if areReplaced { return nil }
        }
        let groups = await self.groups(of: self.cluster.nodes)
        throw TestError("a log that went back is not noticed by \(witnesses); now: \(groups)")
    }

    private func endSoon(of node: NodeID) async -> ChildProcess.ExitStatus? {
        do { return try await self.cluster.awaitExit(node, within: .milliseconds(200)) } catch {
            return nil
        }
    }

    /// Returns the data groups that other nodes lead.
    private func leadersOfObjects(besides node: NodeID) async -> [NodeReport.Replica] {
        await self.cluster.statuses(of: self.cluster.nodes.filter { $0 != node })
            .compactMap { $0 }.flatMap { report in
                report.groups.filter { $0.leader == report.node && GroupID($0.group) != .system }
            }
    }

    /// Returns the replicas of those nodes that respond.
    private func groups(of nodes: [NodeID]) async -> [NodeReport.Replica] {
        await self.cluster.statuses(of: nodes).flatMap { $0?.groups ?? [] }
    }

    /// Returns the files of a node's Raft log with the given suffix, oldest first.
    private func files(of node: NodeID, ending suffix: String) throws -> [String] {
        let directory = self.cluster.directory(of: node) + "/data/meta/raft"
        return try FileManager.default.contentsOfDirectory(atPath: directory)
            .filter { $0.hasSuffix(suffix) }.sorted().map { directory + "/" + $0 }
    }

    /// Flips a bit in the first object key in a file. Returns `false` if there is none.
    private func flip(in path: String) throws -> Bool {
        var bytes = try Data(contentsOf: URL(fileURLWithPath: path))
        guard let place = bytes.range(of: Data("damaged-object-".utf8)) else { return false }
        bytes[place.lowerBound] ^= 0x04
        try bytes.write(to: URL(fileURLWithPath: path))
        return true
    }

    /// Truncates a file before the batch that starts at `first`. Returns `false` if it isn't there.
    private func cut(_ path: String?, holding first: Int) throws -> Bool {
        guard let path else { return false }
        let bytes = try Data(contentsOf: URL(fileURLWithPath: path))
        let places = (first..<first + Self.batch).compactMap { number in
            bytes.range(of: Data(self.objects.key(number).utf8))?.lowerBound
        }
        guard let place = places.min() else { return false }
        try bytes[..<place].write(to: URL(fileURLWithPath: path))
        return true
    }
}
