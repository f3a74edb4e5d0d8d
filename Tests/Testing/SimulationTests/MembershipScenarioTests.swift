import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

/// Tests adding, draining and removing nodes under client load.
@Suite(.ci) struct MembershipScenarioTests {
    @Test func `a lost machine is replaced under load`() throws {
        try Testbed(seed: 61).run(within: .seconds(900)) { testbed in
            let (cluster, loop) = (testbed.cluster, testbed.simulator.loop)
            let admin = cluster.makeOperator()
            let writes = AcknowledgedWrites(testbed)
            let writers = (0..<3 as Range<UInt64>).map { writer in
                loop.spawn { await writes.write(as: writer) }
            }
            try await loop.sleep(for: .seconds(2))
            let lost = try await testbed.leader()
            let number = cluster.nodeID(of: lost)
            cluster.lose(lost)
            try await loop.sleep(for: .seconds(2))
            try await testbed.expect(writes.objects)

            try await cluster.remove(number, isLost: true, by: admin)
            try await testbed.expect(writes.objects)
            let new = try await cluster.addNode(zone: "b", by: admin)
            try await testbed.expect(writes.objects)
            try await cluster.awaitVotes(of: new, by: admin)
            try await testbed.wait("its edge serves") { $0.cluster.running.contains { $0 === new } }
            try await testbed.wait("enough writes succeed") { _ in writes.objects.count > 30 }
            writes.close()
            for writer in writers { await writer.finished() }
            try await testbed.expect(writes.objects)

            // Including the lost one, two of the original five are now down, which is the most that
            // chunks tolerate.
            cluster.machines[0].crash()
            try await testbed.expect(writes.objects)
        }
    }

    @Test(.full) func `a voter that stays down is replaced by a spare automatically`() throws {
        try Testbed(seed: 64).run(within: .seconds(1_800)) { testbed in
            let cluster = testbed.cluster
            let admin = cluster.makeOperator()
            let spare = try await cluster.addNode(zone: "c", by: admin)
            try await testbed.wait("it serves") { $0.cluster.running.contains { $0 === spare } }
            let gone = try await testbed.leader()
            gone.crash()
            // A node that might only be rebooting is not replaced yet.
            try await testbed.simulator.loop.sleep(for: .seconds(290))
            expectEqual(cluster.node(on: spare)?.meta?.states.groups, [])
            try await cluster.awaitVotes(of: spare, by: admin)
            try await testbed.simulator.loop.sleep(for: .seconds(10))
            // The returning node becomes the spare. Its stale replica gets no heartbeats, and its
            // edge would answer 503 unless it checked the clock in another way.
            cluster.restart(gone)
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            expectEqual(cluster.node(on: gone)?.meta?.hasReplica(of: .system), true)
            expectEqual(cluster.node(on: gone)?.cluster.clock.isSynchronized, true)
            try await testbed.simulator.loop.sleep(for: .seconds(45))
            try await testbed.wait("its replicas go") { testbed in
                testbed.cluster.node(on: gone)?.meta?.states.groups == []
            }
        }
    }

    @Test func `a long pause of all machines does not change the voters`() throws {
        try Testbed(seed: 65).run(within: .seconds(1_800)) { testbed in
            let cluster = testbed.cluster
            let spare = try await cluster.addNode(zone: "c", by: cluster.makeOperator())
            try await testbed.wait("it serves") { $0.cluster.running.contains { $0 === spare } }
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            let table = await cluster.groupTable()
            let leader = try #require(await cluster.leader(of: .system))
            let others = cluster.machines.filter { $0 !== leader && $0 !== spare }
            for machine in cluster.machines { machine.pause() }
            try await testbed.simulator.loop.sleep(for: .seconds(600))
            for machine in [leader, spare] + others[..<2] { machine.resume() }
            try await testbed.simulator.loop.sleep(for: .seconds(5))
            for machine in others[2...] { machine.resume() }
            try await testbed.simulator.loop.sleep(for: .seconds(20))
            await expectEqual(cluster.groupTable(), table)
        }
    }

    @Test(.full) func `edges follow the current voters after all original ones are replaced`()
        throws
    {
        try Testbed(seed: 62).run(within: .seconds(1_800)) { testbed in
            let cluster = testbed.cluster
            let admin = cluster.makeOperator()
            let pure = try await cluster.addNode(.edge, zone: "c", by: admin)
            for zone in cluster.settings.zones {
                let old = cluster.machines[0]
                let new = try await cluster.addNode(zone: zone, by: admin)
                try await cluster.drain(old, by: admin)
                try await cluster.remove(cluster.nodeID(of: old), isLost: false, by: admin)
                cluster.lose(old)
                try await cluster.awaitVotes(of: new, by: admin)
                let (name, body) = (try key("through \(new.name)"), bytes(500))
                try await testbed.wait("it serves") { $0.cluster.running.contains { $0 === new } }
                try await testbed.retry { await $0.put(name, body, through: new) }
                try await testbed.expect([name: body])
            }
            #expect(cluster.machines.count == 6 && cluster.machines[0] === pure)
            expectEqual(cluster.running.count, 6)
            let edges = try cluster.machines.map { try #require(cluster.node(on: $0)) }
            let group = try #require(edges[0].cluster.group(owning: testbed.client.bucket.slot))
            try await testbed.wait("every edge knows the new voters") { _ in
                edges.allSatisfy {
                    $0.cluster.replicasToFollow(in: group).allSatisfy { $0.rawValue > 6 }
                }
            }
            try await Self.expectFollowing(edges, testbed)

            // For most nodes, no peer in `node.conf` exists any more, but they still find each
            // other.
            for machine in cluster.machines { machine.powerCut() }
            for machine in cluster.machines { cluster.restart(machine) }
            try await testbed.wait("all serve again") { $0.cluster.running.count == 6 }
            for machine in cluster.machines {
                let (name, body) = (try key("again at \(machine.name)"), bytes(500))
                try await testbed.retry { await $0.put(name, body, through: machine) }
                try await testbed.expect([name: body])
            }
        }
    }

    @Test(.full) func `a store gets more partitions when its disk grows`() throws {
        try Testbed(seed: 66).run(within: .seconds(3_600)) { testbed in
            let cluster = testbed.cluster
            let name = try key("before")
            try await testbed.retry { await $0.put(name, bytes(600_000), through: testbed[0]) }
            func copies() throws -> [Int] {
                let layout = try #require(try testbed.node(0).cluster.layout)
                return layout.copies.sorted { $0.node < $1.node }.map(\.partitionCount)
            }
            // Two machines share a zone, which holds one copy of everything.
            let before = try copies()
            expectEqual(before[0], before[1])
            testbed[0].disk.sizeBytes *= 2
            // Wait until the leader polls the disk sizes again.
            try await testbed.simulator.loop.sleep(for: .seconds(660))
            try await testbed.wait("the layout follows") { _ in
                guard let after = try? copies() else { return false }
                return after[0] > after[1] * 19 / 10
            }
            for machine in cluster.machines.prefix(2) { machine.crash() }
            try await testbed.expect([name: bytes(600_000)])
        }
    }

    @Test(.full) func `a drain that would leave two voters is refused until another is undone`()
        throws
    {
        try Testbed(seed: 63).run(within: .seconds(900)) { testbed in
            let cluster = testbed.cluster
            let admin = cluster.makeOperator()
            try await cluster.drain(testbed[4], by: admin)
            try await cluster.drain(testbed[3], by: admin)
            await #expect(throws: OperatorError.self) {
                try await cluster.drain(testbed[2], by: admin)
            }
            try await cluster.undrain(testbed[4], by: admin)
            try await cluster.drain(testbed[2], by: admin)
            try await cluster.awaitVotes(of: testbed[4], by: admin)
            let (name, body) = (try key("with three voters"), bytes(500))
            try await testbed.retry { await $0.put(name, body, through: testbed[3]) }
            try await testbed.expect([name: body])
        }
    }

    @Test(.long) func `a removal waits until every group has retired the previous store`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 7
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            let lost = [testbed[5], testbed[6]]
            let nodes = lost.map { cluster.nodeID(of: $0) }
            for machine in lost { cluster.lose(machine) }
            for node in nodes { try await cluster.remove(node, isLost: true, by: admin) }
            let ledgers = try await cluster.operate { try await admin.ledgers() }
            expectEqual(Set(ledgers.map { $0.holderRule.isRetired(nodes[0]) }), [true])
        }
    }

    /// Checks that every edge serves fresh data from its cache, which requires working invalidation
    /// streams.
    private static func expectFollowing(_ edges: [Node], _ testbed: Testbed) async throws {
        let name = try key("followed")
        func read(_ body: [UInt8]) async throws {
            for machine in testbed.cluster.machines {
                let found = try await testbed.retry { await $0.get(name, through: machine) }
                expectEqual(found.body, body, "through \(machine.name)")
            }
        }
        let (changes, reads) = (5, 10)
        // Give edges that failed over from a removed replica time to return to their first choice.
        for round in 0..<3 as Range<UInt64> {
            let body = bytes(400, round)
            try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            for _ in 0..<reads { try await read(body) }
            try await testbed.simulator.loop.sleep(for: .seconds(6))
        }
        let before = edges.map { edge in
            (edge.access.counters.heads.hits.value, edge.access.counters.heads.streamsLagging.value)
        }
        for round in 0..<UInt64(changes) {
            let body = bytes(300, round)
            let writer = testbed[Int(round)]
            try await testbed.retry { await $0.put(name, body, through: writer) }
            for _ in 0..<reads { try await read(body) }
        }
        for (edge, known) in zip(edges, before) {
            let hits = edge.access.counters.heads.hits.value - known.0
            #expect(hits >= UInt64(changes * (reads - 1)), "node \(edge.cluster.node): \(hits)")
            expectEqual(edge.access.counters.heads.streamsLagging.value, known.1)
            // Drained nodes, spares and pure edges also have synchronized clocks.
            #expect(edge.cluster.clock.isSynchronized)
        }
    }
}

/// Writes objects under unique keys, and records those that were acknowledged.
private final class AcknowledgedWrites: Sendable {
    private let testbed: Testbed
    private let written = Mutex<[ObjectKey: [UInt8]]>([:])
    private let isClosed = Mutex(false)

    init(_ testbed: Testbed) { self.testbed = testbed }

    var objects: [ObjectKey: [UInt8]] { self.written.withLock { $0 } }

    /// Stops the writers.
    func close() { self.isClosed.withLock { $0 = true } }

    /// Writes inline and chunked objects through random edges until `close` is called.
    func write(as writer: UInt64) async {
        var generator = SeededGenerator(seed: StableHash.mix(writer))
        var number = 0
        while !self.isClosed.withLock({ $0 }) {
            number += 1
            let pause = generator.duration(in: .milliseconds(50)...(.milliseconds(1_500)))
            do { try await self.testbed.simulator.loop.sleep(for: pause) } catch { return }
            guard let name = ObjectKey("\(writer)-\(number)"),
                let machine = generator.pick(self.testbed.cluster.running)
            else { continue }
            let body = generator.bytes(number % 4 == 0 ? 300 << 10 : generator.below(2_000))
            let result = await self.testbed.client.put(name, body, through: machine)
            if case .success = result { self.written.withLock { $0[name] = body } }
        }
    }
}
