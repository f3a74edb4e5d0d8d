import Catalog
import ClusterClient
import IORuntime
import Primitives

/// Records account events in drives' audit logs. The operator's actions are not logged.
extension Accounts {
    typealias Event = (drive: BucketName, entry: AuditEntry)

    /// Describes an action for the log of each drive, or by default of the caller's own.
    func events(
        _ action: AuditAction, item: ItemNumber? = nil, name: String, _ details: AuditDetails = [:],
        in drives: [BucketName]? = nil
    ) -> [Event] {
        guard let user, let origin else { return [] }
        let entry = AuditEntry(
            action, by: user, from: origin, at: self.cluster.clock.time, item: item, name: name,
            details: details)
        return (drives ?? [user.drive]).map { ($0, entry) }
    }

    /// Describes changes to an account, or to all users if it is `nil`.
    func events(_ changes: [AccountChange], of account: UserName?, _ details: AuditDetails = [:])
        -> [Event]
    {
        guard !changes.isEmpty else { return [] }
        let text = AccountChange.text(changes, of: account?.text ?? "all users")
        return self.events(.userChanged, name: text, details, in: account.map { [$0.drive] })
    }

    /// Submits a command that carries its events, so that a crash keeps both or neither.
    /// Those of a command for group 0 are sent afterwards.
    ///
    /// It returns when they are in their logs, so no secret is handed out earlier.
    ///
    /// - Parameter success: The outcome with which they are recorded, or `nil` for any.
    func submit<C: Command>(_ command: C, recording events: [Event], on success: C.Outcome?)
        async throws -> C.Outcome
    {
        guard !events.isEmpty, let slot = command.slot else {
            let outcome = try await self.submit(command)
            if success ?? outcome == outcome { try await self.record(events) }
            return outcome
        }
        // An entry's key in the log normally has its command's log position, which an edge can't
        // know. A random number takes its place, and stays the same if the command is repeated.
        let id = self.environment.randomNumber()
        let entries = events.enumerated().map { index, event in
            QueuedAudit(
                slot: slot, drive: event.drive, position: id &- UInt64(index), ordinal: 0,
                event: event.entry)
        }
        let audit = CommandAudit(entries, on: success.map { CommandResult($0) })
        let outcome = try await self.submit(command, audit: audit)
        guard success ?? outcome == outcome else { return outcome }
        // For a drive in another slot, the command has only queued the entries. The leader would
        // deliver them too, but possibly after this call has returned.
        for drive in Set(entries.map(\.drive)).sorted() where drive.slot != slot {
            try await self.cluster.deliver(
                entries.filter { $0.drive == drive }, deadline: self.deadline)
        }
        return outcome
    }

    /// Writes an entry to the audit log of each drive, and waits until all are committed.
    ///
    /// Operations that grant access to a drive call this first, so that none precedes its entry.
    func audit(
        _ action: AuditAction, name: String, _ details: AuditDetails = [:], in drives: [BucketName],
        notifiesManagers: Bool = false
    ) async throws {
        let events = self.events(action, name: name, details, in: drives)
        try await self.record(events, notifiesManagers: notifiesManagers)
    }

    private func record(_ events: [Event], notifiesManagers: Bool = false) async throws {
        for (drive, entry) in events {
            _ = try await self.cluster.submit(
                RecordAudit([entry], in: drive, notifiesManagers: notifiesManagers),
                deadline: self.deadline)
        }
    }
}
