import OrderedStorage
import Primitives
import Wire

/// Records the progress of a slot move.
package struct AdvanceSlotMove: Command {
    package static let rules = CommandRules(
        tag: 169, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    package enum Step: Equatable, Sendable {
        /// Starts a new attempt if `after` is still the latest.
        case begin(after: Epoch)
        /// The new group has adopted the slots.
        case assign
        /// The old group has dropped its rows.
        case end
    }

    package let id: Epoch
    package let step: Step

    package init(id: Epoch, step: Step) {
        self.id = id
        self.step = step
    }

    package enum Outcome: CommandOutcome {
        /// The move's current state.
        case slotMoves([SlotMove])
        /// Another attempt is in progress, in this epoch.
        case moveInProgress(Epoch)
        /// The move has finished, or never existed.
        case noSuchSlotMove
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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

/// The command is encoded as the move's ID, the step's tag and its fields. Tags never change.
extension AdvanceSlotMove: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.id.rawValue)
        switch self.step {
        case .begin(let last): writer.write(tag: 1) { $0.write(last.rawValue) }
        case .assign: writer.write(UInt8(2))
        case .end: writer.write(UInt8(3))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let id = Epoch(try reader.read())
        let at = reader.offset
        let step: Step =
            switch try reader.read(UInt8.self) {
            case 1: .begin(after: Epoch(try reader.read()))
            case 2: .assign
            case 3: .end
            default: throw .invalid(field: "move step", offset: at)
            }
        self.init(id: id, step: step)
    }
}

extension AdvanceSlotMove.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .slotMoves(let moves): writer.write(tag: 80) { $0.writeMessages(moves) }
        case .moveInProgress(let epoch): writer.write(tag: 81) { $0.write(epoch.rawValue) }
        case .noSuchSlotMove: writer.write(UInt8(82))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 80:
            self = .slotMoves(
                try reader.readMessages(field: "moves", limit: CatalogLimits.slotMoves))
        case 81: self = .moveInProgress(Epoch(try reader.read()))
        case 82: self = .noSuchSlotMove
        default: throw reader.unknownOutcome
        }
    }
}
