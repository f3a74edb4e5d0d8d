import Catalog
import ChunkProtocol
import ChunkStore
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

/// Tests the way from copies to fragments and back. `DurabilityChecker` watches all of it.
@Suite(.short) struct ConversionScenarioTests {
    @Test(.ci)
    func `the disks hold five thirds of a coded chunk, and three copies after the way back`()
        throws
    {
        try CodedObject.run(body: bytes(12 << 16)) { object in
            func percent() -> Int {
                let records = object.cluster.machines.flatMap {
                    DurableRecords($0.disk).live.values
                }
                return records.reduce(0) { $0 + $1.header.recordBytes } * 100 / object.body.count
            }
            expectEqual(percent(), 169)
            try await object.expectRead()
            try await object.cluster.codeEverything(.twoPlusTwo)
            try await object.cluster.waitForConversions()
            expectEqual(percent(), 202)
            try await object.expectRead()
            try await object.cluster.setCoding(nil)
            try await object.cluster.waitForConversions()
            expectEqual(percent(), 301)
            try await object.expectRead()
        }
    }

    @Test(
        .ci,
        arguments: [
            PlantedBug.deleteCopiesEarly, .colocateFragments, .wrongParity, .trustLyingSource,
        ])
    func `the disks reveal a planted bug`(bug: PlantedBug) throws {
        let testbed = try Testbed(CodedObject.settings())
        defer { testbed.simulator.discard() }
        testbed.cluster.start()
        testbed.simulator.spawn("scenario") {
            do {
                try await testbed.wait("all nodes join") { $0.cluster.running.count == 5 }
                try await testbed.retry { await $0.createBucket(through: testbed[0]) }
                let object = try await CodedObject("coded", bytes(200_000), in: testbed)
                if bug == .deleteCopiesEarly { object.fill(try object.machineWithoutCopy()) }
                try await testbed.cluster.codeEverything()
                try await object.sleep(20)
            } catch { Issue.record(error) }
        }
        let outcome = SimulatedHooks(seed: 1, bug: bug).whileInstalled { testbed.simulator.run() }
        #expect("\(outcome.ending)".contains("can't be read without nodes"))
    }

    @Test(.ci, arguments: 0..<3) func `a forged copy never reaches the fragments`(copy: Int) throws
    {
        try CodedObject.run(isCoded: false) { object in
            let original = try #require(DurableRecords(object.copies[0].disk).read(object.chunk))
            try await StoredSegment.forge(on: object.copies[copy])
            try await object.cluster.codeEverything()
            try await object.expectCoded()
            for id in ErasureCode.threePlusTwo.fragments {
                let stored = DurableRecords(try object.holder(id.index).disk).read(
                    object.chunk.with(id))
                expectEqual(stored?.frames, original.fragment(id).frames)
            }
        }
    }

    @Test(.ci) func `a copy with forged checksums stops the conversion`() throws {
        try CodedObject.run(isCoded: false) { object in
            try object.forge(object.chunk, on: object.copies[0])
            try await object.cluster.codeEverything()
            try await object.sleep(20)
            try await expectNil(object.row().verifiedCoding)
            expectEqual(object.copies.count, 3)
        }
    }

    @Test func `a chunk with one good copy is repaired, and then converted`() throws {
        try CodedObject.run(isCoded: false) { object in
            for machine in object.copies.prefix(2) { try await StoredSegment.forge(on: machine) }
            try await object.cluster.codeEverything()
            try await object.expectCoded()
        }
    }

    @Test(.ci) func `the copies stay if a fragment's disk is wiped after its confirmation`() throws
    {
        try CodedObject.run(isCoded: false) { object in
            let full = try await object.stallConversion()
            let spared = (object.copies + [full]).map(\.index)
            let victim = try #require(object.cluster.machines.first { !spared.contains($0.index) })
            object.wipe(victim)
            full.disk.capacityBytes = full.disk.sizeBytes
            try await object.wait("the row gives up the copies") {
                try await object.row().holders.isEmpty
            }
            try await object.sleep(5)
            expectEqual(object.copies.count, 3)
            object.fill(victim)
            try await object.restart()
            try await object.sleep(5)
            #expect(object.copies.count == 3 && object.storedFragmentCount == 4)
            victim.disk.capacityBytes = victim.disk.sizeBytes
            try await object.expectCoded()
        }
    }

    @Test(.ci)
    func `a stalled conversion keeps the copies, isn't a repair, and follows a new layout`()
        throws
    {
        try CodedObject.run(isCoded: false) { object in
            let full = try await object.stallConversion()
            try await object.sleep(8)
            expectEqual(object.copies.count, 3)
            let status = try await object.testbed.status()
            #expect(status.repairs.copiesPending == 0 && status.toleratedLosses == 2)
            expectEqual(
                status.problems.map(\.check.rawValue).filter { !$0.contains("disk") },
                [
                    "nearly_full"
                ])
            let admin = object.cluster.makeOperator()
            try await object.cluster.addNode(zone: "a", by: admin)
            try await object.cluster.drain(full, by: admin)
            try await object.expectCoded()
        }
    }

    @Test(.ci) func `a full store doesn't stop the conversion of chunks with other homes`() throws {
        var settings = CodedObject.settings()
        (settings.placement.maxConversions, settings.placement.conversionTimeout) = (2, .seconds(4))
        try CodedObject.run(settings, isCoded: false) { object in
            var others: [CodedObject] = []
            for number in 0..<12 {
                others.append(try await CodedObject("\(number)", bytes(9_000), in: object.testbed))
            }
            try await object.cluster.waitForConversions()
            object.fill(object.testbed[4])
            try await object.cluster.codeEverything(.twoPlusTwo)
            let layout = try #require(try object.testbed.node(0).cluster.layout)
            others.removeAll { layout.fragmentHomes(of: $0.chunk).contains(NodeID(5)) }
            #expect(!others.isEmpty)
            for other in others {
                try await other.wait("it is coded") { try await other.row().holders.isEmpty }
            }
        }
    }

    @Test(.ci) func `no conversion begins while a repair waits`() throws {
        try CodedObject.run(isCoded: false) { object in
            let full = try object.machineWithoutCopy()
            object.fill(full)
            _ = try await object.testbed.putLarge(4)
            try await object.wait("a repair waits") {
                try await object.testbed.status().repairs.copiesPending > 0
            }
            try await object.cluster.codeEverything()
            try await object.sleep(8)
            expectEqual(object.storedFragmentCount, 0)
            full.disk.capacityBytes = full.disk.sizeBytes
            try await object.expectCoded()
        }
    }

    /// Objects live longer here than in `SimulationRun`, so each meets many changes.
    @Test(.ci, arguments: Tier.pick(1...1, long: 1...24) as ClosedRange<UInt64>)
    func `chunks survive a random sequence of conversions, drains and faults`(seed: UInt64) throws {
        var settings = CodedObject.settings(nodeCount: 5 + Int(seed % 2))
        (settings.placement.grace, settings.placement.repairPause) = (.zero, .milliseconds(200))
        (settings.placement.storeTimeout, settings.hasSpareVoters) = (.seconds(6), true)
        try CodedObject.run(settings) { first in
            let (cluster, testbed) = (first.cluster, first.testbed)
            var (random, objects) = (SeededGenerator(seed: seed), [first])
            for number in 0..<7 {
                objects.append(try await CodedObject("\(number)", bytes(70_000), in: testbed))
            }
            let records = try testbed.node(0).cluster.nodes
            for _ in 0..<24 {
                let machine = testbed[random.below(records.count)]
                let mayStop = cluster.running.count > records.count - (records.count == 5 ? 2 : 1)
                switch random.below(10) {
                case 0: try await cluster.setCoding(nil)
                case let choice where choice <= 2:
                    // It is refused while too many stores are silent.
                    do {
                        try await cluster.codeEverything(choice == 1 ? .twoPlusTwo : .threePlusTwo)
                    } catch is LayoutError {}
                case 3 where mayStop: machine.powerCut()
                case 4 where mayStop: first.wipe(testbed[random.below(2)])
                case 5 where records.count > 5:
                    _ = await cluster.submit(
                        RegisterNode(records[3].with(random.chance(0.7) ? .draining : .active)))
                case 6 where objects.count > 4:
                    let key = objects.removeLast().key
                    try await testbed.retry { await $0.delete(key, through: cluster.running[0]) }
                default: try await first.restart()
                }
                try await first.sleep(
                    Double(random.below(random.chance(0.2) ? 8_000 : 1_500)) / 1_000)
            }
            try await first.restart()
            try await testbed.awaitRepair()
            for object in objects { try await object.expectRead() }
        }
    }

    @Test func `the way back works without two data fragments`() throws {
        try CodedObject.run { object in
            for index in 0..<2 { object.wipe(try object.holder(index)) }
            try await object.cluster.setCoding(nil)
            try await object.restart()
            try await object.cluster.waitForConversions()
            #expect(object.copies.count == 3 && object.storedFragmentCount == 0)
            try await object.expectRead()
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a deleted chunk leaves no fragment, even on a node that was down`(isCoded: Bool) throws {
        try CodedObject.run(isCoded: isCoded) { object in
            if !isCoded { _ = try await object.stallConversion() }
            let away = object.fragments.flatMap(object.machines)[0]
            away.crash()
            try await object.testbed.retry {
                await $0.delete(object.key, through: object.cluster.running[0])
            }
            try await object.wait("the others delete") { object.storedFragmentCount == 1 }
            // Its fragment also arrives late at another node.
            let late = try #require(
                object.fragments.compactMap(DurableRecords(away.disk).read).first)
            let machine = object.cluster.running[0]
            machine.disk.capacityBytes = machine.disk.sizeBytes
            let store = try #require(object.cluster.node(on: machine)?.store)
            let put = PutChunkRequest(
                name: late.name, slot: object.testbed.client.bucket.slot, frames: late.frames)
            await expectEqual(
                object.cluster.run(on: machine) { await store.put(put, [late.bytes]) }, .stored)
            try await object.restart()
            try await object.wait("nothing is left") {
                object.storedFragmentCount == 0 && object.copies.isEmpty
            }
        }
    }
}
