import MetaNode
import Testing

struct ReaderSnapshotsTests {
    @Test(arguments: [(0, 3_600), (100_000, 103_600)])
    func `a snapshot ends after an hour and a second for each item`(items: Int, seconds: Int) {
        let lifetime = ReaderSnapshots.lifetime(itemCount: items, olderCount: 0, hasSpace: true)
        #expect(lifetime == .seconds(seconds))
    }
}
