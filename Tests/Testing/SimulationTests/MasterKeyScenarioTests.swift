import Catalog
import ClusterClient
import Cryptography
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Tests master key rotation on five nodes, with crashes between its steps.
struct MasterKeyScenarioTests {
    private func newKey(_ byte: UInt8) throws -> MasterKey {
        MasterKey(try #require(SymmetricKey(bytes: [UInt8](repeating: byte, count: 32))))
    }

    @Test(.ci, arguments: Tier.sample([1, 2, 3] as [UInt64]))
    func `a rotation activates the new key and retires the old one despite crashes`(
        seed: UInt64
    ) throws {
        let new = try self.newKey(UInt8(seed))
        try Testbed(seed: seed).run(within: .seconds(600)) { testbed in
            let small = try key("small")
            try await testbed.retry { await $0.put(small, bytes(3000), through: testbed[0]) }
            let old = try #require(try await testbed.report(0).system.wrapping)
            let first = try #require(testbed.ring(0))
            let both = try #require(first.adding(new))

            // With the key on four of five nodes, nothing changes, despite a crash and a power cut.
            for index in 0..<4 { try await testbed.write(both, to: index) }
            let leader = try await testbed.leader()
            leader.crash()
            try await testbed.simulator.loop.sleep(for: .seconds(12))
            testbed.cluster.restart(leader)
            try await testbed.allJoin()
            for machine in testbed.cluster.machines { machine.powerCut() }
            for machine in testbed.cluster.machines { testbed.cluster.restart(machine) }
            try await testbed.allJoin()
            try await testbed.simulator.loop.sleep(for: .seconds(12))
            try await expectEqual(testbed.report(0).system.wrapping, old)

            // Once the fifth has it, group 0 activates it and the others follow, despite another
            // crash.
            try await testbed.write(both, to: 4)
            try await testbed.until("the new key is active") { $0.system.wrapping == new.id }
            let next = try await testbed.leader()
            next.crash()
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            testbed.cluster.restart(next)
            try await testbed.allJoin()
            try await testbed.until("the old key is retired") { $0.system.retired == [old] }
            try await expectEqual(testbed.report(1).system.former, [])
            // A report counts the secrets in a node's own replicas, which may lag.
            let dataGroups = try #require(testbed.cluster.node(on: testbed[1])).cluster.dataGroups
            for group in [.system] + dataGroups {
                try await expectEqual(testbed.keys(of: group)?.secretsUnderOlderKeys, 0)
            }
            try await testbed.until("no node reports a waiting secret") { $0.secretsWaiting == 0 }

            // Signatures, buckets and objects all work after a restart without the old key.
            let alone = try #require(both.dropping(old))
            for index in 0..<5 { try await testbed.write(alone, to: index) }
            try await testbed.untilHeld([new.id])
            for machine in testbed.cluster.machines { machine.crash() }
            for machine in testbed.cluster.machines { testbed.cluster.restart(machine) }
            try await testbed.allJoin()
            try await testbed.untilHeld([new.id])
            try await testbed.expect([small: bytes(3000)])
            let late = try key("late")
            try await testbed.retry { await $0.s3Put(late, bytes(100), through: testbed[3]) }
            let found = try await testbed.retry { await $0.s3Get(late, through: testbed[2]) }
            expectEqual(found, bytes(100))
        }
    }

    @Test func `every secret is rewrapped exactly once`() throws {
        let new = try self.newKey(8)
        try Testbed(seed: 6).run { testbed in
            let old = try #require(testbed.ring(0)?.newest.id)
            let both = try #require(testbed.ring(0)?.adding(new))
            for index in 0..<5 { try await testbed.write(both, to: index) }
            try await testbed.until("the old key is retired") { $0.system.retired == [old] }
            // The bucket's key, the access key's secret, and the private URL signing key.
            let counts = (0..<5).compactMap { testbed.meta($0)?.counters.secretsRewrapped.value }
            expectEqual(counts.reduce(0, +), 3)
        }
    }

    @Test func `a key that is still needed is kept even if it is removed from the file`() throws {
        let new = try self.newKey(9)
        try Testbed(seed: 5).run { testbed in
            let old = try #require(testbed.ring(0)?.newest.id)
            try await testbed.write(MasterKeyRing(new), to: 0)
            try await testbed.wait("the key file is reloaded") {
                $0.ring(0)?.ids == [old, new.id]
            }
        }
    }
}

extension Testbed {
    fileprivate func meta(_ index: Int) -> MetaNode? { self.cluster.node(on: self[index])?.meta }

    /// Returns a node's current key ring.
    fileprivate func ring(_ index: Int) -> MasterKeyRing? { self.meta(index)?.masterKeys.ring }

    fileprivate func report(_ index: Int) async throws -> MasterKeyReport {
        try await #require(self.meta(index)).masterKeys.report()
    }

    /// Returns a group's key state from its leader.
    fileprivate func keys(of group: GroupID) async throws -> MasterKeys? {
        try await self.retry {
            await $0.withAccess(on: self[0]) { access, _, deadline in
                try await access.metadata.cluster.query(
                    MasterKeysQuery(), in: group, freshness: .linearizable, deadline: deadline
                ).found
            }
        }
    }

    fileprivate func write(_ ring: MasterKeyRing, to index: Int) async throws {
        let environment = self[index].environment
        let files = environment.files
        try await environment.blocking(.disk) {
            try files.replace("/identity/master.keys", with: Array(ring.text.utf8))
        }
    }

    fileprivate func allJoin() async throws {
        try await self.wait("all nodes join again") { $0.cluster.running.count == 5 }
    }

    /// Waits until every node's report satisfies a condition.
    fileprivate func until(
        _ what: String, _ holds: (MasterKeyReport) -> Bool
    ) async throws {
        let end = self.simulator.now + .seconds(90)
        while true {
            var count = 0
            for index in 0..<5 {
                if let meta = self.meta(index), holds(await meta.masterKeys.report()) { count += 1 }
            }
            if count == 5 { return }
            guard self.simulator.now < end else { throw Timeout(reason: what) }
            try await self.simulator.loop.sleep(for: .milliseconds(200))
        }
    }

    fileprivate func untilHeld(_ ids: [MasterKeyID]) async throws {
        try await self.wait("all nodes hold exactly these keys") { testbed in
            (0..<5).allSatisfy { testbed.ring($0)?.ids == ids }
        }
    }
}
