import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// One user's shares and team drives, and lookups across them.
///
/// A value serves one operation, all of whose calls share its deadline. It asks several drives with
/// one call for each group that has any of them.
///
/// Methods throw the errors of `DriveAccess`.
package struct UserDrives: Sendable {
    private static let briefTimeout: Duration = .seconds(1)

    let access: DriveAccess
    let subject: Subject
    var deadline: Instant

    package init(of subject: Subject, _ access: DriveAccess, deadline: Instant) {
        self.access = access
        self.subject = subject
        self.deadline = deadline
    }

    /// A copy with a short deadline, for a lookup that the request can do without.
    private var briefly: Self {
        var copy = self
        copy.deadline = min(self.deadline, self.access.environment.now + Self.briefTimeout)
        return copy
    }

    /// Returns the answer to each query, or `nil` where a drive has refused it.
    package func answers<Q: Query>(to queries: [Q]) async throws -> [Q.Answer?] {
        try await self.access.query(all: queries, deadline: self.deadline).map {
            try $0.unlessRefused()
        }
    }

    /// Returns all elements of each listing, or none where a drive has refused it.
    package func elements<Q: PagedQuery, Element>(of queries: [Q]) async throws -> [[Element]]
    where Q.Answer == Page<Element, KeySuffix> {
        try await self.elements(of: queries, limit: .max, until: { _ in false }) {
            (_: Q, row: Element) in row
        }
    }

    /// Follows the pages of several listings together, until each has yielded `limit` elements,
    /// or `isEnough`.
    func elements<Q: PagedQuery, Row, Element>(
        of queries: [Q], limit: Int, until isEnough: (Q) -> Bool, _ transform: (Q, Row) -> Element?
    ) async throws -> [[Element]] where Q.Answer == Page<Row, KeySuffix> {
        try await PageCollection.read(by: self.deadline) {
            var (queries, unfinished) = (queries, Array(queries.indices))
            var lists = [[Element]](repeating: [], count: queries.count)
            while !unfinished.isEmpty {
                let pages = try await self.answers(to: unfinished.map { queries[$0] })
                for (index, page) in zip(unfinished, pages) {
                    let (query, rows) = (queries[index], page?.items ?? [])
                    let elements: [Element] = rows.compactMap { transform(query, $0) }
                    let missing = limit - lists[index].count
                    lists[index] += elements.prefix(missing)
                    queries[index].after = page?.next
                }
                unfinished.removeAll {
                    queries[$0].after == nil || lists[$0].count >= limit || isEnough(queries[$0])
                }
            }
            return lists
        }
    }

    /// Returns the user's notifications, newest first. That of a share ends with the share.
    ///
    /// - Parameter isWanted: Selects entries before their shares are looked up.
    package func notifications(
        unreadOnly: Bool = false, where isWanted: (Inbox.Entry) -> Bool = { _ in true }
    ) async throws -> [InboxItem] {
        let inbox = try await self.inbox()
        let entries = inbox.entries.filter { (!unreadOnly || !$0.isRead) && isWanted($0) }
        let shared = entries.map(\.notification).filter { $0.kind == .shared }.map(\.item)
        var states: [DriveItem: ShareState] = [:]
        for share in try await self.shares(of: shared).shares where share.revoked == nil {
            states[share.notice.item] = share.state
        }
        // An item in the trash can't be accepted, so it isn't offered. If its group doesn't
        // respond, the notification stays.
        let offered = shared.filter { states[$0] == .pending }
        let deadline = self.briefly.deadline
        let roles = await self.access.query(all: offered.map(self.roleQuery), deadline: deadline)
        for (item, role) in zip(offered, roles) {
            if case .failure(is DriveRefusal) = role { states[item] = nil }
        }
        return entries.compactMap { entry -> InboxItem? in
            guard entry.notification.kind == .shared else {
                return InboxItem(entry: entry, shareState: nil)
            }
            return states[entry.notification.item].map { InboxItem(entry: entry, shareState: $0) }
        }.filter { !unreadOnly || !$0.isRead }
    }

    /// Returns the items of those shares that are upload-only, still in effect, and not deleted.
    ///
    /// The list of shares lags behind the grants, so only the drive's group can confirm a share.
    /// Other roles need no separate check, because reading the item requires a valid grant.
    package func confirmedUploadOnly(among shares: [Share]) async throws -> Set<DriveItem> {
        let items = shares.filter { $0.notice.role == .uploader }.map(\.notice.item)
        let queries = items.map { item -> UploadPreflightQuery in
            var query = UploadPreflightQuery(
                for: 0, at: ItemPath(from: item.number), in: item.drive, by: self.subject)
            query.precondition = .present
            return query
        }
        var confirmed: Set<DriveItem> = []
        for (item, answer) in zip(items, try await self.answers(to: queries)) {
            if let answer, answer.refusal == nil { confirmed.insert(item) }
        }
        return confirmed
    }

    /// Accepts or declines an item that is shared with the user or with their teams.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` if it isn't, or if an item in the trash is accepted.
    package func answerShare(of item: DriveItem, isDeclined: Bool) async throws {
        let recipients = try await self.currentShares(of: item).map(\.notice.recipient)
        guard !recipients.isEmpty else { throw DriveRefusal.noSuchItem }
        if !isDeclined, try await self.answers(to: [self.roleQuery(item)]) == [nil] {
            throw DriveRefusal.noSuchItem
        }
        let outcomes = try await recipients.concurrentResults(limit: DriveAccess.maxCalls) {
            (recipient: UserName) async throws -> AnswerShare.Outcome in
            let answer = AnswerShare(
                item, by: self.subject, in: recipient == self.subject.user ? nil : recipient,
                isDeclined: isDeclined)
            return try await self.access.submit(answer, deadline: self.deadline)
        }.map { try $0.get() }
        if outcomes.contains(.forbidden) { throw DriveRefusal.forbidden }
        guard outcomes.contains(.shareRecorded) else { throw DriveRefusal.noSuchItem }
    }

    /// Returns a query that is refused if an item or an ancestor is deleted, or the user has no
    /// role on it.
    private func roleQuery(_ item: DriveItem) -> ItemRoleQuery {
        ItemRoleQuery(item, for: self.subject)
    }

    /// Returns the drives of the user's teams.
    package func teamDrives() async throws -> [BucketName] {
        let teams = self.subject.teams.map(\.team.owner)
        let index = self.access.objects.metadata.cluster.index(deadline: self.deadline)
        return try await index.buckets(of: teams, in: [.drives])
            .sorted { ($0.owner, $0.name) < ($1.owner, $1.name) }.map(\.name)
    }

    /// Returns the user's own drive, and then by name their teams' drives, those that were
    /// transferred to them, and those that they have accepted as a whole.
    package func wholeDrives() async throws -> [BucketName] {
        let user = self.subject.user
        var drives = try await [user.drive] + self.teamDrives()
        let index = self.access.objects.metadata.cluster.index(deadline: self.deadline)
        drives += try await index.buckets(of: [user.owner], in: [.drives]).map(\.name)
        let shares = try await self.acceptedShares()
        drives += shares.map(\.notice.item).filter { $0.number == .root }.map(\.drive)
        return drives.inPageOrder(own: user.drive)
    }

    /// Returns the user's own drive, and then by name those of their teams and accepted shares.
    package func joinedDrives() async throws -> [BucketName] {
        let own = self.subject.user.drive
        var drives = try await [own] + self.teamDrives()
        drives += try await self.acceptedShares().map(\.notice.item.drive)
        return drives.inPageOrder(own: own)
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
        let queries = items.map {
            ItemQuery(ItemPath(from: $0.number), in: $0.drive, for: self.subject)
        }
        return await self.access.query(all: queries, deadline: self.deadline).map { result in
            result.map(\.located)
        }
    }
}

extension [BucketName] {
    /// Returns each drive once: the user's own first, and the others by name.
    ///
    /// - Parameter start: The drive at which a page begins. Earlier ones are left out.
    package func inPageOrder(own: BucketName?, from start: BucketName? = nil) -> [BucketName] {
        func precedes(_ a: BucketName, _ b: BucketName) -> Bool { b != own && (a == own || a < b) }
        return Set(self).filter { !precedes($0, start ?? $0) }.sorted(by: precedes)
    }
}

extension Result {
    /// Returns the value, or `nil` if a drive has refused. Throws any other error.
    package func unlessRefused() throws -> Success? {
        do { return try self.get() } catch {
            guard error is DriveRefusal else { throw error }
            return nil
        }
    }
}
