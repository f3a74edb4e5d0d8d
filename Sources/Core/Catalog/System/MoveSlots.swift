import OrderedStorage
import Primitives
import Wire

/// Starts moving a range of slots to a group, with one move per range of another owner. Repeating
/// the command returns the same moves.
@Wire public struct MoveSlots: Command {
    public static let rules = CommandRules(
        tag: 168, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    public let slots: SlotRange
    public let to: GroupID

    @Wire public enum Outcome: CommandOutcome {
        /// The current state of the requested moves.
        @Tag(80) @Limit(CatalogLimits.slotMoves) case slotMoves([SlotMove])
        /// Some of the slots are part of another move, or a restore is in progress.
        @Tag(81) case moveInProgress(Epoch)
        @Tag(83) case noSuchGroup
        /// There would be more than `CatalogLimits.slotMoves` moves.
        @Tag(5) case limitReached
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var table = try entry.view.groupTable(), self.to != .system,
            table.descriptor(of: self.to) != nil
        else { return .noSuchGroup }
        if let restore = try entry.view.restore(), !restore.isFinished {
            return .moveInProgress(restore.epoch)
        }
        var existing: [SlotMove] = []
        var begun: [SlotMove] = []
        for run in table.slots where run.group != self.to && run.slots.overlaps(self.slots) {
            let slots = SlotRange(
                first: max(run.slots.first, self.slots.first),
                last: min(run.slots.last, self.slots.last))
            if let present = table.moves.first(where: { $0.slots.overlaps(slots) }) {
                guard present.slots == slots, present.to == self.to else {
                    return .moveInProgress(present.id)
                }
                existing.append(present)
                continue
            }
            let id = Epoch(table.epoch.rawValue &+ UInt64(begun.count + 1))
            begun.append(SlotMove(id: id, slots: slots, from: run.group, to: self.to, attempt: id))
        }
        // Slots that are leaving the target group can't move to it at the same time.
        for present in table.moves where present.slots.overlaps(self.slots) {
            guard present.to == self.to else { return .moveInProgress(present.id) }
        }
        guard table.moves.count + begun.count <= CatalogLimits.slotMoves else {
            return .limitReached
        }
        guard !begun.isEmpty else { return .slotMoves(existing) }
        table.epoch = begun.last?.id ?? table.epoch
        table.moves.append(contentsOf: begun)
        entry.system.setMoves(in: table)
        return .slotMoves((existing + begun).sorted { $0.slots.first < $1.slots.first })
    }
}
