import OrderedStorage
import Primitives
import Wire

/// An audit entry about a bucket, on its way to the owner's drive, which may be in another group.
///
/// This is a transactional outbox: the command that changes the bucket also queues the entry. The
/// group's leader then proposes `DeliverAudit` and `ConfirmAudit`. All of it needs
/// `ClusterVersion.secondRelease`.
@Wire public struct QueuedAudit: WireMessage, Equatable {
    public let bucket: BucketName
    public let drive: BucketName
    /// The `VersionID.position` of the command that made the change.
    public let position: UInt64
    /// Distinguishes the entries of one command.
    public let ordinal: UInt8
    public let event: AuditEntry

    /// The most entries that one command queues.
    public static let maxPerChange = 4

    var key: RowKey<Self> { Tables.queuedAudit[self.bucket, self.position, self.ordinal] }

    /// The end of the entry's key in the drive's log. Positions of different groups can coincide,
    /// so the ordinal depends on the bucket's slot, and is above those of the drive's own commands.
    fileprivate var id: (UInt64, UInt16) {
        let slot = UInt16(truncatingIfNeeded: self.bucket.slot.rawValue)
        return (self.position, 0x8000 | (slot << 2) | UInt16(self.ordinal))
    }
}

/// Appends queued entries to a drive's audit log, except for those that it already has.
@Wire public struct DeliverAudit: Command {
    public static let rules = CommandRules(
        tag: 85, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.auditEntriesPerCommand) public let entries: [QueuedAudit]
    @Label("to") public let drive: BucketName

    public typealias Outcome = RecordAudit.Outcome

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.anyBucket(self.drive)?.isDrive == true else { return .noSuchBucket }
        for queued in self.entries {
            let key = Tables.audit[self.drive, queued.event.time, queued.id]
            guard try entry.view.get(key) == nil else { continue }
            try entry.audit(queued.event, in: self.drive, at: key)
        }
        return .auditRecorded
    }
}

/// Removes delivered entries from a bucket's queue.
@Wire public struct ConfirmAudit: Command {
    public static let rules = CommandRules(
        tag: 86, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.auditEntriesPerCommand) public let entries: [QueuedAudit]
    @Label("of") public let bucket: BucketName

    public typealias Outcome = ConfirmNotification.Outcome

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        for queued in self.entries where queued.bucket == self.bucket { entry.delete(queued.key) }
        return .noticeConfirmed
    }
}
