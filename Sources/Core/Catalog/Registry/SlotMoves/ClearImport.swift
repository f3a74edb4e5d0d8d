import OrderedStorage
import Primitives
import Wire

/// Prepares to import slots. The group erases its old rows of them, a bounded number per command,
/// and from then on refuses rows from earlier attempts.
@Wire public struct ClearImport: Command {
    public static let rules = CommandRules(
        tag: 163, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    public let slots: SlotRange
    /// The epoch in which the group will adopt the slots.
    public let epoch: Epoch

    @Wire public enum Outcome: CommandOutcome {
        /// `isDone` is true once no rows of the slots remain.
        @Tag(12) case rowsErased(isDone: Bool)
        /// The group owns one of the slots, or knows of a later attempt.
        @Tag(9) case staleEpoch(Epoch)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let imports = try entry.view.slotImports().filter { $0.slots.overlaps(self.slots) }
        if let latest = imports.map(\.epoch).max(), latest > self.epoch {
            return .staleEpoch(latest)
        }
        var erasure = SlotErasure.beginning
        if let present = imports.first(where: { $0.epoch == self.epoch }) {
            guard present.slots == self.slots else { return .staleEpoch(present.epoch) }
            guard case .clearing(let place) = present.stage else {
                return .rowsErased(isDone: true)
            }
            erasure = place
        } else {
            // Moves never overlap, so an import left by an earlier attempt has the same slots.
            guard imports.allSatisfy({ $0.slots == self.slots }) else {
                return .staleEpoch(self.epoch)
            }
            for (_, ownership) in try entry.view.ownerships(of: self.slots) {
                guard case .released(let epoch, _) = ownership, epoch < self.epoch else {
                    return .staleEpoch(ownership.epoch)
                }
            }
            // This command takes over from any unfinished `DropRows`.
            for drop in try entry.view.slotDrops() where drop.slots.overlaps(self.slots) {
                entry.delete(Tables.slotDrops[drop.slots.first])
            }
        }
        let next = try entry.slotRows.erase(self.slots, from: erasure)
        entry.slotRows.setImport(
            SlotImport(
                slots: self.slots, epoch: self.epoch,
                stage: next.map { .clearing($0) } ?? .importing(batches: 0)))
        return .rowsErased(isDone: next == nil)
    }
}
