import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

/// Bodies with more chunks than one command can reference.
@Suite struct LongBodyTests {
    static let chunkBytes = 20_000
    static let rowBytes = Self.chunkBytes * CatalogLimits.chunksPerRow

    static func world(_ change: (inout ObjectAccessSettings) -> Void = { _ in }) throws
        -> AccessWorld
    {
        var settings = AccessWorld.small
        settings.chunkBytes = Self.chunkBytes
        change(&settings)
        return try AccessWorld(settings)
    }

    @Test(
        .ci,
        arguments: [
            Self.rowBytes, Self.rowBytes + 1, Self.rowBytes + Self.chunkBytes, 2 * Self.rowBytes,
            3 * Self.rowBytes - 1,
        ])
    func `a body with any number of chunks round-trips, in full and in ranges`(
        length: Int
    ) throws {
        let world = try Self.world()
        world.run {
            let body = someBytes(length)
            let stored = try await world.put("long", body, DeclaredBody(wantsSHA256: true))
            expectEqual(stored.sha256, SHA256.hash(body))
            expectEqual(stored.sizeBytes, UInt64(length))
            #expect(world.cluster.commits.count == (length <= Self.rowBytes ? 1 : 0))
            try await expectEqual(world.get("long"), body)
            let end = UInt64(length)
            let edge = UInt64(Self.rowBytes)
            let ranges = [
                0..<1, edge - 1..<min(edge + 1, end), end - 1..<end, edge / 2..<end - edge / 4,
            ]
            for range in ranges {
                let part = try await world.get("long", range)
                expectEqual(part, Array(body[Int(range.lowerBound)..<Int(range.upperBound)]))
            }
            #expect(world.cluster.holdersAtCommit.joined().allSatisfy { $0 == 3 })
        }
    }

    @Test func `no call grows with the body`() throws {
        var longest: [Int] = []
        for rows in [2, 6] {
            let world = try Self.world()
            world.run {
                _ = try await world.put("long", someBytes(rows * Self.rowBytes + 5))
                expectEqual(world.access.counters.writes.rowsWritten.value, UInt64(rows + 1))
            }
            longest.append(world.cluster.longestHeadBytes)
        }
        expectEqual(longest[0], longest[1])
        #expect(longest[0] < 8 << 10)
    }

    @Test func `a body that fails after its first row is aborted and never visible`() throws {
        let world = try Self.world()
        world.run {
            let source = FaultySource(someBytes(Self.rowBytes * 2), error: .truncated)
            await #expect(throws: BodyError.truncated) {
                _ = try await world.put("long", source)
            }
            await #expect(throws: AccessError.noSuchKey) { _ = try await world.get("long") }
            try await world.loop.sleep(for: .seconds(1))
            try world.cluster.group.sweep()
            expectEqual(world.access.counters.writes.longBodiesAbandoned.value, 1)
            guard world.cluster.operations.last?.command is AbortUpload else {
                Issue.record("the upload was not aborted")
                return
            }
            for operation in world.cluster.operations {
                guard let put = operation.command as? PutPart,
                    case .content(let content) = put.source,
                    case .chunks(let chunks) = content.manifest
                else { continue }
                for chunk in chunks {
                    try expectEqual(world.cluster.group.references(to: chunk.name), 0)
                }
            }
        }
    }

    @Test func `a failed precondition aborts the implicit upload`() throws {
        let world = try Self.world()
        world.run {
            _ = try await world.put("long", someBytes(10))
            var options = PutOptions()
            options.precondition = .absent
            await #expect(throws: AccessError.preconditionFailed) {
                _ = try await world.access.put(
                    try AccessWorld.key("long"), in: try AccessWorld.bucket,
                    BytesSource(someBytes(Self.rowBytes * 2)), options, on: world.loop,
                    deadline: world.loop.now + .seconds(20))
            }
            try await expectEqual(world.get("long"), someBytes(10))
            try await world.loop.sleep(for: .seconds(1))
            expectEqual(world.access.counters.writes.longBodiesAbandoned.value, 1)
        }
    }

    @Test func `a full metadata disk at completion aborts the implicit upload`()
        throws
    {
        let world = try Self.world()
        world.cluster.isFullOnCompletion = true
        world.run {
            do {
                _ = try await world.put("long", someBytes(Self.rowBytes * 2))
                Issue.record("the put was acknowledged")
            } catch {
                guard case .diskFull? = error as? AccessError else { throw error }
            }
            try await world.loop.sleep(for: .seconds(1))
            expectEqual(world.access.counters.writes.longBodiesAbandoned.value, 1)
            let isAborted = world.cluster.operations.contains { operation in
                operation.command is AbortUpload
            }
            #expect(isAborted)
        }
    }

    @Test func `a reader of a deleted and swept object fails instead of ending early`() throws {
        let world = try Self.world { $0.cacheBytes = 1 }
        world.run {
            let body = someBytes(Self.rowBytes * 3)
            _ = try await world.put("long", body)
            let reader = try await world.access.read(
                try AccessWorld.key("long"), in: try AccessWorld.bucket, on: world.loop,
                deadline: world.loop.now + .seconds(20))
            var read: [UInt8] = Array(try #require(try await reader.next()))
            try await world.access.delete(
                try AccessWorld.key("long"), in: try AccessWorld.bucket,
                deadline: world.loop.now + .seconds(20))
            try world.cluster.group.sweep()
            var failure: AccessError?
            do {
                while let part = try await reader.next() { read += part }
            } catch { failure = error as? AccessError }
            guard case .unreadable = failure else {
                Issue.record("the reader ended with \(String(describing: failure))")
                return
            }
            #expect(body.starts(with: read))
            #expect(read.count < body.count)
        }
    }

    @Test func `a slow body is committed before its row is full`() throws {
        let world = try Self.world { $0.rowTimeout = .seconds(10) }
        world.run {
            let body = someBytes(Self.chunkBytes * 8)
            let source = SlowSource(body, pause: .seconds(3), loop: world.loop)
            _ = try await world.put("slow", source)
            #expect(world.access.counters.writes.rowsWritten.value > 1)
            try await expectEqual(world.get("slow"), body)
        }
    }

    @Test func `a body that exceeds the upload lifetime fails`() throws {
        let world = try Self.world {
            $0.rowTimeout = .seconds(3_600)
            $0.uploadLifetime = .seconds(10)
        }
        world.run {
            let source = SlowSource(
                someBytes(Self.chunkBytes * 8), pause: .seconds(3), loop: world.loop)
            await #expect(throws: AccessError.unavailable("the upload took too long to commit")) {
                _ = try await world.put("slow", source)
            }
        }
    }

    @Test func `a commit records when its oldest chunk was sealed`() throws {
        let world = try Self.world()
        world.run {
            let began = world.node.environment.wallClock
            let source = SlowSource(
                someBytes(Self.chunkBytes * 3), pause: .seconds(30), loop: world.loop)
            _ = try await world.put("slow", source)
            let sealed = try #require(world.cluster.commits.first?.content.oldestSealed)
            #expect(sealed - began >= .seconds(30))
            // At the latest when the first byte of the next chunk arrives.
            #expect(sealed - began < .seconds(70))
        }
    }

    @Test(arguments: [2_000, Self.rowBytes * 2])
    func `a commit fails if its edge was suspended for days`(
        length: Int
    ) throws {
        let world = try Self.world()
        world.run {
            // Advance all other clocks, as if the edge had been suspended.
            let slept = CatalogLimits.newChunkLifetime
            world.cluster.group.pass(
                world.node.environment.wallClock + slept - world.cluster.group.time)
            await #expect(throws: AccessError.unavailable("the upload took too long to commit")) {
                _ = try await world.put("late", someBytes(length))
            }
            await #expect(throws: AccessError.noSuchKey) { _ = try await world.get("late") }
            _ = try await world.put("inline", someBytes(10))
            try await expectEqual(world.get("inline"), someBytes(10))
        }
    }
}

/// Yields one chunk at a time, pausing before each.
private final class SlowSource: BodySource {
    private let source: BytesSource
    private let pause: Duration
    private let loop: any EventLoop

    init(_ bytes: [UInt8], pause: Duration, loop: any EventLoop) {
        self.source = BytesSource(bytes)
        self.pause = pause
        self.loop = loop
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        do { try await self.loop.sleep(for: self.pause) } catch {
            throw BodyError.connection("cancelled")
        }
        return try await self.source.next(upTo: min(limit, LongBodyTests.chunkBytes))
    }
}
