import OrderedStorage
import Primitives
import Wire

extension OpenEntry {
    /// Writes an audit entry for the current command, unless the subject has no origin.
    ///
    /// - Parameter ordinal: Distinguishes the entries that one command writes.
    func audit(
        _ action: AuditAction, by subject: Subject, item: ItemNumber? = nil, name: String,
        in drive: BucketName, count: UInt32 = 1, ordinal: UInt16 = 0, details: AuditDetails = [:]
    ) throws(StoreError) {
        guard let origin = subject.origin else { return }
        let entry = AuditEntry(
            action, by: subject.user, from: origin, at: self.now, item: item, name: name,
            count: count, details: details)
        try self.audit(entry, in: drive, ordinal: ordinal)
    }

    /// Writes an audit entry about an account into its own drive, unless there is no origin.
    ///
    /// - Parameter actor: Who caused the event, if not the account's user.
    func audit(
        _ action: AuditAction, of user: UserName, by actor: UserName? = nil,
        from origin: RequestOrigin?, ordinal: UInt16 = 0
    ) throws(StoreError) {
        let subject = Subject(actor ?? user, origin: origin)
        try self.audit(action, by: subject, name: user.text, in: user.drive, ordinal: ordinal)
    }

    /// Writes an audit entry. Beyond the `ItemQuota`, it replaces this hour's last such entry of
    /// the same user and action, and says how many it stands for.
    ///
    /// - Parameter isAlone: Whether the entry comes without a change that has paid for it.
    /// - Throws: `StoreError.aborted` instead, if the action can give somebody access to an item.
    func audit(_ event: AuditEntry, in drive: BucketName, ordinal: UInt16, isAlone: Bool = false)
        throws(StoreError)
    {
        let key = Tables.audit[drive, event.time, (self.version.position, ordinal)]
        try self.audit(event, in: drive, at: key, isAlone: isAlone)
    }

    /// Does the same with a key that isn't in use.
    func audit(
        _ event: AuditEntry, in drive: BucketName, at unused: RowKey<AuditEntry>,
        isAlone: Bool = false
    )
        throws(StoreError)
    {
        guard isAlone || !event.isPaidFor, let tree = try self.tree(of: drive),
            !tree.quota.admits(event)
        else { return try self.add(unused, event) }
        if [.shared, .linkCreated, .linkChanged].contains(event.action) {
            throw tree.abort(.changeQuotaExceeded)
        }
        let hour = Timestamp(milliseconds: event.time.milliseconds / 3_600_000 * 3_600_000)
        let sender = ItemWeight.sender(event.user, kind: event.action.rawValue)
        let key = Tables.audit[drive, hour, (sender, .max)]
        try self.set(key, to: event.replacing(try self.view.get(key)))
    }
}

extension AuditEntry {
    /// Whether the entry belongs to a change that the `ItemQuota` has charged, or undoes one.
    fileprivate var isPaidFor: Bool {
        let actions: [AuditAction] = [
            .created, .changed, .moved, .renamed, .restored, .deleted, .permanentlyDeleted,
            .versionsDeleted, .unshared, .linkDeleted,
        ]
        return self.item != nil && actions.contains(self.action)
    }
}
