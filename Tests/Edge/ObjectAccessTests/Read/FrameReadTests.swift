import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import TestSupport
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
    func `only the bad frame of a slice is read again, and the copy is reported`(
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
            expectEqual(world.cluster.frameReads, [0..<5, bad..<bad + 1])
            try await world.loop.sleep(for: .seconds(1))
            expectEqual(world.cluster.reported.map(\.node), [first])
            let slot = try AccessWorld.bucket.slot
            expectEqual(world.cluster.reported.first?.slot, slot)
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
            expectEqual(world.access.counters.stores.copiesNeedingRepair.value, 20)
            expectEqual(world.cluster.reported.map(\.node), [first])
            expectEqual(world.access.counters.stores.badCopiesReported.value, 1)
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
            expectEqual(world.access.counters.stores.copiesOverdue.value, 0)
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

    // MARK: Streams

    /// Four incompressible slices, of which the last ends in a short frame.
    private static let large: [UInt8] = {
        var generator = SeededGenerator(seed: 1)
        let frame = generator.bytes(SealedLayout.frameBytes + 1)
        return [[UInt8]](repeating: frame, count: 50).reduce(into: []) { $0 += $1 }
    }()

    /// Reads an object after `fault`, which gets the store that its stream uses.
    private static func stream(
        reports: Int, after fault: @escaping @Sendable (FakeCluster, NodeID) -> Void
    ) throws {
        let world = try AccessWorld(Self.settings { $0.cacheBytes = 0 })
        let body = Self.large
        world.run {
            _ = try await world.put("k", body)
            _ = try await world.get("k")
            let counters = world.access.counters.stores
            #expect(counters.streams.value == 1 && counters.streamFallbacks.value == 0)
            expectEqual(world.cluster.chunkReads.count, 4)
            fault(world.cluster, world.cluster.chunkReads[0])
            let began = world.loop.now
            let isSame = try await world.get("k") == body
            #expect(isSame && world.loop.now - began < .milliseconds(150))
            // Only the slices that were in flight.
            #expect((1...3).contains(counters.streamFallbacks.value))
            try await world.loop.sleep(for: .seconds(1))
            expectEqual(world.cluster.reported.count, reports)
        }
    }

    @Test(arguments: [StoreBehavior.slow(.seconds(30)), .unreachable])
    func `a stream leaves a store that stops responding`(behavior: StoreBehavior) throws {
        try Self.stream(reports: 0) { $0.behaviors[$1] = behavior }
    }

    @Test(arguments: [StoreBehavior.corrupt, .badChecksum, .empty])
    func `a bad copy that ends a stream is reported`(behavior: StoreBehavior) throws {
        try Self.stream(reports: 1) { $0.behaviors[$1] = behavior }
    }

    @Test func `a bad copy is asked again although another now ranks first`() throws {
        try Self.stream(reports: 1) { $0.behaviors[$1] = .corruptAfter(.milliseconds(20)) }
    }

    @Test func `a streamed slice is returned in the buffer in which it arrived`() throws {
        let world = try AccessWorld(Self.settings { $0.cacheBytes = 0 })
        world.run {
            _ = try await world.put("k", Self.large)
            _ = try await world.get("k")
            let reader = try await world.access.read(
                try AccessWorld.key("k"), in: try AccessWorld.bucket, on: world.loop,
                deadline: world.loop.now + .seconds(20))
            var addresses: [UnsafeRawPointer?] = []
            var bytes: [UInt8] = []
            for _ in 0..<4 {
                let slice = try await reader.fill()
                addresses.append(slice.withUnsafeBytes { $0.baseAddress })
                bytes += slice
                reader.advance(by: slice.count)
            }
            // Prefetched slices arrive in any order.
            let arrivals = zip(
                world.cluster.frameReads.suffix(4), world.cluster.untaggedBodies.suffix(4))
            let buffers = arrivals.sorted { $0.0.lowerBound < $1.0.lowerBound }.map { $0.1 }
            let (isSame, isUncopied) = (bytes == Self.large, addresses == buffers)
            #expect(isSame && isUncopied)
        }
    }

    @Test func `damage in transit reaches no client, and is blamed on no copy`() throws {
        try Self.stream(reports: 0) { cluster, _ in cluster.damagesUntaggedBodies = true }
    }

    // MARK: Ranges

    @Test func `a small range fetches only its frames, and the whole slice on the second read`()
        throws
    {
        let world = try AccessWorld(Self.settings())
        let body = someBytes(3 << 20)
        world.run {
            _ = try await world.put("k", body)
            let range = UInt64(Self.frame * 17 + 10)..<UInt64(Self.frame * 18 + 10)
            var part = try await world.get("k", range)
            expectEqual(part, Array(body[Int(range.lowerBound)..<Int(range.upperBound)]))
            expectEqual(world.cluster.frameReads, [17..<19])
            part = try await world.get("k", range.prefix(5))
            expectEqual(part, Array(body[Int(range.lowerBound)...].prefix(5)))
            expectEqual(world.cluster.frameReads, [17..<19, 16..<32])
            _ = try await world.get("k", (2 << 20) - 5..<(2 << 20))
            expectEqual(world.cluster.frameReads.count, 2)
            expectEqual(world.access.counters.reads.partialSlicesFetched.value, 1)
        }
    }

    @Test func `a range fetches whole slices in the middle and only frames at its ends`()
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
            expectEqual(frames, [15..<16, 16..<32, 32..<48, 48..<49])
        }
    }

    // MARK: Memory

    @Test func `an ordinary read leaves nothing in memory`() throws {
        let world = try AccessWorld(Self.settings())
        world.run {
            _ = try await world.put("k", someBytes(2 << 20))
            for _ in 0..<2 {
                let reader = try await Self.reader(world)
                while try await reader.next() != nil {}
            }
            expectEqual(world.cluster.frameReads.count, 4)
            #expect(world.access.slices.memoryBytes == 0 && world.access.slices.budget.held == 0)
        }
    }

    @Test(arguments: [0, 100])
    func `a local copy is read without a call, and another if it is missing or hangs`(
        seconds: Int
    ) throws {
        let world = try AccessWorld()
        let body = someBytes(24 * AccessWorld.chunkBytes)
        let reads = Atomic(0)
        world.access.useLocalStore { requests in
            reads.add(1, ordering: .relaxed)
            await world.loop.spawn { try? await world.loop.sleep(for: .seconds(seconds)) }
                .finished()
            return requests.map { _ in LocalReadResult(.missing) }
        }
        world.run {
            _ = try await world.put("k", body)
            let began = world.loop.now
            let isSame = try await world.get("k") == body
            let count = reads.load(ordering: .relaxed)
            #expect(isSame && world.loop.now - began < .seconds(20))
            #expect(count > 0 && !world.cluster.chunkReads.contains(NodeID(1)))
        }
    }

    @Test func `a slow reader doesn't prefetch`() throws {
        let world = try AccessWorld(Self.settings())
        world.run {
            _ = try await world.put("k", someBytes(4 << 20))
            let reader = try await Self.reader(world)
            _ = try await reader.next()
            try await world.loop.sleep(for: .milliseconds(50))
            expectEqual(world.cluster.frameReads.count, 3)
            try await world.loop.sleep(for: .seconds(2))
            _ = try await reader.next()
            try await world.loop.sleep(for: .milliseconds(50))
            expectEqual(world.cluster.frameReads.count, 3)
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
