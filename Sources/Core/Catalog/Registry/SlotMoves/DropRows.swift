import OrderedStorage
import Primitives
import Wire

/// Erases the rows of slots that another group has adopted, a bounded number per command.
///
/// It is refused with `.staleEpoch` if this group has released the slots in a later epoch. They
/// have then returned and are moving again, and until they are adopted, the rows here are the only
/// copy.
@Wire public struct DropRows: Command {
    public static let rules = CommandRules(
        tag: 165, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let slots: SlotRange
    /// The latest epoch in which the other group may have adopted the slots.
    public let epoch: Epoch

    @Wire public enum Outcome: CommandOutcome {
        /// `isDone` is true once no rows of the slots remain.
        @Tag(12) case rowsErased(isDone: Bool)
        /// The group owns one of the slots, released it in a later epoch, or is importing it again.
        @Tag(9) case staleEpoch(Epoch)
        /// The group never owned some of the slots.
        @Tag(4) case slotNotOwned(Epoch)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var erasure = SlotErasure.beginning
        if let present = try entry.view.slotDrops().first(where: { $0.slots == self.slots }) {
            erasure = present.erasure
        } else {
            let known = try entry.view.ownerships(of: self.slots)
            guard known.count == self.slots.count else { return .slotNotOwned(Epoch(0)) }
            for (_, ownership) in known {
                guard case .released(let epoch, _) = ownership, epoch <= self.epoch else {
                    return .staleEpoch(ownership.epoch)
                }
            }
            // The slots are moving back to this group, so these rows are newly imported.
            if let coming = try entry.view.slotImports()
                .first(where: { $0.slots.overlaps(self.slots) })
            {
                return .staleEpoch(coming.epoch)
            }
        }
        let next = try entry.slotRows.erase(self.slots, from: erasure)
        let key = Tables.slotDrops[self.slots.first]
        entry.put(key, next.map { SlotDrop(slots: self.slots, erasure: $0) })
        return .rowsErased(isDone: next == nil)
    }
}
