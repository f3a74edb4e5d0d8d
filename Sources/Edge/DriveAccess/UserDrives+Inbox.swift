import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// The user's inbox, together with the broadcasts to all users.
extension UserDrives {
    private static let broadcastTimeout: Duration = .seconds(1)

    /// Returns the user's inbox, with the broadcasts since their account was created.
    func inbox() async throws -> Inbox {
        let name = self.subject.user
        let own = try await self.access.query(InboxQuery(of: name), deadline: self.deadline)
        let broadcasts = await self.broadcasts(bypassCache: false)
        // Usually there is nothing to add, which saves the query for the account's creation time.
        guard own.merging(broadcasts) != own else { return own }
        let created = try await self.access.query(UserQuery(name), deadline: self.deadline).created
        // A wrong clock at the account's creation must not hide warnings until that date.
        let isFromWrongClock = created - self.access.clusterTime > .seconds(86_400)
        return own.merging(
            broadcasts.filter { $0.notification.time >= created || isFromWrongClock })
    }

    /// Marks notifications as read. Unknown IDs are ignored.
    package func markNotificationsRead(_ ids: [VersionID]) async throws {
        var mark = MarkNotificationsRead(ids, of: self.subject.user)
        // Another edge may have shown one that this edge's cache lacks.
        mark.broadcasts = await self.broadcasts(bypassCache: true).filter {
            ids.contains($0.id)
        }
        _ = try await self.access.submit(mark, deadline: self.deadline)
    }

    /// Returns none while their group doesn't respond: they then arrive late, like any notification
    /// that such a group has queued.
    private func broadcasts(bypassCache: Bool) async -> [Inbox.Entry] {
        let access = self.access.asSystem
        let deadline = min(self.deadline, access.environment.now + Self.broadcastTimeout)
        do {
            let inbox = try await access.broadcasts.value(
                .everyone, in: access.environment, deadline: deadline, bypassCache: bypassCache
            ) { try await access.query(InboxQuery(of: .everyone), deadline: deadline) }
            // Broadcasts are always `.configChanged`. But `.everyone` is a valid username, and
            // if an account has had it, that user's own notifications must not be shown to all.
            let entries = inbox?.entries.filter { $0.notification.kind == .configChanged } ?? []
            return Array(entries.prefix(Inbox.maxBroadcasts))
        } catch { return [] }
    }
}
