import Catalog
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// What many readers, slow readers and seeking readers fetch and hold.
struct SharedReadTests {
    private static func run(
        cacheBytes: Int = 0, budgetBytes: Int = 48 << 20,
        _ work: @escaping @Sendable (CacheWorld, SliceReader) async throws -> Void
    ) {
        var world = CacheWorld(memoryBytes: cacheBytes)
        defer { world.simulator.discard() }
        world.settings.readBudgetBytes = budgetBytes
        world.run { [world] slices in
            try await work(world, slices)
            try await world.settle()
            expectEqual(slices.budget.held, 0)
        }
    }

    @Test(arguments: [2 << 20, 48 << 20])
    func `a hundred clients fetch a cold file once`(budgetBytes: Int) throws {
        let file = try RemoteFile(someBytes(4 << 20))
        Self.run(cacheBytes: 16 << 20, budgetBytes: budgetBytes) { world, slices in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<100 {
                    group.addTask {
                        let reader = world.reader(file, slices)
                        while reader.remainingBytes > 0 {
                            reader.advance(by: try await reader.fill().count)
                            #expect(slices.budget.held <= min(budgetBytes, 4 << 20))
                        }
                    }
                }
                try await group.waitForAll()
            }
            expectEqual(file.fetches.count, 4)
        }
    }

    @Test func `the reader that began a fetch may leave`() throws {
        let file = try RemoteFile()
        Self.run { world, slices in
            let first = world.loop.spawn { _ = try? await world.reader(file, slices).next() }
            try await world.loop.sleep(for: .milliseconds(10))
            async let second = world.read(file, slices)
            try await world.loop.sleep(for: .milliseconds(10))
            first.cancel()
            _ = try await second
            expectEqual(file.fetches.count, 1)
        }
    }

    @Test(arguments: [true, false])
    func `waiters share a failure, but not another reader's revocation`(isRevoked: Bool) throws {
        let error: any Error = isRevoked ? Denial.leaseEnded : AccessError.unreadable("no copy")
        let file = try RemoteFile()
        Self.run { world, slices in
            let source = ReadableContent.chunks(FailingChunks(run: file.whole, error: error))
            let first = world.loop.spawn {
                let reader = ObjectReader(
                    head: file.head, content: source, slices: slices, loop: world.loop)
                let thrown = await #expect(throws: (any Error).self) { try await reader.next() }
                #expect(thrown.map { "\($0)" } == "\(error)")
            }
            try await world.loop.sleep(for: .milliseconds(10))
            let isRead = (try? await world.read(file, slices)) != nil
            #expect(isRead == isRevoked && file.fetches.count == (isRead ? 1 : 0))
            await first.finished()
        }
    }

    @Test func `a wait for memory ends at its deadline, or when the reader leaves`() throws {
        let file = try RemoteFile()
        Self.run { world, slices in
            let permit = try #require(slices.budget.takeNow(48 << 20))
            defer { slices.budget.release(permit) }
            await #expect(throws: OverloadError(.readMemory)) { try await world.read(file, slices) }
            let waiter = world.loop.spawn { _ = try? await world.read(file, slices) }
            try await world.settle()
            #expect(slices.budget.hasWaiters)
            waiter.cancel()
            try await world.loop.sleep(for: .milliseconds(10))
            #expect(!slices.budget.hasWaiters && file.fetches.isEmpty)
        }
    }

    @Test func `48 slow viewers of a cached film cost another file no round trip`() throws {
        let film = try RemoteFile(someBytes(4 << 20))
        let other = try RemoteFile(someBytes(1 << 20), number: 2)
        Self.run(cacheBytes: 16 << 20, budgetBytes: 4 << 20) { world, slices in
            try await world.read(film, slices)
            let viewers = (0..<48).map { _ in world.reader(film, slices) }
            for (number, viewer) in viewers.enumerated() {
                viewer.restrict(to: UInt64(number * 80_000)..<4 << 20)
                try await viewer.fill()
            }
            expectEqual(slices.budget.held, 0)
            try await world.read(other, slices)
            for viewer in viewers { #expect(try await !viewer.fill().isEmpty) }
            #expect(other.fetches == [0..<16] && film.fetches.count == 4)
        }
    }

    @Test(.ci) func `1,920 streams that never read delay nobody else, and end up with nothing`()
        throws
    {
        let film = try RemoteFile(someBytes(6_400_000), chunkBytes: 100_000)
        let other = try RemoteFile(number: 2)
        Self.run(budgetBytes: 1 << 20) { world, slices in
            for number in 0..<1_920 {
                let stranger = Tenant.anonymous(
                    of: "ben", link: "1", cacheNode: nil, address: "10.0.9.\(number % 2)")
                world.loop.spawn(for: TenantContext(stranger)) {
                    let reader = world.reader(film, slices)
                    reader.restrict(to: (UInt64(number % 64 * 100_000)..<6_400_000).prefix(100_000))
                    do { try await reader.fill() } catch { Issue.record(error) }
                    try? await world.loop.sleep(for: .seconds(25))
                    #expect(reader.available.isEmpty)
                }
            }
            try await world.settle()
            let began = world.loop.now
            #expect(slices.budget.hasWaiters)
            try await world.reader(other, slices).fill()
            #expect(world.loop.now - began < .milliseconds(100))
            try await world.loop.sleep(for: .seconds(20))
            #expect(slices.budget.held == 0 && film.fetches.count == 64)
            try await world.loop.sleep(for: .seconds(20))
        }
    }

    @Test func `stalled callers of next keep an eighth of the memory`() throws {
        let film = try RemoteFile(someBytes(1_600_000), chunkBytes: 100_000)
        let other = try RemoteFile(number: 2)
        Self.run(budgetBytes: 2 << 20) { world, slices in
            let stranger = Tenant.anonymous(of: "ben", link: "1", cacheNode: nil, address: "a")
            for number in 0..<16 {
                world.loop.spawn(for: TenantContext(stranger)) {
                    let reader = world.reader(film, slices)
                    reader.restrict(to: (UInt64(number * 100_000)..<1_600_000).prefix(100_000))
                    do { _ = try await reader.next() } catch { Issue.record(error) }
                    try? await world.loop.sleep(for: .seconds(30))
                    withExtendedLifetime(reader) {}
                }
                try await world.settle()
            }
            try await world.loop.sleep(for: .seconds(11))
            expectEqual(slices.budget.held, 200_000)
            try await expectEqual(world.read(other, slices).count, 1, "others need no copies")
            try await world.loop.sleep(for: .seconds(30))
        }
    }

    @Test func `bytes outlast a slow access check, even if memory is low`() throws {
        let file = try RemoteFile()
        Self.run(budgetBytes: 160_000) { world, slices in
            let reader = world.reader(file, slices)
            try await reader.whileFilled {
                try await world.loop.sleep(for: .seconds(2))
                #expect(slices.isLowOnMemory && reader.available.count == 100_000)
            }
            #expect(slices.budget.held == 0 && reader.remainingBytes == 100_000)
        }
    }

    @Test func `a paused client continues at the same byte, with one frame`() throws {
        let file = try RemoteFile(someBytes(4 << 20))
        Self.run { world, slices in
            let reader = world.reader(file, slices)
            var bytes = Array(try await reader.fill().prefix(70_001))
            reader.advance(by: bytes.count)
            try await world.loop.sleep(for: .seconds(11))
            expectEqual(slices.budget.held, 0)
            while let slice = try await reader.next() { bytes += slice }
            let isSame = bytes == file.bytes
            #expect(isSame && file.fetches[3] == 1..<2)
        }
    }

    @Test func `six seeks fetch what they read`() throws {
        let file = try RemoteFile(someBytes(12 << 20))
        Self.run(cacheBytes: 32 << 20) { world, slices in
            for number in 0..<6 {
                let reader = world.reader(file, slices)
                reader.restrict(to: UInt64(number << 21 + 1_000)..<12 << 20)
                #expect(try await reader.fill().count >= 256 << 10)
                try await world.settle()
            }
            expectEqual(file.fetches.map(\.count), [5, 5, 5, 5, 5, 5])
        }
    }

    @Test func `twenty ranges fetch twenty frames`() throws {
        let file = try RemoteFile(someBytes(4 << 20))
        Self.run(cacheBytes: 32 << 20) { world, slices in
            for start in stride(from: 0, to: 4_000_000, by: 200_000) {
                try await world.read(file, slices, start..<start + 100)
            }
            expectEqual(file.fetches.joined().count, 20)
        }
    }
}

/// A source whose fetches fail after a second.
private struct FailingChunks: ChunkSource {
    let run: ChunkRun
    let error: any Error

    func run(at position: UInt64, deadline: Instant) -> ChunkRun { self.run }

    func fetch(
        _ request: FrameRequest, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        try await loop.sleep(for: .seconds(1))
        throw self.error
    }
}
