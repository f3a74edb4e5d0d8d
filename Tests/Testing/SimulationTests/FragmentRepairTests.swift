import Catalog
import ChunkProtocol
import ClusterClient
import Health
import IORuntime
import MetaNode
import Node
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Telemetry
import TestSupport
import Testing

@Suite(.ci) struct FragmentRepairTests {
    @Test func `a scrub finds damaged parity, which no read touches, and it is rebuilt`() throws {
        var settings = CodedObject.settings()
        settings.maintenance.scrubPeriod = .seconds(10)
        try CodedObject.run(settings) { object in
            try object.damage(4)
            try await object.expectCoded()
            expectEqual(object.testbed.sum(of: "holdfast_scrub_bad_chunks_total"), 1)
        }
    }

    @Test func `each wiped disk gets the same fragments back, even empty ones`() throws {
        try CodedObject.run { object in
            let tiny = try await CodedObject("tiny", bytes(5_000), in: object.testbed)
            try await tiny.expectCoded()
            for machine in object.cluster.machines {
                func frames() -> [[SealedFrame]] {
                    (object.fragments + tiny.fragments).compactMap(
                        DurableRecords(machine.disk).read
                    ).map(\.frames)
                }
                let before = frames()
                object.wipe(machine)
                try await object.restart()
                try await object.wait("the disk is refilled") { frames() == before }
            }
            try await tiny.expectCoded()
        }
    }

    @Test(arguments: [5, 6])
    func `a lost node's fragment is rebuilt as soon as there are five stores`(nodeCount: Int) throws
    {
        try CodedObject.run(CodedObject.settings(nodeCount: nodeCount)) { object in
            let (cluster, admin) = (object.cluster, object.cluster.makeOperator())
            let lost = try object.holder(1)
            let node = cluster.nodeID(of: lost)
            cluster.lose(lost)
            try await cluster.remove(node, isLost: true, by: admin)
            if nodeCount == 5 {
                try await object.sleep(10)
                try await expectEqual(object.testbed.status().repairs.copiesPending, 1)
                expectEqual(object.storedFragmentCount, 4)
                try await object.expectRead()
                try await cluster.addNode(.store, zone: "a", by: admin)
            }
            try await object.expectCoded()
        }
    }

    /// The delays cover the period at which the leader refreshes its node records.
    @Test(arguments: [6.0, 8.5])
    func `a store that appears just after a removal takes the removed one's place`(delay: Double)
        throws
    {
        try CodedObject.run { object in
            let (cluster, admin) = (object.cluster, object.cluster.makeOperator())
            let node = cluster.nodeID(of: cluster.machines[2])
            cluster.lose(cluster.machines[2])
            let new = try await cluster.addNode(.store, zone: "a", by: admin)
            new.crash()
            try await object.sleep(delay)
            try await cluster.remove(node, isLost: true, by: admin)
            cluster.restart(new)
            let leader = try #require(await cluster.leader(of: .system).flatMap(cluster.node))
            try await object.wait("it is in the layout") { leader.cluster.layout?.nodes.count == 6 }
            expectEqual(leader.cluster.layout?.allHomes.contains(node), false)
        }
    }

    @Test(.full, arguments: [5, 6]) func `a node that returns keeps its fragment`(nodeCount: Int)
        throws
    {
        var settings = CodedObject.settings(nodeCount: nodeCount)
        settings.placement.storeTimeout = .seconds(12)
        try CodedObject.run(settings) { object in
            let away = try object.holder(0)
            let node = object.cluster.nodeID(of: away)
            away.crash()
            try await object.wait("it no longer counts") {
                try await object.row().fragments[0].holders != [node]
            }
            try await object.wait("a spare has taken over") {
                object.storedFragmentCount == nodeCount
            }
            try await object.restart()
            try await object.wait("it counts again") {
                try await object.row().fragments[0].holders == [node]
            }
            try await object.expectCoded()
            expectEqual(object.cluster.node(on: away)?.maintenance?.counters.copiesMade.value, 0)
        }
    }

    @Test(arguments: [0, 3])
    func `a drain moves a fragment, even of a chunk that is lost`(lostCount: Int) throws {
        var settings = CodedObject.settings(nodeCount: 6)
        settings.hasSpareVoters = true
        try CodedObject.run(settings) { object in
            for index in 0..<lostCount { object.wipe(try object.holder(index)) }
            try await object.restart()
            try await object.wait("losses are known") {
                try await object.row().margin == 2 - lostCount
            }
            let drained = try object.holder(3)
            let (admin, node) = (object.cluster.makeOperator(), object.cluster.nodeID(of: drained))
            try await object.cluster.operate { try await admin.beginDrain(of: node) }
            try await object.wait("it has moved") {
                object.machines(with: object.fragments[3]).contains { $0 !== drained }
            }
            // No drain ends while a chunk is lost, since the node might still help to recover it.
            guard lostCount == 0 else { return }
            try await object.cluster.drain(drained, by: admin)
            try await object.expectCoded()
        }
    }

    @Test func `after the racks are named, none has more than two fragments`() throws {
        try CodedObject.run(CodedObject.settings(nodeCount: 6)) { object in
            let (cluster, admin) = (object.cluster, object.cluster.makeOperator())
            let rack = try (0..<3).map { try object.holder($0).index }
            let rest = cluster.machines.filter { !rack.contains($0.index) }.map(cluster.nodeID)
            try await cluster.operate {
                try await admin.update([
                    rest[0]: .zone("b"), rest[1]: .zone("b"), rest[2]: .zone("c"),
                ])
            }
            try await object.testbed.awaitRepair { $0.descriptor(of: rest[2])?.zone == "c" }
            expectEqual(
                object.fragments.flatMap(object.machines).count { rack.contains($0.index) }, 2)
            for index in rack { object.wipe(object.testbed[index]) }
            try await object.restart()
            try await object.expectCoded()
        }
    }

    @Test func `chunks are rebuilt from different sources, although another is beyond repair`()
        throws
    {
        try CodedObject.run { lost in
            var others: [CodedObject] = []
            for number in 0..<3 {
                others.append(try await CodedObject("\(number)", lost.body, in: lost.testbed))
            }
            for other in others { try await other.expectCoded() }
            let victim = try lost.holder(0)
            for index in 1...2 { try lost.damage(index) }
            let names = try others.enumerated().map { number, other -> ChunkName in
                let own = try (0..<5).filter { try other.holder($0) === victim }[0]
                try other.damage((own + 1 + number) % 5)
                return other.fragments[own]
            }
            lost.wipe(victim)
            try await lost.restart()
            try await lost.wait("they are rebuilt") { names.flatMap(lost.machines).count == 3 }
            expectEqual(DurableRecords(victim.disk).live.count, 3)
        }
    }

    @Test func `fragments that were given up still count when their disks return`() throws {
        var settings = CodedObject.settings()
        (settings.chunkDisks, settings.placement.storeTimeout) = ([64 << 30], .seconds(12))
        try CodedObject.run(settings) { object in
            let heals = (0..<3).map {
                DiskIncident.vanishes.inject(into: object.testbed[$0], disk: 0)
            }
            try await object.wait("too few are left") { try await object.row().margin < 0 }
            try await object.sleep(10)
            object.cluster.lose(object.testbed[4])
            for heal in heals.prefix(2) { heal() }
            try await object.wait("they count again") {
                try await object.row().margin { $0 != NodeID(5) } == 0
            }
            try await object.expectRead()
        }
    }
}
