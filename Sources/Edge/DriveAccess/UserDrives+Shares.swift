import Catalog
import ClusterClient
import ObjectAccess
import Primitives

/// Reads what is shared with a user and with their teams.
///
/// Anybody can add to these lists, so a request reads only the shares that the user has answered,
/// those of the items that it names, or one page. All current shares of one item get the same
/// state, and what the user has shared with their own teams is left out.
extension UserDrives {
    /// A query with this limit never reaches the limit for one sender, so it skips nothing.
    private static let completeLimit = CatalogLimits.unansweredSharesPerSender - 1
    private static let queriesPerPage = 11
    private static let maxEditablePages = 3

    /// Returns the current shares that the user has accepted. It reads no unanswered ones.
    package func acceptedShares() async throws -> [Share] {
        try await self.shares(.answered).filter { $0.state == .accepted }
    }

    /// Returns a selection of the current shares, including declined ones. Even `.answered` has
    /// pending ones: those of a team that only other members have answered.
    ///
    /// - Parameters:
    ///   - includesRevoked: Whether to add those that were revoked in the last 90 days.
    ///   - pageSize: The number of shares that one query reads.
    package func shares(
        _ selection: SharesQuery.Selection = .listed, includesRevoked: Bool = false,
        pageSize: Int = CatalogLimits.listPage
    ) async throws -> [Share] {
        let queries = self.subject.recipients.map { recipient -> SharesQuery in
            var query = SharesQuery(with: recipient, for: self.subject.user, limit: pageSize)
            query.selection = selection
            return query
        }
        let lists: [[Share]] = try await self.elements(of: queries)
        let shares = lists.flatMap { self.received($0, includesRevoked: includesRevoked) }
        return Self.resolving(shares, by: shares)
    }

    /// Looks up the current and recently revoked shares of some items, as `ItemSharesQuery` does.
    package func shares(of items: [DriveItem]) async throws -> FoundShares {
        var found = FoundShares()
        guard !items.isEmpty else { return found }
        let batches = items.batches(of: ItemSharesQuery.maxItems)
        let queries = self.subject.recipients.flatMap { recipient in
            batches.map { ItemSharesQuery(of: $0, with: recipient, for: self.subject.user) }
        }
        for case let answer? in try await self.answers(to: queries) {
            found.shares += answer.shares
            found.truncated += answer.truncated
        }
        found.shares = Self.resolving(found.shares, by: found.shares)
        return found
    }

    /// Returns the current shares of one item, with the user and with each of their teams.
    package func currentShares(of item: DriveItem) async throws -> [Share] {
        try await self.shares(of: [item]).shares.filter {
            $0.revoked == nil && $0.notice.item == item
        }
    }

    /// Returns the items below a folder that are shared with the user or their teams, and that the
    /// subject may edit. It examines the first `maxEditablePages` pages of the user's shares.
    package func editableItems(below folder: DriveItem) async throws -> [DriveItem] {
        guard self.subject.scope?.role ?? .editor >= .editor else { return [] }
        var shared: Set<ItemNumber> = []
        var cursor: ShareCursor?
        for _ in 0..<Self.maxEditablePages {
            let page = try await self.sharePage(from: cursor)
            for notice in page.items.map(\.notice)
            where notice.item.drive == folder.drive && notice.role ?? .viewer >= .editor {
                shared.insert(notice.item.number)
            }
            cursor = page.next
            if cursor == nil { break }
        }
        // The list of shares lags behind the grants, and doesn't know where an item is.
        let items = shared.sorted().map { DriveItem($0, in: folder.drive) }
        let found = try await self.answers(to: items.map { ItemWatchQuery($0, for: self.subject) })
        return zip(items, found).compactMap { item, watch -> DriveItem? in
            // An item in the trash has no name.
            guard let watch, let state = watch.state, state.name != nil, state.role >= .editor,
                watch.path.dropLast().contains(folder.number)
            else { return nil }
            return item
        }
    }

    // MARK: Pages

    /// Returns a page of all current shares.
    ///
    /// The first page begins with the answered shares, and has at most 100 of the others from one
    /// sender, so that a flood doesn't hide everybody else's. Later pages walk through the lists
    /// that it has cut short. Their cursor has its bounds, to leave out what it had.
    package func sharePage(
        from cursor: ShareCursor? = nil, limit: Int = CatalogLimits.listPage
    ) async throws -> Page<Share, ShareCursor> {
        var page: Page<Share, ShareCursor>
        if let cursor {
            page = try await self.laterPage(from: cursor, limit: limit)
        } else {
            page = try await self.firstPage(limit: limit)
        }
        // Another share of a pending item may have been answered, and be on another page.
        var others: [Share] = []
        if !self.subject.teams.isEmpty, cursor != nil || page.hasMore {
            others = try await self.shares(of: page.items.map(\.notice.item)).shares
        }
        page.items = Self.resolving(page.items, by: page.items + others)
        return page
    }

    /// Narrows the page's bounds until all shares within them have been read, and fit.
    ///
    /// A share's *rank* is its sort key. The bounds are `end`, the last rank on the page, and
    /// `cuts`, the last rank of each sender who has too many pending shares. See `FirstSharePage`.
    private func firstPage(limit: Int) async throws -> Page<Share, ShareCursor> {
        let user = self.subject.user
        let queries = self.subject.recipients.map { SharesQuery(with: $0, for: user, limit: limit) }
        var (shares, first) = ([Share](), FirstSharePage())
        for case let read? in try await self.answers(to: queries) {
            let pending = read.items.filter { $0.state == .pending && $0.revoked == nil }
            for (sender, run) in Dictionary(grouping: pending, by: \.notice.sharedBy) {
                guard sender != user, run.count > Self.completeLimit, let last = run.last
                else { continue }
                first.cuts.append(self.rank(of: last))
            }
            // A key begins with its stage: 1 if anybody has answered, 2 if not, and 3 if revoked.
            if let stage = read.next?.bytes.first, stage < 3 {
                // This list has unread current shares, so the page must end at the last one read.
                // If none was read, the end is "0", which precedes every rank.
                let end: String? = read.items.last.map {
                    FirstSharePage.rank(of: $0, isPending: stage == 2, for: user)
                }
                first.end = min(first.end, end ?? "0")
            }
            shares += self.received(read.items)
        }
        let ranks: [String] = shares.map { self.rank(of: $0) }.filter { first.contains($0) }
        if ranks.count > limit { first.end = ranks.sorted()[limit - 1] }
        let cuts: [String] = first.cuts.filter { $0 < first.end }.sorted()
        // The cursor has space for only so many cuts. Ending the page at the first one that doesn't
        // fit makes that one and all later ones unnecessary.
        if cuts.count > FirstSharePage.maxCuts { first.end = cuts[FirstSharePage.maxCuts] }
        first.cuts = Array(cuts.prefix(FirstSharePage.maxCuts))
        var page = Page<Share, ShareCursor>(shares.filter { first.contains(self.rank(of: $0)) })
        page.next = self.recipients(beyond: first).first.map {
            ShareCursor(recipient: $0, after: nil, first: first)
        }
        return page
    }

    private func laterPage(
        from cursor: ShareCursor, limit: Int
    ) async throws -> Page<Share, ShareCursor> {
        var recipients = self.recipients(beyond: cursor.first).drop { $0 < cursor.recipient }
        var after = recipients.first == cursor.recipient ? cursor.after : nil
        var page = Page<Share, ShareCursor>()
        for _ in 0..<Self.queriesPerPage where page.count < limit {
            guard let recipient = recipients.first else { break }
            let query = SharesQuery(
                with: recipient, for: self.subject.user, after: after,
                limit: min(limit - page.count, Self.completeLimit))
            let read = try await self.access.query(query, deadline: self.deadline)
            let shares = self.received(read.items)
            page.items += shares.filter { !cursor.first.contains(self.rank(of: $0)) }
            after = read.next
            if after == nil { recipients.removeFirst() }
        }
        page.next = recipients.first.map {
            ShareCursor(recipient: $0, after: after, first: cursor.first)
        }
        return page
    }

    /// Returns in order the recipients that may have further shares.
    private func recipients(beyond first: FirstSharePage) -> [UserName] {
        self.subject.recipients.filter { !first.covers($0, for: self.subject.user) }.sorted()
    }

    private func rank(of share: Share) -> String {
        FirstSharePage.rank(of: share, for: self.subject.user)
    }

    // MARK: Combining

    /// Returns the shares that others have sent, ordered by item.
    private func received(_ shares: [Share], includesRevoked: Bool = false) -> [Share] {
        shares.filter {
            ($0.revoked == nil || includesRevoked) && $0.notice.sharedBy != self.subject.user
        }.sorted {
            let (a, b) = ($0.notice.item, $1.notice.item)
            return (a.drive, a.number) < (b.drive, b.number)
        }
    }

    /// Gives each share the user's answer to any current share of its item. Declining wins.
    private static func resolving(_ shares: [Share], by known: [Share]) -> [Share] {
        var answers: [DriveItem: ShareState] = [:]
        for share in known where share.revoked == nil && share.state != .pending {
            if answers[share.notice.item] != .declined { answers[share.notice.item] = share.state }
        }
        var shares = shares
        for index in shares.indices {
            shares[index].state = answers[shares[index].notice.item] ?? shares[index].state
        }
        return shares
    }
}
