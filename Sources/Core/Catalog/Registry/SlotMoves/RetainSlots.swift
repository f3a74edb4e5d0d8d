import OrderedStorage
import Primitives
import Wire

/// Raises the epoch in which the group owns slots, so that commands from earlier attempts can't
/// release them. Slots that were already released are reclaimed with all their rows. Propose it
/// only after the other group has acknowledged a `ClearImport`, and so can no longer adopt them.
@Wire public struct RetainSlots: Command {
    public static let rules = CommandRules(
        tag: 162, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let slots: SlotRange
    public let epoch: Epoch

    @Wire public enum Outcome: CommandOutcome {
        @Tag(11) case slotsRetained(Epoch)
        /// The group knows a later epoch for one of the slots.
        @Tag(9) case staleEpoch(Epoch)
        /// The group never owned some of the slots, or is erasing their rows.
        @Tag(4) case slotNotOwned(Epoch)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let known = try entry.view.ownerships(of: self.slots)
        guard known.count == self.slots.count else { return .slotNotOwned(Epoch(0)) }
        for (_, ownership) in known {
            switch ownership {
            case .owned(let epoch, _): if epoch > self.epoch { return .staleEpoch(epoch) }
            case .released(let epoch, _): if epoch >= self.epoch { return .staleEpoch(epoch) }
            }
        }
        // Rows are erased only after another group has adopted their slots.
        guard try !entry.view.slotDrops().contains(where: { $0.slots.overlaps(self.slots) }) else {
            return .slotNotOwned(self.epoch)
        }
        var floor: UInt64 = 0
        for case (_, .released(_, let versionFloor)) in known { floor = max(floor, versionFloor) }
        try Slots(entry: entry).own(self.slots, in: self.epoch, above: floor)
        return .slotsRetained(self.epoch)
    }
}
