import Catalog
import CatalogNames
import OrderedStorage
import Primitives
import Testing

@Suite struct BucketUsageTests {
    private static func correction(of bucket: Bucket, in view: CatalogView) throws -> Int64 {
        var count = try BucketCount(of: bucket.name, ownedBy: bucket.owner, in: view)
        while !count.isDone { count = try count.advanced() }
        return count.correctionBytes
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a bucket without a usage row is counted exactly, while it is written`(
        seed: UInt64
    ) throws {
        var groups = try SlotMoveGroups(seed: seed)
        let group = groups.source
        func work() throws { _ = try groups.work(100, at: group, watching: SlotMoveGroups.slots) }
        func buckets() throws -> [Bucket] {
            try SlotMoveGroups.names.compactMap { try group.view.bucket($0) }
        }
        try work()
        try work()
        for bucket in try buckets() {
            #expect(try Self.correction(of: bucket, in: group.view) == 0)
        }

        // Simulate the state left by an earlier release.
        var batch = WriteBatch()
        batch.delete(
            CatalogFamilies.rows, in: KeyRange(prefix: [CatalogKeys.Kind.bucketUsage.rawValue]))
        try group.store.write(batch, .unlogged)
        try work()
        let commands = try buckets().map {
            SetBucketLimit(
                nil, of: $0.name, ownedBy: $0.owner,
                correctionBytes: try Self.correction(of: $0, in: group.view))
        }
        #expect(commands.contains { $0.correctionBytes != 0 })
        try work()
        for command in commands + commands { try group.apply(operation: AnyCommand(command)) }
        for bucket in try buckets() {
            #expect(try Self.correction(of: bucket, in: group.view) == 0)
        }
    }
}
