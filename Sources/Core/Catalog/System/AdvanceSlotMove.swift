import OrderedStorage
import Primitives
import Wire

/// Records the progress of a slot move.
@Wire public struct AdvanceSlotMove: Command {
    public static let rules = CommandRules(
        tag: 169, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    @Wire public enum Step: WireMessage, Equatable {
        /// Starts a new attempt if `after` is still the latest.
        @Tag(1) case begin(after: Epoch)
        /// The new group has adopted the slots.
        @Tag(2) case assign
        /// The old group has dropped its rows.
        @Tag(3) case end
    }

    public let id: Epoch
    public let step: Step

    @Wire public enum Outcome: CommandOutcome {
        /// The move's current state.
        @Tag(80) @Limit(CatalogLimits.slotMoves) case slotMoves([SlotMove])
        /// Another attempt is in progress, in this epoch.
        @Tag(81) case moveInProgress(Epoch)
        /// The move has finished, or never existed.
        @Tag(82) case noSuchSlotMove
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var table = try entry.view.groupTable(),
            let place = table.moves.firstIndex(where: { $0.id == self.id })
        else { return .noSuchSlotMove }
        var move = table.moves[place]
        switch self.step {
        case .begin(let last):
            // A leader must not mistake another leader's attempt for its own.
            guard move.stage == .moving, move.attempt == last else {
                return .moveInProgress(move.attempt)
            }
            // An attempt takes two epochs: the old group retains the slots in the first, and the
            // new group adopts them in the second. See `SlotMove`.
            move.attempt = Epoch(table.epoch.rawValue &+ 1)
            table.epoch = move.adoption
            table.moves[place] = move
        case .assign:
            guard move.stage == .moving else { return .slotMoves([move]) }
            move.stage = .dropping
            table.moves[place] = move
            table.assign(move.slots, to: move.to)
        case .end:
            guard move.stage == .dropping else { return .slotMoves([move]) }
            table.moves.remove(at: place)
        }
        entry.system.setMoves(in: table)
        return .slotMoves([move])
    }
}
