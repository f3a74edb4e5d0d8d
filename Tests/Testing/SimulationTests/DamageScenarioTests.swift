import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Tests P1, P3 and P8 with damaged Raft logs and failing disks.
struct DamageScenarioTests {
    /// Puts objects sequentially through any running node, until it is stopped.
    private final class Load: Sendable {
        private let testbed: Testbed
        private let state: State = State()

        /// `@unchecked Sendable`: the simulator runs all jobs on one thread.
        private final class State: @unchecked Sendable {
            var bodies: [ObjectKey: [UInt8]] = [:]
            var isOver = false
            var hasEnded = false
            var error: (any Error)?
        }

        init(_ testbed: Testbed) {
            self.testbed = testbed
            testbed.simulator.spawn("load") {
                do {
                    var number = 0
                    while !self.state.isOver {
                        number += 1
                        let (key, body) = (try key("load-\(number)"), bytes(2000, UInt64(number)))
                        let turn = number
                        try await testbed.retry { client in
                            // Choose again for each attempt, since the previous node may have
                            // crashed.
                            let edges = testbed.cluster.running
                            let edge = edges.isEmpty ? testbed[0] : edges[turn % edges.count]
                            return await client.put(key, body, through: edge)
                        }
                        self.state.bodies[key] = body
                        try await testbed.simulator.loop.sleep(for: .milliseconds(10))
                    }
                } catch { self.state.error = error }
                self.state.hasEnded = true
            }
        }

        var count: Int { self.state.bodies.count }

        /// Waits until `more` further puts are acknowledged.
        func awaitWrites(by more: Int) async throws {
            let goal = self.count + more
            try await self.testbed.wait("writes continue") { _ in
                self.count >= goal || self.state.error != nil
            }
            if let error = self.state.error { throw error }
        }

        /// Stops the load, and returns the acknowledged objects.
        func end() async throws -> [ObjectKey: [UInt8]] {
            self.state.isOver = true
            try await self.testbed.wait("the load ends") { _ in self.state.hasEnded }
            if let error = self.state.error { throw error }
            return self.state.bodies
        }
    }

    private static let raftDirectory = "/data/meta/raft"

    /// Modifies a stopped node's Raft log on disk, and restarts the node.
    private static func damage(
        _ machine: SimulatedNode, in testbed: Testbed,
        _ fill: @escaping @Sendable (RaftLogTables, inout WriteBatch) throws -> Void
    ) async throws {
        machine.restart()
        let environment = machine.environment
        try await environment.blocking(.disk) {
            let store = try SimulatedStoreFactory(machine).open(
                Self.raftDirectory, RaftLogTables.options)
            var batch = WriteBatch()
            try fill(RaftLogTables(store: store), &batch)
            #expect(!batch.isEmpty)
            try store.write(batch, .synced)
            store.close()
        }
        testbed.cluster.start(machine)
    }

    /// Deletes up to five of the last entries of each group's log.
    private static func dropLogTails(_ tables: RaftLogTables, _ batch: inout WriteBatch) throws {
        for (group, metadata) in try tables.allMetadata().sorted(by: { $0.key < $1.key }) {
            let last = metadata.last.index.rawValue
            let first = max(metadata.truncated.index.rawValue, last - min(last, 4)) + 1
            guard first <= last else { continue }
            for index in first...last {
                batch.delete(RaftLogTables.log, RaftLogTables.key(group, LogIndex(index)))
            }
        }
    }

    /// Corrupts one byte of every third log entry.
    private static func flipBytes(_ tables: RaftLogTables, _ batch: inout WriteBatch) throws {
        let cursor = tables.store.scan(RaftLogTables.log, .all)
        var number = 0
        while let pair = try cursor.next() {
            number += 1
            guard number % 3 == 0 else { continue }
            var value = pair.value
            value[number % value.count] ^= 0x10
            batch.put(RaftLogTables.log, pair.key, value)
        }
    }

    private static func hasRecovered(_ machine: SimulatedNode, in testbed: Testbed) -> Bool {
        guard let node = testbed.cluster.node(on: machine), let meta = node.meta else {
            return false
        }
        return node.cluster.isStarted && meta.counters.logsRecovering.value == 0
    }

    private static func damages(_ machine: SimulatedNode, in testbed: Testbed) throws -> UInt64 {
        try #require(testbed.cluster.node(on: machine)?.meta).counters.damagedReplicas.value
    }

    @Test(.ci) func `a node with truncated logs recovers from its peers under load`() {
        do {
            try Testbed(seed: 21).run { testbed in
                let load = Load(testbed)
                try await load.awaitWrites(by: 20)
                // Damage a leader, whose entries the others rely on.
                let machine = try await testbed.leader()
                machine.crash()
                try await load.awaitWrites(by: 10)
                try await Self.damage(machine, in: testbed, Self.dropLogTails)
                try await load.awaitWrites(by: 20)
                try await testbed.wait("the node recovers") { Self.hasRecovered(machine, in: $0) }
                #expect(try Self.damages(machine, in: testbed) > 0)
                #expect(
                    try #require(testbed.cluster.node(on: machine)?.meta).counters.logsRecovered
                        .value > 0)
                try await testbed.expect(try await load.end())
            }
        } catch { Issue.record(error) }
    }

    @Test func `two nodes with corrupt logs recover, and nothing acknowledged is lost`() {
        do {
            try Testbed(seed: 22).run { testbed in
                let load = Load(testbed)
                try await load.awaitWrites(by: 20)
                for index in [1, 3] { testbed[index].crash() }
                try await load.awaitWrites(by: 5)
                for index in [1, 3] {
                    try await Self.damage(testbed[index], in: testbed, Self.flipBytes)
                }
                try await load.awaitWrites(by: 20)
                for index in [1, 3] {
                    try await testbed.wait("node \(index + 1) recovers") {
                        Self.hasRecovered($0[index], in: $0)
                    }
                    #expect(try Self.damages(testbed[index], in: testbed) > 0)
                }
                // The recovered nodes are now needed for a quorum without two of the undamaged
                // ones.
                for index in [0, 2] { testbed[index].crash() }
                try await load.awaitWrites(by: 10)
                for index in [0, 2] { testbed.cluster.restart(testbed[index]) }
                try await testbed.expect(try await load.end())
            }
        } catch { Issue.record(error) }
    }

    @Test(.ci) func `a node that lost all log entries recovers from a snapshot`() {
        do {
            var settings = SimulatedClusterSettings()
            settings.log.entriesKeptForSlow = 8
            try Testbed(seed: 31, settings).run { testbed in
                let load = Load(testbed)
                try await load.awaitWrites(by: 65)
                testbed[4].crash()
                // Enough for the others to flush, and truncate what the node lacks.
                try await load.awaitWrites(by: 30)
                try await Self.damage(testbed[4], in: testbed) { tables, batch in
                    for group in try tables.allMetadata().keys.sorted() {
                        batch.delete(
                            RaftLogTables.log, in: KeyRange(prefix: RaftLogTables.key(group)))
                    }
                }
                try await load.awaitWrites(by: 20)
                try await testbed.wait("the node recovers") {
                    Self.hasRecovered(testbed[4], in: $0)
                }
                let meta = try #require(testbed.cluster.node(on: testbed[4])?.meta)
                #expect(meta.counters.damagedReplicas.value > 0)
                try await testbed.wait("a snapshot is installed") { _ in
                    meta.counters.snapshots.installed.value > 0
                }
                try await testbed.expect(try await load.end())
            }
        } catch { Issue.record(error) }
    }

    @Test func `a node that may have lost its vote refuses to start, and the others continue`() {
        do {
            try Testbed(seed: 23).run { testbed in
                let load = Load(testbed)
                try await load.awaitWrites(by: 5)
                testbed[2].crash()
                try await Self.damage(testbed[2], in: testbed) { _, batch in
                    batch.delete(RaftLogTables.hard, RaftLogTables.key(GroupID(1)))
                }
                try await testbed.wait("the start is refused") {
                    $0.cluster.startError(on: $0[2]) != nil
                }
                let error = try #require(testbed.cluster.startError(on: testbed[2]))
                guard case .damaged = error else {
                    Issue.record(error)
                    return
                }
                #expect(error.description.contains("holdfast node remove ID --lost"))
                try await load.awaitWrites(by: 10)
                try await testbed.expect(try await load.end())
            }
        } catch { Issue.record(error) }
    }

    /// This happens if the end of a log file is lost, which on disk looks like an unsynced write.
    @Test(.full) func `a node whose log was rolled back recovers, or refuses to start`() {
        do {
            try Testbed(seed: 33).run { testbed in
                let load = Load(testbed)
                try await load.awaitWrites(by: 10)
                // A new leader wouldn't know what the followers had acknowledged, so let this one
                // settle.
                try await testbed.simulator.loop.sleep(for: .seconds(10))
                let leader = try await testbed.leader()
                let machine = testbed.others(than: leader)[1]
                machine.crash()
                try await Self.damage(machine, in: testbed) { tables, batch in
                    try Self.rollBackLogs(tables, &batch)
                }
                // Either the leader detects it, or the node itself if its state is ahead of its
                // log.
                try await testbed.wait("the rollback is detected") { _ in
                    if case .damaged? = testbed.cluster.startError(on: machine) { return true }
                    return testbed.cluster.node(on: machine)?.meta?.counters.logsRecovered.value
                        ?? 0 > 0
                }
                try await testbed.expect(try await load.end())
            }
        } catch { Issue.record(error) }
    }

    /// More entries than can be in flight at a crash, so that the leader has seen some
    /// acknowledged.
    private static let entriesRolledBack: UInt64 = 6

    /// Removes the last entries of each log, and updates its metadata to match.
    private static func rollBackLogs(_ tables: RaftLogTables, _ batch: inout WriteBatch) throws {
        for (group, metadata) in try tables.allMetadata().sorted(by: { $0.key < $1.key }) {
            let last = metadata.last.index.rawValue
            guard last > metadata.truncated.index.rawValue + Self.entriesRolledBack + 1,
                let end = try tables.anchor(
                    of: LogIndex(last - Self.entriesRolledBack), in: group)
            else { continue }
            for index in (last - Self.entriesRolledBack + 1)...last {
                batch.delete(RaftLogTables.log, RaftLogTables.key(group, LogIndex(index)))
            }
            var earlier = metadata
            earlier.last = end
            let state = metadata.hardState
            earlier.hardState = HardState(
                term: state.term, vote: state.vote, commit: min(state.commit, end.index))
            RaftLogTables.put(earlier, of: group, to: &batch)
        }
    }

    @Test(.full, arguments: [0, 1, 2, 3, 5])
    func `a node recovers from one failed sync, but not from a second`(after syncs: Int) {
        do {
            try Testbed(seed: 24 + UInt64(syncs)).run { testbed in
                testbed.simulator.allowsTermination = true
                let load = Load(testbed)
                try await load.awaitWrites(by: 10)
                let machine = try await testbed.leader()
                machine.disk.failingSync = syncs
                try await testbed.wait("the process exits") { _ in machine.terminations.count == 1 }
                expectEqual(machine.terminations.map(\.status), [MetaSettings.logFailureStatus])
                try await load.awaitWrites(by: 5)
                testbed.cluster.restart(machine)
                try await testbed.wait("the node rejoins") { Self.hasRecovered(machine, in: $0) }
                let node = try #require(testbed.cluster.node(on: machine))
                expectEqual(node.diskFailureRecoveries.value, 1)
                // The recovered data must be durable.
                machine.powerCut()
                testbed.cluster.restart(machine)
                try await testbed.wait("the node rejoins") { Self.hasRecovered(machine, in: $0) }
                try await load.awaitWrites(by: 5)

                machine.disk.failingSync = 0
                try await testbed.wait("the process exits") { _ in machine.terminations.count == 2 }
                testbed.cluster.restart(machine)
                try await testbed.wait("the start is refused") {
                    $0.cluster.startError(on: machine) != nil
                }
                guard case .diskFailing? = testbed.cluster.startError(on: machine) else {
                    Issue.record("\(testbed.cluster.startError(on: machine) as Any)")
                    return
                }
                try await testbed.expect(try await load.end())
            }
        } catch { Issue.record(error) }
    }
}
