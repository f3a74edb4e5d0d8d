import OrderedStorage
import Primitives

/// Updates slot ownership. A group's own rows are authoritative; group 0's table is only a hint.
struct Slots {
    let entry: OpenEntry

    /// Makes the group the owner of slots. New versions in them will exceed both `floor` and any
    /// version that the group created there earlier.
    func own(_ slots: SlotRange, in epoch: Epoch, above floor: UInt64) throws(StoreError) {
        let index = self.entry.index.rawValue
        let floorBase = floor >= index ? floor - index + 1 : 0
        var tally = try self.entry.view.ownedSlots()
        for number in slots.first.rawValue...slots.last.rawValue {
            let slot = Slot(rawValue: number)
            var base = floorBase
            if case .owned(_, let ownBase) = try self.entry.ownership(of: slot) {
                base = max(base, ownBase)
            } else {
                tally.insert(slot)
            }
            self.entry.setOwnership(of: slot, .owned(epoch, versionBase: base))
        }
        self.entry.put(Tables.ownedSlots.key, tally)
        try self.entry.chunks.requestScan()
        try IndexBuild.slotsGained(in: self.entry)
        self.entry.invalidate(.slots(slots))
    }
}
