import OrderedStorage
import Primitives
import Wire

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
        for queued in self.entries where queued.drive == self.drive {
            try entry.auditQueue.log(queued)
        }
        return .auditRecorded
    }
}

/// Removes delivered entries from a slot's queue.
@Wire public struct ConfirmAudit: Command {
    public static let rules = CommandRules(
        tag: 86, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.auditEntriesPerCommand) public let entries: [QueuedAudit]
    @Label("of") public let source: Slot

    public typealias Outcome = ConfirmNotification.Outcome

    public var slot: Slot? { self.source }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        for queued in self.entries where queued.slot == self.source {
            try entry.auditQueue.remove(queued)
        }
        return .noticeConfirmed
    }
}
