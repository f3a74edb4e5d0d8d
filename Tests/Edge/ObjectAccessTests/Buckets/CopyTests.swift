import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

@Suite struct CopyTests {
    private struct Unwanted: Error, Equatable {}

    private static func name(_ key: String, in place: Int = 0) throws -> ObjectName {
        ObjectName(bucket: FakeCluster.buckets[place], key: try AccessWorld.key(key))
    }

    private static func copy(
        _ source: ObjectName, to target: ObjectName, _ options: CopyOptions = CopyOptions(),
        in world: AccessWorld, check: (ObjectHead) -> Unwanted? = { _ in nil }
    ) async throws -> StoredObject {
        try await world.access.copy(
            CopySource(source), to: target, options, on: world.loop,
            deadline: world.loop.now + .seconds(20)
        ) { if let refusal = check($0) { throw refusal } }
    }

    private static func bytes(of name: ObjectName, in world: AccessWorld) async throws -> [UInt8] {
        let reader = try await world.access.read(
            name.key, in: name.bucket, on: world.loop, deadline: world.loop.now + .seconds(20))
        var bytes: [UInt8] = []
        while let part = try await reader.next() { bytes += part }
        return bytes
    }

    @Test(arguments: [10, 100_000, 2 * LongBodyTests.rowBytes])
    func `a copy within a bucket moves no data and outlives its source`(length: Int) throws {
        let world = try LongBodyTests.world()
        world.run {
            let body = someBytes(length)
            let stored = try await world.put("a", body)
            let copies = world.cluster.copies.mapValues(\.count)
            let (source, target) = (try Self.name("a"), try Self.name("b"))
            let copied = try await Self.copy(source, to: target, in: world)
            expectEqual(copied.etag, stored.etag)
            #expect(copied.version > stored.version)
            expectEqual(world.cluster.copies.mapValues(\.count), copies)
            try await world.access.delete(
                source.key, in: source.bucket, deadline: world.loop.now + .seconds(20))
            try world.cluster.group.sweep()
            try await expectEqual(Self.bytes(of: target, in: world), body)
            expectEqual(world.access.counters.writes.objectsCopied.value, 1)
        }
    }

    @Test func `a copy between buckets is stored again under the target's key`() throws {
        let world = try LongBodyTests.world()
        world.run {
            let body = someBytes(LongBodyTests.rowBytes + 7)
            let stored = try await world.put("a", body)
            let target = try Self.name("b", in: 1)
            let copied = try await Self.copy(try Self.name("a"), to: target, in: world)
            expectEqual(copied.etag, stored.etag)
            try await expectEqual(Self.bytes(of: target, in: world), body)
            expectEqual(world.access.counters.writes.objectsCopied.value, 0)
        }
    }

    @Test func `a copy is retried if its source changes after the check`() throws {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("a", someBytes(10, seed: 1))
            let looks = Counting()
            let (source, target) = (try Self.name("a"), try Self.name("b"))
            let other = try Self.name("c")
            _ = try await world.put("c", someBytes(10, seed: 2))
            let version = try await world.access.head(
                other.key, in: other.bucket, deadline: world.loop.now + .seconds(20)
            ).version
            _ = try await Self.copy(source, to: target, in: world) { _ in
                guard looks.next() == 1 else { return nil }
                // Another client overwrites the source with `c`.
                let copy = CopyObject(
                    bucket: source.bucket, source: other.key, version: version, key: source.key)
                do { try world.cluster.group.send(AnyCommand(copy)) } catch { return Unwanted() }
                return nil
            }
            expectEqual(looks.count, 2)
            try await expectEqual(Self.bytes(of: target, in: world), someBytes(10, seed: 2))
        }
    }

    @Test(arguments: [0, 1])
    func `a copy honors its precondition, new attributes and source check`(place: Int) throws {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("a", someBytes(200_000))
            let (source, target) = (try Self.name("a"), try Self.name("b", in: place))
            await #expect(throws: Unwanted.self) {
                _ = try await Self.copy(source, to: target, in: world) { _ in Unwanted() }
            }
            var options = CopyOptions()
            options.precondition = .present
            await #expect(throws: AccessError.noSuchKey) {
                _ = try await Self.copy(source, to: target, options, in: world)
            }
            options.precondition = .absent
            options.attributes = ObjectAttributes(contentType: "text/plain")
            _ = try await Self.copy(source, to: target, options, in: world)
            let head = try await world.access.head(
                target.key, in: target.bucket, deadline: world.loop.now + .seconds(20))
            expectEqual(head.attributes.contentType, "text/plain")
            await #expect(throws: AccessError.preconditionFailed) {
                _ = try await Self.copy(source, to: target, options, in: world)
            }
            await #expect(throws: AccessError.noSuchKey) {
                _ = try await Self.copy(
                    try Self.name("missing"), to: target, CopyOptions(), in: world)
            }
        }
    }
}
