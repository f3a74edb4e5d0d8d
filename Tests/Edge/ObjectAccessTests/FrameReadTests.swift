import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Telemetry
import Testing

/// Which copy each frame is read from, and how much is fetched and held.
struct FrameReadTests {
    private static let frame = SealedLayout.frameBytes

    /// One chunk of five frames, of which the last is short.
    private static let body = someBytes(4 * frame + 1000)

    private static func settings(
        _ change: (inout ObjectAccessSettings) -> Void = { _ in }
    ) -> ObjectAccessSettings {
        var settings = AccessWorld.small
        settings.chunkBytes = 4 << 20
        change(&settings)
        return settings
    }

    // MARK: Bad frames

    @Test(arguments: [StoreBehavior.corrupt, .badChecksum])
    func `only the bad frame of a block is read again, and the copy is reported`(
        behavior: StoreBehavior
    ) throws {
        let world = try AccessWorld(Self.settings())
        world.run {
            _ = try await world.put("k", Self.body)
            // The test doesn't depend on which copy is tried first.
            for node in FakeCluster.nodes { world.cluster.behaviors[node] = behavior }
            async let read = world.get("k")
            while world.cluster.chunkReads.isEmpty {
                try await world.loop.sleep(for: .microseconds(100))
            }
            let first = try #require(world.cluster.chunkReads.first)
            for node in FakeCluster.nodes where node != first {
                world.cluster.behaviors[node] = .healthy
            }
            let isSame = try await read == Self.body
            #expect(isSame)
            let bad = behavior == .corrupt ? 4 : 1
            #expect(world.cluster.frameReads == [0..<5, bad..<bad + 1])
            try await world.loop.sleep(for: .seconds(1))
            #expect(world.cluster.reported.map(\.node) == [first])
            let slot = try AccessWorld.bucket.slot
            #expect(world.cluster.reported.first?.chunk.slot == slot)
        }
    }

    @Test func `a persistently bad copy is reported once`() throws {
        let world = try AccessWorld(Self.settings { $0.cacheBytes = 0 })
        world.run {
            _ = try await world.put("k", Self.body)
            _ = try await world.get("k")
            let first = try #require(world.cluster.chunkReads.first)
            world.cluster.behaviors[first] = .empty
            for _ in 0..<20 { _ = try await world.get("k") }
            try await world.loop.sleep(for: .seconds(2))
            #expect(world.access.counters.stores.copiesNeedingRepair.value == 20)
            #expect(world.cluster.reported.map(\.node) == [first])
            #expect(world.access.counters.stores.badCopiesReported.value == 1)
        }
    }

    // MARK: Time

    @Test func `a slow store delays a read by at most the 95th percentile and one hedge`()
        throws
    {
        let world = try AccessWorld(Self.settings { $0.cacheBytes = 0 })
        world.run {
            _ = try await world.put("k", Self.body)
            for _ in 0..<60 { _ = try await world.get("k") }
            let slow = try #require(world.cluster.chunkReads.last)
            world.cluster.behaviors[slow] = .slow(.seconds(5))
            for _ in 0..<5 {
                let began = world.loop.now
                let isSame = try await world.get("k") == Self.body
                #expect(isSame)
                #expect(world.loop.now - began < .milliseconds(10))
            }
            #expect(world.access.counters.stores.hedgedReads.value > 0)
            #expect(world.access.counters.stores.copiesOverdue.value == 0)
        }
    }

    @Test func `when every store is slow, the budget limits hedges and reads succeed`() throws {
        let world = try AccessWorld(Self.settings { $0.cacheBytes = 0 })
        world.run {
            for number in 0..<100 { _ = try await world.put("\(number)", someBytes(2000)) }
            for number in 0..<300 { _ = try await world.get("\(number % 100)") }
            for node in FakeCluster.nodes {
                world.cluster.behaviors[node] = .slow(.milliseconds(50))
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<100 { group.addTask { _ = try await world.get("\(number)") } }
                try await group.waitForAll()
            }
            let hedges = Int(world.access.counters.stores.hedgedReads.value)
            #expect(hedges > 0 && hedges <= HedgeBudget.maxSaved + 8)
            #expect(world.access.counters.stores.hedgesDenied.value >= 80)
        }
    }

    // MARK: Ranges

    @Test func `a small range fetches only its frames, and the whole block on the second read`()
        throws
    {
        let world = try AccessWorld(Self.settings())
        let body = someBytes(3 << 20)
        world.run {
            _ = try await world.put("k", body)
            let range = UInt64(Self.frame * 17 + 10)..<UInt64(Self.frame * 18 + 10)
            var part = try await world.get("k", range)
            #expect(part == Array(body[Int(range.lowerBound)..<Int(range.upperBound)]))
            #expect(world.cluster.frameReads == [17..<19])
            part = try await world.get("k", (1 << 20)..<(1 << 20) + 5)
            #expect(part == Array(body[(1 << 20)..<(1 << 20) + 5]))
            #expect(world.cluster.frameReads == [17..<19, 16..<32])
            _ = try await world.get("k", (2 << 20) - 5..<(2 << 20))
            #expect(world.cluster.frameReads.count == 2)
            #expect(world.access.counters.reads.partsFetched.value == 1)
        }
    }

    @Test func `a range fetches whole blocks in the middle and only frames at its ends`()
        throws
    {
        let world = try AccessWorld(Self.settings())
        let body = someBytes(4 << 20)
        world.run {
            _ = try await world.put("k", body)
            let range = UInt64((1 << 20) - 10)..<UInt64((3 << 20) + 10)
            let isSame =
                try await world.get("k", range)
                == Array(body[Int(range.lowerBound)..<Int(range.upperBound)])
            #expect(isSame)
            let frames = world.cluster.frameReads.sorted { $0.lowerBound < $1.lowerBound }
            #expect(frames == [15..<16, 16..<32, 32..<48, 48..<49])
        }
    }

    // MARK: Memory

    /// A budget of three blocks: one whole block, and 32 single frames.
    private static let tight = settings { $0.readBudgetBytes = 3 << 20 }

    @Test func `stalled readers stay within the budget and don't block others`()
        throws
    {
        let world = try AccessWorld(Self.tight)
        let body = someBytes(2 << 20)
        world.run {
            _ = try await world.put("k", body)
            var stalled: [ObjectReader] = []
            for number in 0..<33 {
                let reader = try await Self.reader(world)
                let part = try #require(try await reader.next())
                #expect(part.count == (number == 0 ? 1 << 20 : Self.frame))
                stalled.append(reader)
            }
            #expect(world.access.blocks.budget.heldBytes == 3 << 20)
            // One more reader has to wait, and times out.
            let late = try await Self.reader(world)
            let began = world.loop.now
            await #expect(throws: AccessError.self) { _ = try await late.next() }
            #expect(world.loop.now - began == world.client.settings.callTimeout)
            #expect(world.access.counters.reads.readsStarved.value == 1)
            // When a reader is released, the next in the queue is served.
            async let waiting = Self.reader(world).next()?.count
            try await world.loop.sleep(for: .seconds(1))
            stalled.removeLast()
            #expect(try await waiting == Self.frame)
            // The earlier readers can finish, one frame at a time.
            var bytes: [UInt8] = []
            let reader = stalled[5]
            while let part = try await reader.next() { bytes += part }
            let isSame = bytes == Array(body[Self.frame...])
            #expect(isSame)
            stalled = []
            #expect(world.access.blocks.budget.heldBytes == 0)
        }
    }

    @Test func `a cancelled reader leaves the queue for memory`() throws {
        let world = try AccessWorld(Self.tight)
        world.run {
            _ = try await world.put("k", someBytes(2 << 20))
            var stalled: [ObjectReader] = []
            for _ in 0..<33 {
                let reader = try await Self.reader(world)
                _ = try await reader.next()
                stalled.append(reader)
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    let reader = try await Self.reader(world)
                    await #expect(throws: AccessError.self) { _ = try await reader.next() }
                }
                try await world.loop.sleep(for: .milliseconds(100))
                let began = world.loop.now
                group.cancelAll()
                try await group.waitForAll()
                #expect(world.loop.now - began < .milliseconds(10))
            }
            stalled = []
            #expect(world.access.blocks.budget.heldBytes == 0)
        }
    }

    @Test func `the cache shrinks by what readers hold`() throws {
        let world = try AccessWorld(
            Self.settings {
                $0.cacheBytes = 2 << 20
                $0.readBudgetBytes = 6 << 20
            })
        world.run {
            _ = try await world.put("k", someBytes(1 << 20))
            _ = try await world.put("other", someBytes(1 << 20, seed: 2))
            _ = try await world.get("k")
            let reads = world.cluster.chunkReads.count
            let reader = try await Self.reader(world, "other")
            _ = try await reader.next()
            #expect(world.cluster.chunkReads.count == reads + 1)
            // The cache has no space left next to the block that the reader holds.
            _ = try await world.get("k")
            #expect(world.cluster.chunkReads.count == reads + 2)
        }
    }

    @Test func `a slow reader doesn't prefetch`() throws {
        let world = try AccessWorld(Self.settings())
        world.run {
            _ = try await world.put("k", someBytes(4 << 20))
            let reader = try await Self.reader(world)
            _ = try await reader.next()
            try await world.loop.sleep(for: .milliseconds(50))
            #expect(world.cluster.frameReads.count == 3)
            try await world.loop.sleep(for: .seconds(2))
            _ = try await reader.next()
            try await world.loop.sleep(for: .milliseconds(50))
            #expect(world.cluster.frameReads.count == 3)
        }
    }

    private static func reader(
        _ world: AccessWorld, _ key: String = "k"
    ) async throws -> ObjectReader {
        try await world.access.read(
            try AccessWorld.key(key), in: try AccessWorld.bucket, on: world.loop,
            deadline: world.loop.now + .seconds(20))
    }
}
