import Catalog
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct BucketUsageTests {
    /// Adds up all versions and open uploads.
    private static func sizeBytes(of bucket: BucketName, in view: CatalogView) throws -> UInt64 {
        let versions = try view.versions(ListVersions(bucket: bucket))
        let uploads = try view.uploads(ListUploads(bucket: bucket))
        try #require(!versions.hasMore && !uploads.hasMore)
        var sizeBytes: UInt64 = 0
        for case .object(let object) in versions.entries.map(\.content) { sizeBytes += object.size }
        for upload in uploads.entries {
            sizeBytes += try view.heldBytes(of: UploadName(bucket: bucket, id: upload.id))
        }
        return sizeBytes
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a bucket's usage is the size of its versions and uploads`(seed: UInt64) throws {
        var groups = try SlotMoveGroups(seed: seed)
        let group = groups.source
        for _ in 0..<4 {
            _ = try groups.work(100, at: group, watching: SlotMoveGroups.slots)
            for name in SlotMoveGroups.names {
                guard let bucket = try group.view.bucket(name) else { continue }
                let usage = try group.view.usage(of: name, ownedBy: bucket.owner)
                try expectEqual(Self.sizeBytes(of: name, in: group.view), usage.sizeBytes)
            }
        }
    }
}
