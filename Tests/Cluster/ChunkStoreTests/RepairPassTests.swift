import Catalog
import Primitives
import StoreNode
import Testing

struct RepairPassTests {
    private static func place(_ copyCount: UInt8, _ counter: UInt64) -> PendingCopyCursor {
        let name = ChunkName(high: 1, low: counter)
        return PendingCopyCursor(
            copyCount: copyCount, key: ChunkKey(slot: Slot(rawValue: 1), name: name))
    }

    @Test func `chunks with the fewest copies come first across all groups`() {
        // Each group's pending copies in order. Chunks without any copy come last.
        var owed: [GroupID: [PendingCopyCursor]] = [
            GroupID(1): [Self.place(1, 1), Self.place(2, 2), Self.place(.max, 3)],
            GroupID(2): [Self.place(1, 4), Self.place(1, 5), Self.place(2, 6)],
            GroupID(3): [],
        ]
        var pass = RepairPass(over: owed.keys.sorted(), until: Instant(nanoseconds: 1))
        var order: [UInt8] = []
        while let (group, _) = pass.next {
            let page = owed[group, default: []].first
            owed[group]?.removeFirst(page == nil ? 0 : 1)
            if let page { order.append(page.copyCount) }
            pass.passed(group, through: page)
        }
        // A group is at most a page ahead of the others.
        #expect(order == [1, 1, 2, 1, 2, .max])
    }
}
