import OrderedStorage
import Primitives
import Wire

/// An audit entry on its way to a drive's log, which may be in another group.
///
/// This is a transactional outbox: the command that makes the change also queues the entry. The
/// group's leader then proposes `DeliverAudit` and `ConfirmAudit`.
@Wire public struct QueuedAudit: WireMessage, Equatable {
    /// The slot of the command that made the change.
    public let slot: Slot
    public let drive: BucketName
    /// The `VersionID.position` of that command. An edge draws a random number instead, which
    /// stays the same when it repeats an idempotent command.
    public let position: UInt64
    /// Distinguishes the entries of one command.
    public let ordinal: UInt8
    public let event: AuditEntry

    /// The most entries that one change to a bucket queues.
    public static let maxPerChange = 4

    /// The end of the entry's key in the drive's log. Positions of different groups can coincide,
    /// so the ordinal depends on the slot, and is above those of the drive's own commands.
    var id: (UInt64, UInt16) {
        let slot = UInt16(truncatingIfNeeded: self.slot.rawValue)
        return (self.position, 0x8000 | (slot << 2) | UInt16(self.ordinal))
    }
}

/// The entries that any command can carry, such as one that changes an account.
@Wire public struct CommandAudit: WireMessage, Equatable {
    @Label("_") @Limit(CatalogLimits.auditEntriesPerCommand) public let entries: [QueuedAudit]
    /// The result with which the entries are recorded, or `nil` for any.
    @Label("on") public let result: CommandResult?
}
