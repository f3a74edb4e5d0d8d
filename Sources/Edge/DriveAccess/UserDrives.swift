import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// One user's shares and team drives, and lookups across them.
///
/// A value serves one operation, all of whose calls share its deadline.
///
/// Methods throw the errors of `DriveAccess`.
package struct UserDrives: Sendable {
    private static let offerTimeout: Duration = .seconds(1)

    let access: DriveAccess
    let subject: Subject
    var deadline: Instant

    package init(of subject: Subject, _ access: DriveAccess, deadline: Instant) {
        self.access = access
        self.subject = subject
        self.deadline = deadline
    }

    /// Returns the current shares with the user and their teams, including declined ones. All
    /// current shares of one item have the same state.
    ///
    /// - Parameter includesRevoked: Whether to add those that were revoked in the last 90 days.
    package func shares(
        _ selection: SharesQuery.Selection = .listed, includesRevoked: Bool = false
    ) async throws -> [Share] {
        var shares: [Share] = []
        for recipient in [self.subject.user] + self.subject.teams.map(\.team) {
            var query = SharesQuery(with: recipient, for: self.subject.user)
            query.selection = selection
            // Skip what the user has shared with their own teams.
            let all = try await self.access.all(query, limit: .max, deadline: self.deadline)
            shares += all.filter {
                ($0.revoked == nil || includesRevoked) && $0.notice.sharedBy != self.subject.user
            }.sorted {
                let (a, b) = ($0.notice.item, $1.notice.item)
                return (a.drive, a.number) < (b.drive, b.number)
            }
        }
        var answers: [DriveItem: ShareState] = [:]
        for share in shares where share.revoked == nil && share.state != .pending {
            if answers[share.notice.item] != .declined { answers[share.notice.item] = share.state }
        }
        for index in shares.indices {
            shares[index].state = answers[shares[index].notice.item] ?? shares[index].state
        }
        return shares
    }

    /// Returns the user's notifications, newest first. That of a share ends with the share.
    package func notifications(unreadOnly: Bool = false) async throws -> [InboxItem] {
        let inbox = try await self.inbox()
        let entries = inbox.entries.filter { !unreadOnly || !$0.isRead }
        var states: [DriveItem: ShareState] = [:]
        if entries.contains(where: { $0.notification.kind == .shared }) {
            for share in try await self.shares() { states[share.notice.item] = share.state }
        }
        // An item in the trash can't be accepted, so it isn't offered. If its group doesn't
        // respond, the notification stays.
        let offered = entries.map(\.notification.item).filter { states[$0] == .pending }
        let deadline = min(self.deadline, self.access.environment.now + Self.offerTimeout)
        let results = await offered.concurrentResults(limit: DriveAccess.maxCalls) { item in
            try await self.isGone(item, deadline: deadline)
        }
        for case (let item, .success(true)) in zip(offered, results) { states[item] = nil }
        return entries.compactMap { entry -> InboxItem? in
            guard entry.notification.kind == .shared else {
                return InboxItem(entry: entry, shareState: nil)
            }
            return states[entry.notification.item].map { InboxItem(entry: entry, shareState: $0) }
        }.filter { !unreadOnly || !$0.isRead }
    }

    /// Returns whether a share is upload-only, is still in effect, and its item isn't deleted.
    ///
    /// The list of shares lags behind the grants, so only the drive's group can confirm a share.
    /// Other roles need no separate check, because reading the item requires a valid grant.
    package func confirmsUploader(_ share: Share) async throws -> Bool {
        guard share.notice.role == .uploader else { return false }
        let item = share.notice.item
        var query = UploadPreflightQuery(
            for: 0, at: ItemPath(from: item.number), in: item.drive, by: self.subject)
        query.precondition = .present
        do {
            return try await self.access.query(query, deadline: self.deadline).refusal == nil
        } catch is DriveRefusal {
            return false
        }
    }

    /// Accepts or declines an item that is shared with the user or with their teams.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` if it isn't, or if an item in the trash is accepted.
    package func answerShare(of item: DriveItem, isDeclined: Bool) async throws {
        let listed = try await self.shares()
        let recipients =
            listed.filter { $0.notice.item == item }.map(\.notice.recipient)
            + Self.truncatedRecipients(in: listed)
        guard !recipients.isEmpty else { throw DriveRefusal.noSuchItem }
        if !isDeclined, try await self.isGone(item, deadline: self.deadline) {
            throw DriveRefusal.noSuchItem
        }
        var isShared = false
        for recipient in Set(recipients).sorted() {
            let answer = AnswerShare(
                item, by: self.subject, in: recipient == self.subject.user ? nil : recipient,
                isDeclined: isDeclined)
            let outcome = try await self.access.submit(answer, deadline: self.deadline)
            if outcome == .forbidden { throw DriveRefusal.forbidden }
            if outcome == .shareRecorded { isShared = true }
        }
        guard isShared else { throw DriveRefusal.noSuchItem }
    }

    /// Returns whether an item or an ancestor is deleted, or the user has no role on it.
    private func isGone(_ item: DriveItem, deadline: Instant) async throws -> Bool {
        let query = ItemRoleQuery(item, for: Subject(self.subject.user, teams: self.subject.teams))
        do {
            _ = try await self.access.query(query, deadline: deadline)
            return false
        } catch is DriveRefusal {
            return true
        }
    }

    /// Returns the drives of the user's teams.
    package func teamDrives() async throws -> [BucketName] {
        let teams = self.subject.teams.map(\.team.owner)
        let index = self.access.objects.metadata.cluster.index(deadline: self.deadline)
        return try await index.buckets(of: teams, in: [.drives])
            .sorted { ($0.owner, $0.name) < ($1.owner, $1.name) }.map(\.name)
    }

    /// Returns the user's own drive, their teams' drives, and those that are shared as a whole.
    package func wholeDrives() async throws -> [BucketName] {
        var drives = try await self.teamDrives()
        drives.insert(self.subject.user.drive, at: 0)
        for share in try await self.shares()
        where share.notice.item.number == .root && !drives.contains(share.notice.item.drive) {
            drives.append(share.notice.item.drive)
        }
        return drives
    }

    /// Looks up items, omitting those that are deleted or that the subject can't see.
    package func locatedItems(of items: [DriveItem]) async throws -> [DriveItem: LocatedItem] {
        var known: Set<DriveItem> = []
        let wanted = items.filter { known.insert($0).inserted }
        var locatedItems: [DriveItem: LocatedItem] = [:]
        let answers = await self.find(wanted)
        for (item, answer) in zip(wanted, answers) {
            switch answer {
            case .success(let located): if located.isPresent { locatedItems[item] = located }
            case .failure(is DriveRefusal): continue
            case .failure(let error): throw error
            }
        }
        return locatedItems
    }

    /// Looks up items, including deleted ones. Returns a result for each, in the given order.
    package func find(_ items: [DriveItem]) async -> [Result<LocatedItem, any Error>] {
        await items.concurrentResults(limit: DriveAccess.maxCalls) { item in
            try await self.access.find(
                ItemPath(from: item.number), in: item.drive, for: self.subject,
                deadline: self.deadline
            ).located
        }
    }
}
