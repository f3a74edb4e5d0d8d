import OrderedStorage
import Primitives
import Wire

/// Writes and limits a group's `QueuedAudit` rows while a log entry is evaluated.
///
/// An entry may belong in the log of a drive in another slot, which the command can't write. It
/// then waits in the command's own slot until it is delivered. A full queue refuses commands, so
/// that none goes unrecorded. But taking access away must always be possible, so such entries are
/// merged into a summary instead.
struct AuditQueue {
    /// The size of the entries that wait in one slot for one drive.
    @Wire struct Backlog: WireMessage {
        let sizeBytes: UInt64
    }

    /// How much may wait in one group for one drive.
    private static let maxBytes: UInt64 = 8 << 20
    /// The least that an entry counts, which limits a drive to 16,384 of them.
    private static let minEntryBytes = 512
    static let maxEntries = Int(Self.maxBytes) / Self.minEntryBytes
    /// The least that a slot counts, which limits the rows that `isFull` reads.
    private static let minSlotBytes: UInt64 = 4 << 10

    let entry: OpenEntry

    /// Records the current command's entries for the log of a bucket's owner.
    func add(_ events: [AuditEntry], about bucket: Bucket) throws(StoreError) {
        guard let owner = UserName(bucket.owner.text) else { return }
        for (ordinal, var event) in events.enumerated() {
            event.time = self.entry.now
            try self.add(
                QueuedAudit(
                    slot: bucket.name.slot, drive: owner.drive,
                    position: self.entry.version.position, ordinal: UInt8(clamping: ordinal),
                    event: event))
        }
    }

    /// Queues an entry, or logs it at once if its drive is in the same slot. In a full queue, a
    /// revocation replaces the slot's last such entry of the same user and action.
    ///
    /// - Throws: `StoreError.aborted` if the queue is full, and the command is no revocation.
    func add(_ new: QueuedAudit) throws(StoreError) {
        guard new.slot != new.drive.slot else { return try self.log(new) }
        guard try self.entry.view.get(new.key) == nil else { return }
        guard try self.isFull(for: new.drive) else { return try self.replace(nil, with: new) }
        guard self.isRevocation else { throw self.entry.abort(with: .refused(.auditQueueFull)) }
        let sender = ItemWeight.sender(new.event.user, kind: new.event.action.rawValue)
        let last = try self.entry.view.get(Tables.queuedAudit[new.slot, new.drive, (sender, .max)])
        // The last summary may have been delivered already. With its time, this one replaces it.
        var event = new.event.replacing(last?.event)
        event.time = last?.event.time ?? event.time
        let summary = QueuedAudit(
            slot: new.slot, drive: new.drive, position: sender, ordinal: .max, event: event)
        try self.replace(last, with: summary)
    }

    /// Appends an entry to its drive's log, unless the drive is gone or already has it.
    func log(_ queued: QueuedAudit) throws(StoreError) {
        let key = Tables.audit[queued.drive, queued.event.time, queued.id]
        guard let drive = try self.entry.anyBucket(queued.drive), drive.isDrive else { return }
        let logged = try self.entry.view.get(key)
        if queued.ordinal == .max {
            // A summary of revocations needs no budget, and keeps its own row, so that it can grow.
            guard logged.map({ $0.omitted < queued.event.omitted }) ?? true else { return }
            try self.entry.set(key, to: queued.event)
        } else {
            guard logged == nil else { return }
            try self.entry.audit(queued.event, in: queued.drive, at: key)
        }
        try self.entry.notifications.audited(queued.event, in: drive)
    }

    /// Removes a delivered entry, unless a newer summary has replaced it.
    func remove(_ queued: QueuedAudit) throws(StoreError) {
        if try self.entry.view.get(queued.key) == queued { try self.replace(queued, with: nil) }
    }

    /// Whether the current command can take access away.
    private var isRevocation: Bool {
        switch self.entry.command {
        case let change as ConfigureBucket: change.revokesAccess
        case let change as ChangeObject: change.change == .acl(isPublic: false)
        case is RemoveUser, is InviteUser, is SetMembership, is TransferBucket, is ChangeWebhook,
            is DeleteOwnAccessKey, is ChangeConfig, is ChangeAccountPolicy, is ReviewIdentity,
            is CreateIdentitySession:
            true
        default: false
        }
    }

    private func isFull(for drive: BucketName) throws(StoreError) -> Bool {
        let cursor = self.entry.view.scan(Tables.auditBacklogsByDrive.prefix(drive))
        var sizeBytes: UInt64 = 0
        while sizeBytes < Self.maxBytes, let row = try cursor.next() {
            sizeBytes += max(try row.fields().2, Self.minSlotBytes)
        }
        return sizeBytes >= Self.maxBytes
    }

    private func replace(_ old: QueuedAudit?, with new: QueuedAudit?) throws(StoreError) {
        guard let queued = new ?? old else { return }
        func size(_ row: QueuedAudit?) -> Int64 {
            row.map { Int64(max($0.encoded.count, Self.minEntryBytes)) } ?? 0
        }
        let key = Tables.auditBacklogs[queued.slot, queued.drive]
        let before = try self.entry.view.get(key)?.sizeBytes ?? 0
        let after = before.adding(size(new) - size(old))
        try self.entry.set(key, to: after == 0 ? nil : Backlog(sizeBytes: after))
        self.entry.put(queued.key, new)
    }
}

extension QueuedAudit {
    var key: RowKey<Self> {
        Tables.queuedAudit[self.slot, self.drive, (self.position, self.ordinal)]
    }
}
