import Catalog
import Primitives
import StoreNode
import Testing

struct CopyLapTests {
    private static func place(_ copyCount: UInt8, _ counter: UInt64) -> OwedPlace {
        let name = ChunkName(incarnation: 1, counter: counter)
        return OwedPlace(copyCount: copyCount, key: ChunkKey(slot: Slot(rawValue: 1), name: name))
    }

    @Test func `chunks with the fewest copies come first, in whatever group they are`() {
        // What each group still owes, in its own order: chunks without any copy stand last.
        var owed: [GroupID: [OwedPlace]] = [
            GroupID(1): [Self.place(1, 1), Self.place(2, 2), Self.place(.max, 3)],
            GroupID(2): [Self.place(1, 4), Self.place(1, 5), Self.place(2, 6)],
            GroupID(3): [],
        ]
        var lap = CopyLap(over: owed.keys.sorted(), until: Instant(nanoseconds: 1))
        var order: [UInt8] = []
        while let (group, _) = lap.next {
            let page = owed[group, default: []].first
            owed[group]?.removeFirst(page == nil ? 0 : 1)
            if let page { order.append(page.copyCount) }
            lap.passed(group, through: page)
        }
        // A group is at most a page ahead of the others.
        #expect(order == [1, 1, 2, 1, 2, .max])
    }
}
