import Primitives
import Wire

/// A move of slots between groups, as recorded in group 0's table.
///
/// **Steps.** The old group's leader drives these steps, and may crash at any point:
///
/// 1. Group 0 assigns the *attempt* two consecutive epochs (`AdvanceSlotMove.Step.begin`).
/// 2. The new group erases rows from earlier attempts, and from then on accepts only this attempt's
///    (`ClearImport`). The old group retains the slots in the first epoch (`RetainSlots`), so that
///    commands from earlier attempts can't release them.
/// 3. The leader copies the rows in batches while requests continue, and copies changed rows again
///    (`SlotCopy`). The new group imports the batches in order (`ImportRows`).
/// 4. Once few rows remain, the old group releases the slots in the second epoch (`ReleaseSlots`).
///    The new group imports the last changes and adopts the slots (`AdoptSlots`). In between, the
///    slots have no owner: both groups refuse requests, and edges retry.
/// 5. Group 0 records the new owner, and the old group drops its rows (`DropRows`).
///
/// **Why a slot never has two owners.** The new group adopts only rows that it imported in the
/// epoch of the release. If the old group's leader changes after the release, its successor can't
/// know which rows changed last, so it asks whether the new group has adopted the slots. If so, it
/// continues with step 5; otherwise it starts a new attempt. The order within step 2 then matters:
/// the new group must rule out adoption in the earlier epoch before the old group reclaims the
/// slots.
///
/// **Why no command is applied twice.** An edge retries a command at the old group until it learns
/// the outcome. If the command was applied, its command stream returns the result even after the
/// slot has moved. Otherwise the old group refuses it, and the command stream records the refusal,
/// so a delayed duplicate can't be applied later. Only then does the edge send it to the new owner,
/// as a new command. If the old group has lost the command stream, the edge reports an unknown
/// outcome.
@Wire public struct SlotMove: WireMessage, Equatable {
    /// The epoch in which the operator requested the move, which identifies it.
    public let id: Epoch
    public let slots: SlotRange
    public let from: GroupID
    public let to: GroupID
    /// The epoch in which the old group owns the slots during the current attempt. The new group
    /// adopts them in the next. It equals `id` before the first attempt.
    public var attempt: Epoch
    public var stage: Stage = .moving

    /// The progress of a move. Raw values never change.
    public enum Stage: UInt8, WireMessage {
        /// The table lists the old group. Ends when the new group has adopted the slots.
        case moving = 1
        /// The table lists the new group. The move ends when the old group has dropped its rows.
        case dropping = 2
    }

    /// The epoch in which the new group adopts the slots if this attempt succeeds.
    public var adoption: Epoch { Epoch(self.attempt.rawValue &+ 1) }

    private var isWellFormed: Bool { self.attempt >= self.id && self.from != self.to }
}
