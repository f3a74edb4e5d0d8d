import Catalog
import ClusterClient
import Consensus
import Cryptography
import Health
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

/// Tests groups that are added, split and moved between sets without an operator.
struct SplitScenarioTests {
    @Test(.full) func `no request and no health check fails during a split`() throws {
        try Testbed(Testbed.splitting()).run { testbed in
            // The stores check their holdings after they start.
            try await testbed.simulator.loop.sleep(for: .seconds(8))
            let clients = BucketClients(testbed, count: 2, mayFail: false, seed: 1)
            let objects = try await testbed.overfill()
            for _ in 0..<30 {
                try await expectEqual(testbed.clusterStatus().problems.map(\.check), [])
                try await testbed.listBuckets(expecting: 2)
                try await testbed.simulator.loop.sleep(for: .milliseconds(500))
            }
            try await expectEqual(testbed.awaitSplit().id, GroupID(2))
            try await clients.finish()
            try await testbed.expect(objects)
            try await clients.expectAll()
            // Group 1 is still too large, but is a single slot now.
            await expectEqual(testbed.cluster.groupTable()?.lastFounded, GroupID(2))
        }
    }

    @Test(.full, arguments: 1...Tier.pick(UInt64(2), long: 24))
    func `a split finishes despite failures at each of its stages`(seed: UInt64) throws {
        var settings = Testbed.splitting()
        (settings.slotMoves.pieceBytes, settings.slotMoves.bytesPerSecond) = (4_000, 40_000)
        try Testbed(seed: seed, settings).run(within: .seconds(900)) { testbed in
            var random = SeededGenerator(seed: seed)
            let objects = try await testbed.overfill()
            let clients = BucketClients(testbed, count: 1, mayFail: true, seed: seed)
            for stage in 0..<4 {
                let table = try await testbed.awaitTable("stage \(stage)") {
                    stage == 0 ? $0.lastFounded != nil : $0.groups.count > 2
                }
                try await testbed.simulator.loop.sleep(
                    for: .milliseconds(
                        Int.random(in: 0...(stage == 0 ? 6_000 : 2_000), using: &random)))
                let groups = [.system, GroupID(1), table.lastFounded, nil]
                var victims = testbed.cluster.machines
                if let group = groups[(stage + Int(seed)) % 4] {
                    victims = [await testbed.cluster.leader(of: group) ?? testbed[0]]
                }
                try await testbed.powerCycle(victims)
            }
            try await testbed.awaitSplit()
            try await clients.finish()
            #expect(await testbed.cluster.awaitVoterChanges(within: .seconds(60)))
            await expectEqual(testbed.cluster.groupTable()?.groups.count, 3)
            try await testbed.expect(objects)
            try await clients.expectAll()
        }
    }

    @Test(.ci) func `late and restored founders do not found a group again`() throws {
        try Testbed(Testbed.splitting()).run { testbed in
            let objects = try await testbed.overfill()
            try await testbed.awaitTable("a group is founded") { $0.newGroup != nil }
            testbed[3].crash()
            testbed[4].crash()
            let before = testbed[2].snapshotDisk()
            let group = try await testbed.awaitSplit().id
            // The late ones learn the table, but nothing of the new group.
            for index in 0..<3 { testbed[index].crash() }
            testbed[2].restoreDisk(before)
            testbed.cluster.restart(testbed[0])
            testbed.cluster.restart(testbed[1])
            for index in 2..<5 { testbed.cluster.restart(testbed[index]) }
            try await testbed.wait("a late founder knows the group") { testbed in
                testbed.cluster.node(on: testbed[4])?.cluster.dataGroups.contains(group) == true
            }
            testbed[0].crash()
            testbed[1].crash()
            try await testbed.simulator.loop.sleep(for: .seconds(20))
            #expect(
                try (2..<5).allSatisfy { try testbed.node($0).meta?.hasReplica(of: group) == true })
            await expectNil(testbed.cluster.leader(of: group))

            for index in 0..<2 { testbed.cluster.restart(testbed[index]) }
            #expect(await testbed.cluster.awaitVoterChanges(within: .seconds(60)))
            try await testbed.expect(objects)
        }
    }

    @Test(.full) func `a second set takes groups without a failed request, and rotates its keys`()
        throws
    {
        var settings = Testbed.splitting(nodes: 11)
        settings.slotMoves.sizePeriod = .seconds(4)
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            let clients = BucketClients(testbed, count: 1, mayFail: false, seed: 1)
            let table = try await testbed.awaitTable("the data group moves") {
                $0.voterSets.count == 2 && $0.groups[1].formerVoters.isEmpty
            }
            expectEqual(Set(table.voterSets.joined()).count, 10)
            let objects = try await testbed.overfill()
            try await expectEqual(testbed.awaitSplit().voters, table.voterSets[0])
            try await clients.finish()
            try await expectEqual(testbed.clusterStatus().problems.map(\.check), [])
            let leader = try #require(await testbed.cluster.leader(of: GroupID(1)))
            #expect(table.voterSets[1].contains(testbed.cluster.nodeID(of: leader)))
            try await testbed.awaitRetirement(before: testbed.addMasterKey())

            // The loss of two voters concerns only their own set.
            let (first, second) = (
                table.voterSets[0].map(\.rawValue), table.voterSets[1].map(\.rawValue)
            )
            for node in second.suffix(2) { testbed[Int(node) - 1].crash() }
            try await testbed.simulator.loop.sleep(for: .seconds(6))
            let status = try await testbed.clusterStatus()
            #expect(
                status.reasonsNotToStop(second[0]).contains(
                    "group 1 would have 2 of 5 voters, and needs 3"))
            #expect(!status.reasonsNotToStop(first[0]).contains { $0.contains("group") })

            // Without that set's quorum, the edges stay ready for the users of the other.
            testbed[Int(second[0]) - 1].crash()
            try await testbed.simulator.loop.sleep(for: .seconds(8))
            let client = try testbed.node(0).cluster
            #expect(client.isCutOff(from: GroupID(1)) && client.cutOffGroup == nil)
            let admin = testbed.cluster.makeOperator()
            let lines = try await testbed.cluster.operate { () async throws -> [String] in
                let members = try await admin.memberships(skipping: [GroupID(1)])
                return try await members.map(\.description) + admin.layout(skipping: [GroupID(1)])
            }
            expectEqual(lines.count { $0.hasSuffix("assigned to 1 (no answer)") }, 5)
            expectEqual(lines.last, "replication is unknown for the chunks of group 1")
            try await testbed.expect(objects)
        }
    }

    @Test func `a health check says why a group can't be split`() throws {
        var settings = Testbed.splitting(nodes: 1)
        settings.slotMoves.maxReplicas = 2
        try Testbed(settings).run { testbed in
            try await testbed.overfill()
            try await testbed.simulator.loop.sleep(for: .seconds(6))
            let details = ["node 1 lacks memory or open files to split group 1"]
            try await expectEqual(testbed.clusterStatus().problems, [.init(.splitBlocked, details)])
        }
    }

    @Test(.long) func `an operator's client finds a group that has left its set`() throws {
        var settings = Testbed.splitting(nodes: 11)
        settings.slotMoves.sizePeriod = .seconds(20)
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            let admin = testbed.cluster.makeOperator()
            _ = try await testbed.cluster.operate { try await admin.memberships() }
            expectEqual(admin.cluster.groupTable?.voterSets.count, 1)
            try await testbed.simulator.loop.sleep(for: .seconds(150))
            try expectEqual(testbed.node(0).meta?.hasReplica(of: GroupID(1)), false)
            let machine = testbed.cluster.clientMachine
            let isFound = await testbed.cluster.run(on: machine) {
                let deadline = machine.environment.now + .seconds(10)
                return (try? await admin.cluster.config(deadline: deadline)) != nil
            }
            expectEqual(isFound, true)
        }
    }

    @Test(.long) func `a group returns if its new set loses two nodes`() throws {
        try Testbed(Testbed.splitting(nodes: 11)).run(within: .seconds(900)) { testbed in
            let sets = try await testbed.awaitTable("a move begins") { $0.voterSets.count == 2 }
                .voterSets
            for node in sets[1].suffix(2) { testbed[Int(node.rawValue) - 1].crash() }
            try await testbed.awaitTable("it is undone") { $0.groups[1].replicas == sets[0] }
            let objects = try await testbed.overfill()
            try await testbed.awaitSplit()
            try await testbed.expect(objects)
        }
    }

    @Test(.long, arguments: 1...4 as ClosedRange<UInt64>)
    func `a move between sets survives crashes, and a drained set merges into the other`(
        seed: UInt64
    ) throws {
        try Testbed(seed: seed, Testbed.splitting(nodes: 11)).run(within: .seconds(900)) {
            testbed in
            let objects = try await testbed.fill("photos", count: 4)
            let sets = try await testbed.awaitTable("a move begins") { $0.voterSets.count == 2 }
                .voterSets
            for node in sets[1].prefix(3) {
                try await testbed.simulator.loop.sleep(for: .milliseconds(700 * seed))
                try await testbed.powerCycle([testbed.cluster.leader(of: GroupID(1)) ?? testbed[0]])
                try await testbed.powerCycle([testbed[Int(node.rawValue) - 1]])
            }
            #expect(await testbed.cluster.awaitVoterChanges(within: .seconds(120)))
            let admin = testbed.cluster.makeOperator()
            let standby = try #require(
                (1...11).first { !sets.joined().contains(NodeID(UInt32($0))) })
            try await testbed.cluster.drain(testbed[standby - 1], by: admin)
            let error = await #expect(throws: OperatorError.self) {
                try await testbed.cluster.drain(testbed[0], by: admin)
            }
            #expect("\(error as Any)".contains("no standby can replace node 1"))
            for node in sets[1] {
                try await testbed.cluster.drain(
                    testbed[Int(node.rawValue) - 1], by: admin, force: true)
            }
            await expectEqual(testbed.cluster.groupTable()?.voterSets, [sets[0]])
            try await testbed.expect(objects)
        }
    }

    @Test(.long) func `400 groups serve, split, spread and restart`() throws {
        var settings = Testbed.splitting(nodes: 10)
        (settings.dataGroups, settings.slotMoves.maxReplicas) = (400, 512)
        (settings.sweep, settings.placement, settings.maintenance) = (.init(), .init(), .init())
        let table = GroupTable(
            version: 1,
            dividingSlotsAmong: NewCluster.groups(dataGroups: 400).map {
                GroupDescriptor(id: $0, voters: [])
            })
        let names = (0..<8_000).compactMap { BucketName("bucket-\($0)") }
        let byGroup = Dictionary(grouping: names) { table.group(owning: $0.slot) }
        let neighbor = try #require(byGroup[table.group(owning: settings.buckets[0].slot)]?.first)
        let buckets = byGroup.values.map { $0[0] }.sorted()
        settings.buckets += buckets
        try Testbed(settings).run { testbed in
            let objects = try await testbed.overfill(beside: neighbor.text)
            let clients = BucketClients(testbed, count: 2, mayFail: false, seed: 1)
            for bucket in buckets { try await testbed.fill(bucket.text, count: 1) }
            try await expectEqual(testbed.awaitSplit().id, GroupID(401))
            try await testbed.awaitTable("groups move to the second set") { table in
                table.groups.count { $0.voters != table.groups[0].voters } > 2
            }
            try await clients.finish()
            try await testbed.powerCycle(testbed.cluster.machines)
            try await testbed.awaitRetirement(before: testbed.addMasterKey())
            try await testbed.expect(objects)
            try await testbed.listBuckets(expecting: 401)
            try await expectEqual(testbed.clusterStatus().groups.count(where: \.hasQuorum), 402)
        }
    }
}

extension Testbed {
    fileprivate func clusterStatus() async throws -> ClusterStatus {
        let client = try self.node(0).cluster
        return try #require(
            await self.cluster.run(on: self[0]) { await HealthMonitor(client).check() })
    }

    /// Makes one attempt at a listing, which asks every group.
    fileprivate func listBuckets(expecting count: Int) async throws {
        let owner = try #require(OwnerID(NewCluster.firstOwner))
        let listed = await self.client.withAccess(on: self[1]) { access, _, deadline in
            try await access.metadata.cluster.index(deadline: deadline).buckets(of: [owner]).count
        }
        try expectEqual(listed?.get(), count)
    }

    fileprivate func powerCycle(_ machines: [SimulatedNode]) async throws {
        for machine in machines { machine.powerCut() }
        try await self.simulator.loop.sleep(for: .seconds(1))
        for machine in machines { self.cluster.restart(machine) }
        try await self.wait("all are back") {
            $0.cluster.running.count == $0.cluster.machines.count
        }
    }
}
