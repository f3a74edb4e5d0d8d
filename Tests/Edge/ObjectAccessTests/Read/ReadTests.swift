import Catalog
import ClusterClient
import IORuntime
@_spi(Unrestricted) import ObjectAccess
import Placement
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

struct ReadTests {
    private static let chunk = AccessWorld.chunkBytes

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `any range returns the right bytes`(seed: UInt64) throws {
        let world = try AccessWorld(seed: seed)
        let body = someBytes(4 * Self.chunk + 13)
        world.run {
            _ = try await world.put("k", body)
            var generator = SeededGenerator(seed: seed)
            for _ in 0..<40 {
                let first = generator.below(body.count)
                let last = generator.chance(0.5) ? first + 1 : first + generator.below(400_000)
                let part = try await world.get("k", UInt64(first)..<UInt64(last))
                let isSame = part == Array(body[first..<min(last, body.count)])
                #expect(isSame, "\(first)..<\(last)")
            }
            let none = try await world.get("k", 5..<5)
            #expect(none.isEmpty)
        }
    }

    @Test(arguments: [900, 2 * AccessWorld.chunkBytes + 7])
    func `a caller with a head and a manifest can read their bytes`(sizeBytes: Int) throws {
        let world = try AccessWorld()
        let body = someBytes(sizeBytes)
        world.run {
            _ = try await world.put("k", body)
            let deadline = world.loop.now + .seconds(20)
            let head = try await world.access.head(
                try AccessWorld.key("k"), in: try AccessWorld.bucket, deadline: deadline)
            let manifest = try #require(world.cluster.commits.last).content.manifest
            let reader = try await world.access.read(
                FoundObject(head, manifest), in: try AccessWorld.bucket, on: world.loop,
                deadline: deadline)
            var bytes: [UInt8] = []
            while let slice = try await reader.next() { bytes += slice }
            let isSame = bytes == body
            #expect(isSame)
        }
    }

    @Test(arguments: [
        StoreBehavior.corrupt, .badChecksum, .empty, .unreachable, .slow(.seconds(30)),
    ])
    func `a read falls back from a bad copy and counts it`(behavior: StoreBehavior) throws {
        let world = try AccessWorld()
        // Placement is random, and some chunk must be read from node 1 first.
        let body = someBytes(24 * Self.chunk)
        world.run {
            _ = try await world.put("k", body)
            world.cluster.behaviors[NodeID(1)] = behavior
            let isSame = try await world.get("k") == body
            #expect(isSame)
            let counters = world.access.counters.stores
            switch behavior {
            case .corrupt, .corruptAfter: #expect(counters.framesRefused.value > 0)
            case .badChecksum: #expect(counters.framesCorrupt.value > 0)
            case .slow: #expect(counters.hedgedReads.value > 0)
            case .empty, .unreachable, .healthy, .full, .overloaded, .throttled, .failsFirst:
                #expect(counters.copiesFailed.value > 0)
            }
            expectEqual(
                (counters.copiesNeedingRepair.value > 0),
                [.corrupt, .badChecksum, .empty].contains(behavior))
        }
    }

    @Test func `chunks whose copies have all moved are found by their rows`() throws {
        let world = try AccessWorld()
        let body = someBytes(Self.chunk)
        world.run {
            _ = try await world.put("k", body)
            let name = try #require(world.cluster.copies.values.first?.keys.first)
            let homes = world.cluster.layout.homes(of: name)
            try world.cluster.moveCopies(to: FakeCluster.nodes.filter { !homes.contains($0) })
            let isSame = try await world.get("k") == body
            #expect(isSame)
            #expect(world.access.counters.stores.chunksFoundByRow.value > 0)
        }
    }

    @Test func `when every copy is bad the read fails and returns no data`() throws {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("k", someBytes(Self.chunk))
            for node in FakeCluster.nodes { world.cluster.behaviors[node] = .corrupt }
            do {
                _ = try await world.get("k")
                Issue.record("bytes were handed out")
            } catch AccessError.unreadable {}
            for node in FakeCluster.nodes { world.cluster.behaviors[node] = .healthy }
            try await expectEqual(world.get("k").count, Self.chunk)
        }
    }

    @Test func `concurrent readers fetch each slice once`() throws {
        let world = try AccessWorld()
        let body = someBytes(3 * Self.chunk)
        world.run {
            _ = try await world.put("k", body)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<6 {
                    group.addTask {
                        let isSame = try await world.get("k") == body
                        #expect(isSame)
                    }
                }
                try await group.waitForAll()
            }
            expectEqual(world.cluster.chunkReads.count, 3)
            expectEqual(world.access.counters.reads.sliceMisses.value, 3)
            #expect(world.access.counters.reads.slicesCoalesced.value > 0)
        }
    }

    @Test func `a small file is cached at its second download`() throws {
        let world = try AccessWorld()
        world.run {
            let bytes = someBytes(5_000)
            _ = try await world.put("k", bytes)
            for expected in [1, 2, 2] {
                let reader = try await world.access.read(
                    try AccessWorld.key("k"), in: try AccessWorld.bucket, on: world.loop,
                    deadline: world.loop.now + .seconds(20))
                reader.useCacheIfRepeated()
                let slice = try await reader.next()
                expectEqual(slice.map { Array($0) }, bytes)
                expectEqual(world.cluster.chunkReads.count, expected)
            }
        }
    }

    @Test func `the next two slices are prefetched, but never past the range`()
        throws
    {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("k", someBytes(6 * Self.chunk))
            let reader = try await world.access.read(
                try AccessWorld.key("k"), in: try AccessWorld.bucket, on: world.loop,
                deadline: world.loop.now + .seconds(20))
            reader.restrict(to: 0..<UInt64(4 * Self.chunk))
            for expected in [3, 4, 4, 4] {
                try await expectEqual(reader.next()?.count, Self.chunk)
                try await world.loop.sleep(for: .milliseconds(100))
                expectEqual(world.cluster.chunkReads.count, expected)
            }
            try await expectNil(reader.next())
            _ = try await world.get("k", UInt64(5 * Self.chunk)..<UInt64(5 * Self.chunk + 9))
            expectEqual(world.cluster.chunkReads.count, 5)
        }
    }

    @Test func `releasing a reader cancels its prefetches`() throws {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("k", someBytes(4 * Self.chunk))
            for node in FakeCluster.nodes {
                world.cluster.behaviors[node] = .slow(.milliseconds(50))
            }
            do {
                let reader = try await world.access.read(
                    try AccessWorld.key("k"), in: try AccessWorld.bucket, on: world.loop,
                    deadline: world.loop.now + .seconds(20))
                reader.restrict(to: 0..<UInt64(3 * Self.chunk))
                _ = try await reader.next()
                _ = try await reader.next()
            }
            let isSame = try await world.get("k").count == 4 * Self.chunk
            #expect(isSame, "cancelled slices are fetched again")
        }
    }
}
