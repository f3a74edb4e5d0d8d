import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct SlotTests {
    @Test func `a group that never owned a slot refuses its commands and queries`() throws {
        let group = CatalogGroup()
        try group.open(client)
        try expectEqual(group.send(create(photos)), .refused(.slotNotOwned(Epoch(0))))
        try expectEqual(group.view.answer(AnyQuery(BucketQuery(photos))), .slotNotOwned(Epoch(0)))
    }

    @Test func `adopting slots is idempotent within an epoch`() throws {
        let group = CatalogGroup()
        let adopt = AdoptSlots(slots: photosSlots, epoch: Epoch(1))
        try expectEqual(group.apply(operation: adopt), .slotsAdopted(Epoch(1)))
        try expectEqual(group.apply([CatalogCommand(adopt)]).batch.changes.count, 1)
        try expectEqual(group.view.ownership(of: photos.slot), .owned(Epoch(1), versionBase: 0))
        try expectEqual(group.view.ownedSlots(), SlotTally(photosSlots))
    }

    @Test func `slots can't be adopted, retained or released in a stale epoch`() throws {
        let group = CatalogGroup()
        try group.apply(operation: AdoptSlots(slots: photosSlots, epoch: Epoch(1)))
        try group.apply(operation: RetainSlots(slots: photosSlots, epoch: Epoch(3)))
        try expectEqual(
            group.apply(operation: AdoptSlots(slots: photosSlots, epoch: Epoch(2))),
            .staleEpoch(Epoch(3)))
        try expectEqual(
            group.apply(operation: ReleaseSlots(slots: photosSlots, epoch: Epoch(2))),
            .staleEpoch(Epoch(3)))
        try expectEqual(
            group.apply(operation: RetainSlots(slots: photosSlots, epoch: Epoch(2))),
            .staleEpoch(Epoch(3)))
        try expectEqual(
            group.apply(operation: ReleaseSlots(slots: photosSlots, epoch: Epoch(3))),
            .staleEpoch(Epoch(3)))
    }

    @Test func `released slots can't be adopted again in the same epoch`() throws {
        let group = CatalogGroup()
        try group.apply(operation: AdoptSlots(slots: photosSlots, epoch: Epoch(1)))
        let release = ReleaseSlots(slots: photosSlots, epoch: Epoch(2))
        try expectEqual(
            group.apply(operation: release),
            .slotsReleased(Epoch(2), versionFloor: group.index.rawValue))
        try expectEqual(
            group.apply(operation: AdoptSlots(slots: photosSlots, epoch: Epoch(2))),
            .staleEpoch(Epoch(2)))
        // A repeated release returns the same floor.
        try expectEqual(group.apply(operation: release), .slotsReleased(Epoch(2), versionFloor: 2))
    }

    @Test func `versions keep increasing when a slot moves to a group with a shorter log`() throws {
        let old = try CatalogGroup.withBucket()
        for _ in 0..<20 { try old.send(put("a")) }
        let last = unwrap(try old.view.head(key("a"), in: photos)).version
        guard
            case .slotsReleased(_, let floor) = try old.apply(
                operation: ReleaseSlots(slots: photosSlots, epoch: Epoch(2))
            )?.read(as: ReleaseSlots.Outcome.self)
        else {
            Issue.record("the slots were not released")
            return
        }
        let new = CatalogGroup(GroupID(2))
        try new.apply(operation: ClearImport(slots: photosSlots, epoch: Epoch(2)))
        try new.apply(
            operation: AdoptSlots(slots: photosSlots, epoch: Epoch(2), versionFloor: floor))
        try new.open(client)
        try new.send(create(photos))
        let bucketVersion = try new.version(of: photos)
        #expect(bucketVersion > last)
        try new.send(put("a", sealedFor: bucketVersion))
        #expect(unwrap(try new.view.head(key("a"), in: photos)).version > last)
    }

    @Test func `a change of ownership invalidates cached answers for the slots`() throws {
        let group = CatalogGroup()
        let adopted = try group.apply([
            CatalogCommand(AdoptSlots(slots: photosSlots, epoch: Epoch(1)))
        ])
        expectEqual(adopted.invalidations, [.slots(photosSlots)])
        let release = CatalogCommand(ReleaseSlots(slots: photosSlots, epoch: Epoch(2)))
        try expectEqual(group.apply([release]).invalidations, [.slots(photosSlots)])
    }

    @Test func `slots that were never owned cannot be released`() throws {
        let group = CatalogGroup()
        try expectEqual(
            group.apply(operation: ReleaseSlots(slots: photosSlots, epoch: Epoch(1))),
            .refused(.slotNotOwned(Epoch(0))))
    }

    @Test func `a new table assigns every slot to exactly one group`() {
        let groups = (0...4).map { GroupDescriptor(id: GroupID($0), voters: []) }
        let table = GroupTable(version: 1, dividingSlotsAmong: groups)
        var counts: [GroupID: Int] = [:]
        for slot in 0..<Slot.count {
            let owner = table.group(owning: Slot(rawValue: UInt16(slot)))
            counts[unwrap(owner), default: 0] += 1
        }
        expectEqual(
            counts,
            [1: 16_384, 2: 16_384, 3: 16_384, 4: 16_384].reduce(into: [:]) {
                $0[GroupID($1.key)] = $1.value
            })
    }

    @Test func `a slot outside all ranges has no group`() {
        let table = GroupTable(
            version: 1, groups: [],
            slots: [
                SlotAssignment(
                    slots: SlotRange(first: Slot(rawValue: 10), last: Slot(rawValue: 20)),
                    group: GroupID(1))
            ])
        expectNil(table.group(owning: Slot(rawValue: 9)))
        expectEqual(table.group(owning: Slot(rawValue: 20)), GroupID(1))
        expectNil(table.group(owning: Slot(rawValue: 21)))
    }
}
