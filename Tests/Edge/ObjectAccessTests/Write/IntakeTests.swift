import ChunkProtocol
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import TestSupport
import Testing

struct ChunkDraftTests {
    private static let frame = SealedLayout.frameBytes

    @Test(
        .full,
        arguments: [
            [1], [frame], [frame + 1], [3 * frame], [16 << 10, 48 << 10],
            [16 << 10, 48 << 10, 100_000],
            [16 << 10, 48 << 10, 4 * frame, 16 * frame, 5], [5, 10, 20, frame - 35, frame, 1],
        ])
    func `a draft that grew in steps seals like one that was filled at once`(
        steps: [Int]
    ) async throws {
        let plain = someBytes(steps.reduce(0, +))
        var draft = ChunkDraft()
        let source = BytesSource(plain)
        for step in steps {
            var left = step
            while left > 0 {
                let growth = draft.growth(upTo: left)
                draft.grow(by: growth)
                left -= growth
                while !draft.isFull { _ = try await draft.read(from: source) }
            }
        }
        expectEqual(draft.plainBytes, plain.count)
        expectEqual(draft.joined, plain)
        let name = ChunkName(high: 1, low: 1)
        let key = try #require(SymmetricKey(bytes: [UInt8](repeating: 7, count: 32)))
        for isCompressing in [false, true] {
            let atHand = SealedChunk(
                plain, name: name, bucketKey: key, isCompressing: isCompressing)
            var copy = draft
            let sealed = copy.seal(name, bucketKey: key, isCompressing: isCompressing)
            expectEqual(sealed.frames, atHand.frames)
            expectEqual(Array(sealed.sealed.joined()), Array(atHand.sealed.joined()))
            expectEqual(copy.plainBytes, 0)
        }
    }
}

/// Yields a few bytes at long intervals.
final class DrippingSource: BodySource {
    private var rest: ArraySlice<UInt8>
    private let dripBytes: Int
    private let interval: Duration
    private let loop: any EventLoop

    init(_ bytes: [UInt8], dripBytes: Int, every interval: Duration, on loop: any EventLoop) {
        self.rest = bytes[...]
        self.dripBytes = dripBytes
        self.interval = interval
        self.loop = loop
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        guard !self.rest.isEmpty else { return [] }
        do { try await self.loop.sleep(for: self.interval) } catch {
            throw BodyError.connection("cut")
        }
        let part = self.rest.prefix(min(limit, self.dripBytes))
        self.rest = self.rest.dropFirst(part.count)
        return Array(part)
    }
}

struct SlowSenderTests {
    private static func settings(budgetBytes: Int) -> ObjectAccessSettings {
        var settings = AccessWorld.small
        settings.chunkBytes = 8 << 20
        settings.intakeBudgetBytes = budgetBytes
        return settings
    }

    /// Starts slow uploads, and waits until all of them are in progress.
    private static func drip(
        _ count: Int, _ body: [UInt8], in world: AccessWorld, dripBytes: Int
    ) async throws -> [SpawnedTask] {
        let tasks = (0..<count).map { number in
            world.loop.spawn {
                let source = DrippingSource(
                    body, dripBytes: dripBytes, every: .seconds(1), on: world.loop)
                do { _ = try await world.put("slow\(number)", source) } catch {
                    Issue.record("upload \(number): \(error)")
                }
            }
        }
        try await world.loop.sleep(for: .seconds(3))
        return tasks
    }

    @Test(.ci) func `many slow uploads use little memory and don't delay a fast one`() throws {
        // 32 KiB for each of 300 slow clients, which leaves some for the fast one.
        let world = try AccessWorld(Self.settings(budgetBytes: 300 * (32 << 10)))
        world.run {
            let slow = try await Self.drip(300, someBytes(100_000), in: world, dripBytes: 1000)
            expectEqual(world.access.bodies.heldBytes, 300 * (16 << 10))
            let begun = world.loop.now
            let body = someBytes(6 << 20)
            _ = try await world.put("fast", body)
            #expect(world.loop.now - begun < .seconds(5))
            let isSame = try await world.get("fast") == body
            #expect(isSame)
            for task in slow { await task.finished() }
            expectEqual(world.access.bodies.heldBytes, 0)
        }
    }

    @Test func `an upload that can't get more memory sends its partial chunk`() throws {
        let world = try AccessWorld(Self.settings(budgetBytes: 1 << 20))
        world.run {
            // Each upload alone would fill half of the budget with one chunk.
            let body = someBytes(600_000)
            let slow = try await Self.drip(20, body, in: world, dripBytes: 30_000)
            for task in slow { await task.finished() }
            for number in 0..<20 {
                let isSame = try await world.get("slow\(number)") == body
                #expect(isSame)
            }
            #expect(world.access.counters.writes.chunksEndedEarly.value > 0)
            expectEqual(world.access.bodies.heldBytes, 0)
        }
    }

    @Test func `a tenant uploads at once while another's slow senders hold all memory`() throws {
        let world = try AccessWorld(Self.settings(budgetBytes: 256 << 10))
        world.run {
            let slow = try await Self.drip(16, someBytes(15_000), in: world, dripBytes: 500)
            expectEqual(world.access.bodies.heldBytes, 256 << 10)
            let begun = world.loop.now
            _ = try await TenantContext(.user("victim")).run {
                try await world.put("k", someBytes(20_000))
            }
            #expect(world.loop.now - begun < .seconds(1))
            for task in slow { await task.finished() }
        }
    }

    @Test func `a short body of unknown length needs no shared memory`() throws {
        let world = try AccessWorld()
        world.run {
            let memory = RequestMemory(MemoryPools(MemoryPools.Sizes()), on: world.loop)
            let bytes = try await memory.collect(BytesSource([1, 2]), maxBytes: 12 << 20)
            expectEqual(bytes, [1, 2])
            #expect(memory.isEmpty)
        }
    }

    @Test func `an upload that gets no memory in time fails and commits nothing`() throws {
        let world = try AccessWorld(Self.settings(budgetBytes: 64 << 10))
        world.run {
            let slow = try await Self.drip(4, someBytes(30_000), in: world, dripBytes: 500)
            await #expect(throws: OverloadError(.uploadMemory)) {
                _ = try await world.access.put(
                    try AccessWorld.key("k"), in: try AccessWorld.bucket,
                    BytesSource(someBytes(20_000)), PutOptions(), on: world.loop,
                    deadline: world.loop.now + .seconds(5))
            }
            expectEqual(world.access.counters.writes.uploadsRefusedForMemory.value, 1)
            #expect(world.cluster.commits.isEmpty)
            for task in slow { await task.finished() }
            _ = try await world.put("k", someBytes(20_000))
        }
    }
}
