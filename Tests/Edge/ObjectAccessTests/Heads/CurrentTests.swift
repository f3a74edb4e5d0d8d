import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Telemetry
import TestSupport
import Testing

/// When an edge serves current versions from its cache, and when it queries the group.
struct CurrentTests {
    private static func objectQueries(_ world: AccessWorld) -> Int {
        world.cluster.queries.count {
            $0.query is ObjectQuery
        }
    }

    @Test func `a small object is read once and then served from the cache`() throws {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("a", someBytes(500))
            for _ in 0..<5 { try await expectEqual(world.get("a"), someBytes(500)) }
            expectEqual(Self.objectQueries(world), 1)
            expectEqual(world.access.counters.heads.hits.value, 4)
            expectEqual(world.client.counters.readIndexes.value, 4, "each hit needs a read index")
        }
    }

    @Test func `the next read sees another client's write`() throws {
        let world = try AccessWorld()
        world.run {
            let key = try AccessWorld.key("a")
            let bucket = try AccessWorld.bucket
            _ = try await world.put("a", someBytes(500))
            try await expectEqual(world.get("a"), someBytes(500))
            try world.cluster.group.send(AnyCommand(DeleteObject(bucket: bucket, key: key)))
            await #expect(throws: AccessError.noSuchKey) { try await world.get("a") }
            _ = try await world.put("a", someBytes(600))
            try await expectEqual(world.get("a"), someBytes(600))
        }
    }

    @Test func `a missing key is cached until it is written`() throws {
        let world = try AccessWorld()
        world.run {
            for _ in 0..<4 {
                await #expect(throws: AccessError.noSuchKey) { try await world.get("a") }
            }
            expectEqual(Self.objectQueries(world), 1)
            expectEqual(world.access.counters.heads.absenceHits.value, 3)
            _ = try await world.put("a", someBytes(500))
            try await expectEqual(world.get("a"), someBytes(500))
        }
    }

    @Test func `deleting a bucket invalidates its cached missing keys`() throws {
        let world = try AccessWorld()
        world.run {
            let bucket = try AccessWorld.bucket
            await #expect(throws: AccessError.noSuchKey) { try await world.get("a") }
            try world.cluster.group.send(AnyCommand(DeleteBucket(bucket)))
            await #expect(throws: AccessError.noSuchBucket(bucket)) { try await world.get("a") }
        }
    }

    @Test func `concurrent readers share a read index request`() throws {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("a", someBytes(500))
            try await expectEqual(world.get("a"), someBytes(500))
            let before = world.client.counters.readIndexes.value
            await withTaskGroup(of: Void.self) { group in
                for _ in 0..<50 {
                    group.addTask(executorPreference: world.loop) {
                        do { _ = try await world.get("a") } catch { Issue.record("\(error)") }
                    }
                }
            }
            #expect(world.client.counters.readIndexes.value - before <= 2)
        }
    }

    @Test func `bounded reads need no request for a few seconds`() throws {
        let world = try AccessWorld()
        world.run {
            let key = try AccessWorld.key("a")
            let bucket = try AccessWorld.bucket
            _ = try await world.put("a", someBytes(500))
            for _ in 0..<2 { _ = try await world.get("a") }
            let deadline = world.loop.now + .seconds(20)
            let before = world.client.counters.readIndexes.value
            for _ in 0..<20 {
                _ = try await world.access.head(key, in: bucket, age: .bounded, deadline: deadline)
            }
            expectEqual(world.client.counters.readIndexes.value, before)
            // The cache is revalidated in the background while in use, and on demand after a pause.
            try await world.loop.sleep(for: .milliseconds(1_500))
            _ = try await world.access.head(key, in: bucket, age: .bounded, deadline: deadline)
            try await world.loop.sleep(for: .milliseconds(100))
            expectEqual(world.client.counters.readIndexes.value, before + 1)
            try await world.loop.sleep(for: .seconds(6))
            _ = try await world.access.head(key, in: bucket, age: .bounded, deadline: deadline)
            expectEqual(world.client.counters.readIndexes.value, before + 2)
        }
    }

    @Test func `an invalidation reaches bounded reads`() throws {
        let world = try AccessWorld()
        world.run {
            let key = try AccessWorld.key("a")
            let bucket = try AccessWorld.bucket
            _ = try await world.put("a", someBytes(500))
            for _ in 0..<2 { _ = try await world.get("a") }
            try world.cluster.group.send(AnyCommand(DeleteObject(bucket: bucket, key: key)))
            try await world.loop.sleep(for: .milliseconds(20))
            let deadline = world.loop.now + .seconds(20)
            await #expect(throws: AccessError.noSuchKey) {
                try await world.access.head(key, in: bucket, age: .bounded, deadline: deadline)
            }
        }
    }

    /// Without an outage, only the read index shows it. After one, the log may be as long again.
    @Test(arguments: [false, true])
    func `an edge that outlives a restore of its group drops what it has cached`(hasOutage: Bool)
        throws
    {
        let world = try AccessWorld()
        world.run {
            _ = try await world.put("a", someBytes(500))
            for _ in 0..<2 { try await expectEqual(world.get("a"), someBytes(500)) }
            world.cluster.isMetadataSilent = hasOutage
            try await world.loop.sleep(for: .seconds(2))
            world.cluster.group = try FakeGroup(
                buckets: FakeCluster.buckets, owner: try #require(OwnerID("owner")))
            for _ in 0..<10 where hasOutage { try world.cluster.group.apply([]) }
            world.cluster.isMetadataSilent = false
            await #expect(throws: AccessError.noSuchKey) { try await world.get("a") }
            _ = try await world.put("a", someBytes(600))
            for _ in 0..<3 { try await expectEqual(world.get("a"), someBytes(600)) }
            expectEqual(Self.objectQueries(world), 3)
        }
    }
}
