import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import Node
import ObjectAccess
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite(.short) struct CodedReadTests {
    private static let pairs: [[Int]] = (0..<5).flatMap { last in (0..<last).map { [$0, last] } }

    @Test(.ci) func `a range read needs one store`() throws {
        var settings = CodedObject.settings()
        settings.access.chunkBytes = 4 << 20
        try CodedObject.run(settings, body: bytes(3 << 20)) { object in
            func reads() throws -> [UInt64?] {
                try (0..<5).map {
                    object.cluster.node(on: try object.holder($0))?.store?.counters.framesRead.value
                }
            }
            let before = try reads()
            try await object.expectRead(1_500_001..<1_600_000)
            expectEqual(
                zip(before, try reads()).map { $0 != $1 }, [false, true, false, false, false])
            expectEqual(object.testbed.total { $0.access.counters.stores.degradedReads.value }, 0)
        }
    }

    @Test(.ci, arguments: Tier.pick([[0, 1], [2, 3]], long: Self.pairs))
    func `reads work without any two nodes`(pair: [Int]) throws {
        try CodedObject.run { object in
            for index in pair { try object.holder(index).powerCut() }
            try await object.expectRead()
            try await object.expectRead(190_001..<330_000, through: object.cluster.running[1])
            #expect(
                pair[0] > 2
                    || object.testbed.total { $0.access.counters.stores.degradedReads.value } > 0)
        }
    }

    @Test(arguments: Tier.pick([[0, 3]], long: Self.pairs))
    func `a read passes over two fragments that turn out to be corrupt`(pair: [Int]) throws {
        try CodedObject.run { object in
            for index in pair { try object.damage(index, frame: 2) }
            try await object.expectRead()
        }
    }

    @Test func `reads and rebuilds pass over a fragment with forged checksums`() throws {
        try CodedObject.run { object in
            let lost = try object.holder(0)
            let original = DurableRecords(lost.disk).read(object.fragments[0])
            // The checker trusts checksums.
            object.testbed.simulator.observers = []
            try object.forge(object.fragments[1], on: object.holder(1))
            object.wipe(lost)
            try await object.expectRead()
            try await object.restart()
            try await object.wait("the rebuild") {
                try await object.expectRead()
                return DurableRecords(lost.disk).read(object.fragments[0]) == original
            }
        }
    }

    @Test func `a read that expects copies doesn't wait for a former holder that hangs`() throws {
        var settings = CodedObject.settings()
        settings.chunkDisks = [64 << 30]
        try CodedObject.run(settings) { object in
            try await object.cluster.setCoding(CodingPolicy(code: .threePlusTwo))
            let layout = try #require(object.cluster.node(on: object.testbed[0])?.cluster.layout)
            object.testbed[Int(layout.homes(of: object.chunk)[0].rawValue) - 1].chunkDisks[0]
                .state = .hung
            let start = object.testbed.simulator.now
            try await object.expectRead()
            #expect(object.testbed.simulator.now - start < .seconds(3))
        }
    }

    @Test func `one intact header is enough for decoding`() throws {
        try CodedObject.run { object in
            try object.damage(0)
            for index in 1...3 { try object.damage(index, frame: 0) }
            try await object.expectRead()
        }
    }

    @Test(.ci, arguments: [1, 2]) func `a read doesn't wait for holders whose disks hang`(
        count: Int
    )
        throws
    {
        var settings = CodedObject.settings()
        settings.chunkDisks = [64 << 30]
        try CodedObject.run(settings) { object in
            let row = try await object.row()
            let disks = row.fragments.prefix(count).map {
                object.testbed[Int($0.holders[0].rawValue) - 1].chunkDisks[0]
            }
            for disk in disks { disk.state = .hung }
            for edge in object.cluster.machines {
                let start = object.testbed.simulator.now
                try await object.expectRead(70_001..<390_000, through: edge)
                #expect(object.testbed.simulator.now - start < .seconds(3))
            }
        }
    }

    @Test func `a cache node serves a coded file while two nodes are down`() throws {
        var settings = CodedObject.settings()
        settings.buckets.append(try #require(BucketName("ben")))
        try Testbed(settings).run { testbed in
            let (ben, body) = (try await APIClient(testbed, "ben"), bytes(400_000))
            try await ben.send("PUT", "/v1/content/ben/film", body: body)
            try await testbed.cluster.codeEverything()
            try await testbed.cluster.waitForConversions()
            let cache = try await testbed.addCache(allowsForwarding: true)
            for machine in testbed.others(than: try #require(cache.edge)).prefix(2) {
                machine.crash()
            }
            let response = try await ben.through(cache).send("GET", "/v1/content/ben/film")
            let isSame = response.body == body
            #expect(isSame, "\(response.text.prefix(200))")
        }
    }
}
