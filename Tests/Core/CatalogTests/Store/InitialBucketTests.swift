import Catalog
import Primitives
import TestSupport
import Testing

@Suite struct InitialBucketTests {
    @Test func `repeating a group's first entry doesn't bring back a deleted bucket`() throws {
        let group = CatalogGroup()
        let entry = [
            CatalogCommand(AdoptSlots(slots: photosSlots, epoch: Epoch(1))),
            CatalogCommand(CreateInitialBucket(create(photos))),
        ]
        try group.open(client)
        try group.apply(entry)
        try expectEqual(group.send(DeleteBucket(photos)), .bucketDeleted)
        try group.apply(entry)
        try expectEqual(group.send(create(photos)), .bucketCreated)
    }
}
