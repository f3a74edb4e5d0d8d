import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import TestSupport
import Testing

/// The caching of CORS rules.
struct CrossOriginTests {
    private static let rules = [CrossOriginRule(origins: ["*"], methods: ["GET"])]

    private static func bucketQueries(_ world: AccessWorld) -> Int {
        world.cluster.queries.count {
            $0.query is BucketQuery
        }
    }

    @Test func `local changes apply immediately and remote ones within a second`() throws {
        let world = try AccessWorld()
        world.run {
            let bucket = try AccessWorld.bucket
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), [])
            try await BucketHandle(bucket, of: world.access, deadline: world.loop.now + .seconds(5))
                .configure(.crossOrigin(Self.rules))
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), Self.rules)

            let asked = Self.bucketQueries(world)
            let none = ConfigureBucket(bucket, .crossOrigin([]))
            try expectEqual(
                world.cluster.group.send(AnyCommand(none)),
                CommandResult(ConfigureBucket.Outcome.bucketConfigured))
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), Self.rules)
            expectEqual(Self.bucketQueries(world), asked, "recent rules come from the cache")
            try await world.loop.sleep(for: .seconds(1))
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), [])
        }
    }

    @Test func `during a metadata outage, stale rules are served without a long wait`()
        throws
    {
        let world = try AccessWorld()
        world.run {
            let bucket = try AccessWorld.bucket
            try await BucketHandle(bucket, of: world.access, deadline: world.loop.now + .seconds(5))
                .configure(.crossOrigin(Self.rules))
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), Self.rules)
            world.cluster.isMetadataSilent = true
            try await world.loop.sleep(for: .seconds(60))
            let began = world.loop.now
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), Self.rules)
            await expectEqual(world.access.buckets.crossOriginRules(of: FakeCluster.buckets[1]), [])
            #expect(world.loop.now - began < .seconds(2))
        }
    }

    @Test func `a missing bucket costs one query per second`()
        throws
    {
        let world = try AccessWorld()
        world.run {
            let gone = FakeCluster.buckets[1]
            try world.cluster.group.send(AnyCommand(DeleteBucket(gone)))
            for _ in 0..<50 {
                await expectEqual(world.access.buckets.crossOriginRules(of: gone), [])
            }
            expectEqual(Self.bucketQueries(world), 1)
        }
    }

    @Test func `another owner's buckets don't evict a bucket's rules`() throws {
        let world = try AccessWorld()
        world.run {
            let bucket = try AccessWorld.bucket
            try world.cluster.group.send(
                AnyCommand(ConfigureBucket(bucket, .crossOrigin(Self.rules))))
            _ = await world.access.buckets.crossOriginRules(of: bucket)
            let stranger = try #require(OwnerID("stranger"))
            for name in (0..<600).compactMap({ BucketName("flood-\($0)") }) {
                let slots = SlotRange(first: name.slot, last: name.slot)
                try world.cluster.group.apply([
                    CatalogCommand(AdoptSlots(slots: slots, epoch: Epoch(1)))
                ])
                try world.cluster.group.send(
                    AnyCommand(CreateBucket(name: name, owner: stranger, wrappedKey: [])))
                _ = await world.access.buckets.crossOriginRules(of: name)
            }
            world.cluster.isMetadataSilent = true
            await expectEqual(world.access.buckets.crossOriginRules(of: bucket), Self.rules)
        }
    }
}
