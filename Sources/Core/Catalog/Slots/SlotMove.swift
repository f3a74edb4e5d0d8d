package import Primitives
internal import Wire

/// A move of slots from one group to another, as group 0 keeps it beside its table.
///
/// **The order of a move.** The leader of the old group carries out these steps. A crash can
/// interrupt them at any point:
///
/// 1. Group 0 gives the *attempt* two consecutive epochs (`AdvanceSlotMove.begin`).
/// 2. The new group deletes the rows that an earlier attempt imported, and from then on accepts
///    only rows of this attempt (`ClearImport`). The old group holds the slots in the first
///    epoch (`RetainSlots`), so that no command of an earlier attempt can release them any more.
/// 3. The leader reads the rows piece by piece while requests continue. It reads rows again that
///    have changed since it read them (`SlotCopy`). The new group imports the pieces in the same
///    order (`ImportRows`).
/// 4. Once few rows are left, the old group releases the slots in the second epoch
///    (`ReleaseSlots`). The new group imports the last changes and adopts the slots (`AdoptSlots`).
///    Between release and adoption the slots have no owner. Both groups refuse requests for them,
///    and edges retry.
/// 5. Group 0 writes the new owner into its table, and the old group drops its rows (`DropRows`).
///
/// **Why two groups never own a slot.** The new group adopts only rows that it imported in the
/// epoch that the old group's release names. If the leader changes after a release, the new leader
/// can't know which rows changed last. It asks the new group whether it has adopted the slots. If
/// so, step 5 follows. Otherwise another attempt begins at step 1. In step 2 the order then
/// matters: first the new group refuses to adopt the slots in the older epoch, and only then the
/// old group takes them back, with all their rows.
///
/// **Why no command is applied twice.** An edge that has sent a command to the old group asks that
/// group until it knows the outcome. The session returns the result of a command that was applied,
/// even if the group no longer owns the slot. The old group refuses a command that it has not
/// applied yet. The session remembers the refusal too, so the group can't apply a delayed copy
/// later. Only then does the edge send the command to the new owner, as a new one. If the old group
/// no longer knows the session, the edge reports that the outcome is unknown.
package struct SlotMove: Equatable, Sendable {
    /// Identifies the move: the epoch in which the operator asked for it.
    package let id: Epoch
    package let slots: SlotRange
    package let from: GroupID
    package let to: GroupID
    /// The epoch in which the old group holds the slots during the current attempt. The new group
    /// adopts them in the next epoch. Equal to `id` before the first attempt.
    package var attempt: Epoch
    package var stage: Stage

    /// Raw values never change.
    package enum Stage: UInt8, Sendable {
        /// The old group is in the table. Ends when the new group has adopted the slots.
        case moving = 1
        /// The new group is in the table. Ends, together with the move, when the old group has
        /// dropped its rows.
        case dropping = 2
    }

    package init(
        id: Epoch, slots: SlotRange, from: GroupID, to: GroupID, attempt: Epoch,
        stage: Stage = .moving
    ) {
        self.id = id
        self.slots = slots
        self.from = from
        self.to = to
        self.attempt = attempt
        self.stage = stage
    }

    /// The epoch in which the new group adopts the slots if this attempt succeeds.
    package var adoption: Epoch { Epoch(self.attempt.rawValue &+ 1) }
}

extension SlotMove: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.id.rawValue)
        writer.write(self.slots)
        writer.write(self.from.rawValue)
        writer.write(self.to.rawValue)
        writer.write(self.attempt.rawValue)
        writer.write(self.stage.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let id = Epoch(try reader.read())
        let slots = try SlotRange(from: &reader)
        let source = GroupID(try reader.read(UInt32.self))
        let target = GroupID(try reader.read(UInt32.self))
        let attempt = Epoch(try reader.read())
        let at = reader.offset
        guard let stage = Stage(rawValue: try reader.read()), attempt >= id, source != target else {
            throw .invalid(field: "slot move", offset: at)
        }
        self.init(
            id: id, slots: slots, from: source, to: target, attempt: attempt, stage: stage)
    }
}
