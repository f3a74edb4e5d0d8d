import OrderedStorage
import Primitives
import Wire

/// Gives up ownership of slots, so that another group can adopt them in `epoch`. The group must own
/// them in the preceding epoch.
@Wire public struct ReleaseSlots: Command {
    public static let rules = CommandRules(
        tag: 161, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let slots: SlotRange
    public let epoch: Epoch

    @Wire public enum Outcome: CommandOutcome {
        /// Pass `versionFloor` to `AdoptSlots`, so that versions keep increasing.
        @Tag(8) case slotsReleased(Epoch, versionFloor: UInt64)
        /// The group knows a different epoch for the slots.
        @Tag(9) case staleEpoch(Epoch)
        /// The group never owned some of the slots.
        @Tag(4) case slotNotOwned(Epoch)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let known = try entry.view.ownerships(of: self.slots)
        guard known.count == self.slots.count else { return .slotNotOwned(Epoch(0)) }
        // A version's index is its entry's log index plus the slot's base. The new group's log may
        // be shorter, so it needs this floor, or its versions would sort before the existing ones.
        var floor: UInt64 = 0
        for (_, ownership) in known {
            switch ownership {
            case .owned(let epoch, let base):
                // Any other epoch means that the release is from an earlier attempt.
                guard epoch.rawValue &+ 1 == self.epoch.rawValue else { return .staleEpoch(epoch) }
                floor = max(floor, entry.index.rawValue + base)
            case .released(let epoch, let versionFloor):
                if epoch != self.epoch { return .staleEpoch(epoch) }
                floor = max(floor, versionFloor)
            }
        }
        var tally = try entry.view.ownedSlots()
        var hasReleased = false
        for (slot, ownership) in known {
            guard case .owned = ownership else { continue }
            entry.setOwnership(of: slot, .released(self.epoch, versionFloor: floor))
            tally.remove(slot)
            hasReleased = true
        }
        if hasReleased {
            entry.put(Tables.ownedSlots.key, tally)
            entry.invalidate(.slots(self.slots))
        }
        return .slotsReleased(self.epoch, versionFloor: floor)
    }
}
