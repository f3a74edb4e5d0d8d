import ChunkProtocol
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

struct UploadPipelineTests {
    private static let chunk = AccessWorld.chunkBytes

    @Test func `a chunk of 8 MiB takes eleven reads`() throws {
        let world = try AccessWorld(ObjectAccessSettings())
        world.run {
            let source = PoisoningSource(someBytes(8 << 20))
            _ = try await world.put("k", source, DeclaredBody(sizeBytes: 8 << 20))
            expectEqual(source.addresses.count, 11)
        }
    }

    @Test func `frames are hashed and encrypted where they were received`() async throws {
        let frame = FrameCodec.frameBytes
        let source = PoisoningSource(someBytes(3 * frame))
        var draft = ChunkDraft()
        for _ in 0..<3 {
            draft.grow(by: frame)
            _ = try await draft.read(from: source)
        }
        let key = try #require(SymmetricKey(bytes: [UInt8](repeating: 7, count: 32)))
        var addresses: [Int] = []
        _ = draft.seal(ChunkName(high: 1, low: 1), bucketKey: key, isCompressing: false) {
            addresses.append(Int(bitPattern: $0.baseAddress))
        }
        expectEqual(addresses, source.addresses)
    }

    @Test(arguments: [1, 1_001, 16_384, 16_385, 65_536, 65_537, 150_000, 150_001])
    func `the unfilled part of a buffer is neither hashed nor stored`(size: Int) throws {
        let world = try AccessWorld()
        world.run {
            let body = someBytes(size)
            var digest = SHA256Digest()
            digest.update(body)
            let declared = DeclaredBody(sha256: digest.finish())
            _ = try await world.put("k", PoisoningSource(body), declared)
            try await expectEqual(world.get("k"), body)
        }
    }

    @Test(arguments: [(3, true), (2, false)])
    func `a chunk is read while the previous one is sealed, unless memory is scarce`(
        budgetChunks: Int, overlaps: Bool
    ) throws {
        var settings = AccessWorld.small
        settings.intakeBudgetBytes = budgetChunks * Self.chunk
        let world = try AccessWorld(settings)
        world.node.durations.lanes[.compute] = .seconds(2)
        world.run {
            let (body, sealed) = (someBytes(3 * Self.chunk), world.loop.now + .seconds(2))
            let source = InterruptedSource(body, at: 2 * Self.chunk) {
                expectEqual(world.loop.now < sealed, overlaps)
            }
            _ = try await world.put("k", source)
        }
    }

    @Test(arguments: [9_000, 65_536, 65_537])
    func `only a chunk of several frames waits for a compute thread`(size: Int) throws {
        let world = try AccessWorld()
        world.node.durations.lanes[.compute] = .seconds(2)
        world.run {
            let began = world.loop.now
            _ = try await world.put("k", someBytes(size))
            expectEqual(world.loop.now - began >= .seconds(2), size > FrameCodec.frameBytes)
        }
    }

    @Test func `a chunk is stored and released while the next one stalls`() throws {
        let world = try AccessWorld()
        world.run {
            let source = InterruptedSource(someBytes(2 * Self.chunk), at: Self.chunk + 1) {
                try await world.loop.sleep(for: .seconds(2))
                expectEqual(world.access.bodies.heldBytes, 16 << 10)
            }
            _ = try await world.put("k", source)
        }
    }

    @Test func `an upload leaves behind a local store that never answers`() throws {
        let world = try AccessWorld()
        let puts = Atomic(0)
        world.access.useLocalStore(
            { requests in requests.map { _ in LocalReadResult(.missing) } },
            put: { _, _ in
                puts.add(1, ordering: .relaxed)
                return OneShot()
            })
        world.run {
            let began = world.loop.now
            for number in 0..<8 { _ = try await world.put("k\(number)", someBytes(9_000)) }
            let count = puts.load(ordering: .relaxed)
            #expect(count > 0 && world.loop.now - began < .seconds(28))
        }
    }

    @Test func `a cancelled upload holds a chunk's memory until it is sealed`() throws {
        let world = try AccessWorld()
        world.node.durations.lanes[.compute] = .seconds(3)
        world.run {
            let upload = world.loop.spawn {
                do {
                    _ = try await world.put("k", someBytes(3 * Self.chunk))
                    Issue.record("the upload succeeded")
                } catch {}
            }
            try await world.loop.sleep(for: .seconds(1))
            upload.cancel()
            try await world.loop.sleep(for: .seconds(1))
            expectEqual(world.access.bodies.heldBytes, Self.chunk)
            await upload.finished()
            expectEqual(world.access.bodies.heldBytes, 0)
        }
    }
}

/// Fills as much of a buffer as it can, and leaves foreign bytes in the rest.
private final class PoisoningSource: BodySource {
    private let source: BytesSource
    /// The buffer of each read, before a write could copy it.
    private(set) var addresses: [Int] = []

    init(_ bytes: [UInt8]) { self.source = BytesSource(bytes) }

    func next(upTo limit: Int) async throws -> [UInt8] { try await self.source.next(upTo: limit) }

    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        self.addresses.append(bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) })
        let next = try await self.next(upTo: part.count)
        let poison = [UInt8](repeating: 0xa5, count: part.count - next.count)
        bytes.replaceSubrange(part, with: next + poison)
        return next.count
    }
}
