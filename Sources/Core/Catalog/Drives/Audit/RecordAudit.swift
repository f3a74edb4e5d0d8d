import OrderedStorage
import Primitives
import Wire

/// Appends events to a drive's audit log that no command in its group records itself: reads, which
/// edges aggregate, edits over the relay, copied links, and what must be logged before it happens.
@Wire public struct RecordAudit: Command {
    public static let rules = CommandRules(tag: 83, scope: .dataGroups, proposer: .edge)

    @Label("_") @Limit(CatalogLimits.auditEntriesPerCommand) public let entries: [AuditEntry]
    @Label("in") public let drive: BucketName
    /// Whether the team's managers are notified of the members that the entries add.
    public private(set) var notifiesManagers: Bool = false

    public enum Outcome: UInt8, CommandOutcome {
        case auditRecorded = 33
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.drive.slot }

    /// Account changes are accepted on a full cluster, so their audit entries must be too.
    public var grows: Bool {
        self.entries.contains { [.read, .changed, .signInFailed].contains($0.action) }
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.drive), bucket.isDrive else {
            return .noSuchBucket
        }
        for (ordinal, var event) in self.entries.enumerated() {
            // The date decides how long the entry is kept, so a wrong clock must not set it.
            if max(event.time - entry.now, entry.now - event.time) > .seconds(3_600) {
                event.time = entry.now
            }
            try entry.audit(
                event, in: self.drive, ordinal: UInt16(clamping: ordinal), isAlone: true)
            try entry.notifications.audited(event, in: bucket)
            if self.notifiesManagers { try entry.notifications.memberAdded(event, in: bucket) }
        }
        return .auditRecorded
    }
}
