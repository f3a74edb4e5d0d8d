import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// Lists the grants and links of several drives, drive by drive, and grants first.
extension UserDrives {
    /// The number of drives that are read together. Each may answer with a full page.
    private static let drivesPerStep = 100
    /// The number of items that are looked up together. Their paths may have 2 MB.
    private static let itemsPerStep = 128

    /// Returns a page of the grants and links in the drives that the user owns, and of their own
    /// links in the others that they have as a whole. Deleted items are left out.
    package func sharedByUser(after cursor: ItemShare.Cursor?, limit: Int) async throws
        -> Page<ItemShare, ItemShare.Cursor>
    {
        let user = self.subject.user
        let drives = try await self.wholeDrives().inPageOrder(own: user.drive, from: cursor?.drive)
        let usages = try await self.answers(to: drives.map { DriveQuery($0, for: self.subject) })
        let owned = Set(zip(drives, usages).filter { $0.1?.owner == user.owner }.map { $0.0 })
        let sources = drives.map {
            Source(
                grants: owned.contains($0) ? GrantsQuery(on: nil, in: $0, for: self.subject) : nil,
                links: AllShareLinksQuery(in: $0, for: self.subject))
        }
        return try await self.page(of: sources, after: cursor, limit: limit) {
            $0.creator == user || owned.contains($0.item.drive)
        }
    }

    /// Returns a page of the grants and links in some drives that meet a condition, and that the
    /// subject may change.
    package func changeableShares(
        in drives: [BucketName], after cursor: ItemShare.Cursor? = nil,
        limit: Int = CatalogLimits.listPage, where isWanted: (ItemShare.Access) -> Bool
    ) async throws -> Page<ItemShare, ItemShare.Cursor> {
        let drives = drives.inPageOrder(own: self.subject.user.drive, from: cursor?.drive)
        // Ask as the owner, because the manager of a folder can't list the grants below it. So
        // nothing may be returned without a check of the subject's role on its item. That includes
        // the cursor, which names an item and a recipient or link, and whether there is one.
        let opened = await drives.concurrentResults(limit: DriveAccess.maxCalls) {
            try await self.access.open($0, deadline: self.deadline).bucket.owner
        }
        var sources: [Source] = []
        for (drive, result) in zip(drives, opened) {
            guard let text = try result.unlessRefused()?.text, let owner = UserName(text) else {
                continue
            }
            let all = OwnerQueries(about: drive, ownedBy: owner)
            sources.append(Source(grants: all.grants, links: all.links))
        }
        // One more than the limit shows that another page follows.
        var read = try await self.page(
            of: sources, after: cursor, limit: limit + 1, where: isWanted)
        var shares = try await self.changeable(among: read.items)
        while Self.fittingCount(of: shares, limit: limit) == shares.count, let after = read.next {
            read = try await self.page(
                of: Array(sources.drop { $0.drive != after.drive }), after: after,
                limit: CatalogLimits.listPage, where: isWanted)
            shares += try await self.changeable(among: read.items)
        }
        let count = Self.fittingCount(of: shares, limit: limit)
        var page = Page<ItemShare, ItemShare.Cursor>(Array(shares.prefix(count)))
        if shares.count > count { page.next = ItemShare.Cursor(after: shares[count - 1].access) }
        return page
    }

    /// Returns whether a drive is known to have at most so many grants and links. The count is the
    /// owner's, so it may only decide how to read them.
    package func hasAtMost(_ count: Int, sharesIn drive: BucketName) async throws -> Bool {
        let usage = try await self.access.usage(of: drive, deadline: self.deadline)
        // Unfinished uploads count too.
        return usage.map { $0.row.auxiliaryItems <= count } ?? false
    }

    /// Returns how many of the first shares fit on a page. One always does.
    private static func fittingCount(of shares: [ItemShare], limit: Int) -> Int {
        var sizeBytes = 0
        return shares.prefix(limit).prefix { share in
            sizeBytes += share.located.encoded.count
            return sizeBytes <= CatalogLimits.pageBytes
        }.count
    }

    private func changeable(among shares: [ItemShare]) async throws -> [ItemShare] {
        let own = try await self.ownLinks(among: shares.filter { $0.located.role != .manager })
        return shares.compactMap { share -> ItemShare? in
            if share.located.role == .manager { return share }
            guard case .link(let link) = share.access else { return nil }
            return own[link.token]
        }
    }

    /// Returns the links that the subject has created and still controls, with their states. The
    /// drive decides whether a team's editors control their own links.
    private func ownLinks(among shares: [ItemShare]) async throws -> [TokenHash: ItemShare] {
        var seen: Set<DriveItem> = []
        let created = shares.filter { share in
            guard case .link(let link) = share.access else { return false }
            return link.creator == self.subject.user && seen.insert(link.item).inserted
        }
        let lists = await created.concurrentResults(limit: DriveAccess.maxCalls) { share in
            try await self.access
                .drive(share.access.item.drive, for: self.subject, deadline: self.deadline)
                .shares(of: share.located)
        }
        var links: [TokenHash: ItemShare] = [:]
        for share in try lists.flatMap({ try $0.get() }) {
            if case .link(let link) = share.access { links[link.token] = share }
        }
        return links
    }

    private struct Source {
        let grants: GrantsQuery?
        let links: AllShareLinksQuery

        var drive: BucketName { self.links.drive }
    }

    /// Reads a page, and leaves out the shares whose items are deleted or hidden from the subject.
    /// It ends with the share that exceeds `CatalogLimits.pageBytes`.
    private func page(
        of sources: [Source], after cursor: ItemShare.Cursor?, limit: Int,
        where isWanted: (ItemShare.Access) -> Bool
    ) async throws -> Page<ItemShare, ItemShare.Cursor> {
        var (found, isCut) = ([ItemShare.Access](), false)
        // One more than the limit shows that another page follows.
        for step in sources.batches(of: Self.drivesPerStep) where found.count <= limit && !isCut {
            let read = try await self.read(step, after: cursor, limit: limit + 1, where: isWanted)
            (found, isCut) = (found + read.shares, read.isCut)
        }
        var page = Page<ItemShare, ItemShare.Cursor>()
        guard !found.isEmpty else { return page }
        if found.count > limit || isCut {
            page.next = found.prefix(limit).last.map(ItemShare.Cursor.init(after:))
        }
        let rules = try await self.access.query(DriveRulesQuery(), deadline: self.deadline).links
        var sizeBytes = 0
        for step in Array(found.prefix(limit)).batches(of: Self.itemsPerStep) {
            let items = try await self.locatedItems(of: step.map(\.item))
            for var access in step {
                guard let located = items[access.item] else { continue }
                if sizeBytes > CatalogLimits.pageBytes {
                    page.next = page.last.map { ItemShare.Cursor(after: $0.access) }
                    return page
                }
                if case .link(let link) = access { access = .link(rules.limiting(link)) }
                page.items.append(ItemShare(access: access, located: located))
                sizeBytes += located.encoded.count
            }
        }
        return page
    }

    /// Returns up to `limit` grants and as many links of each drive. Grants come with their paths,
    /// so the result is cut after a drive whose grants have filled a page.
    private func read(
        _ sources: [Source], after cursor: ItemShare.Cursor?, limit: Int,
        where isWanted: (ItemShare.Access) -> Bool
    ) async throws -> (shares: [ItemShare.Access], isCut: Bool) {
        var (grantQueries, linkQueries) = ([GrantsQuery](), [AllShareLinksQuery]())
        for source in sources {
            let start = cursor?.drive == source.drive ? cursor : nil
            var links = source.links
            if let start, start.isLink {
                links.after = start.key
            } else if var grants = source.grants {
                grants.after = start?.key
                grantQueries.append(grants)
            }
            linkQueries.append(links)
        }
        var sizes: [BucketName: Int] = [:]
        func isFull(_ drive: BucketName) -> Bool {
            sizes[drive, default: 0] > CatalogLimits.pageBytes
        }
        let grants: [[ItemShare.Access]] = try await self.elements(
            of: grantQueries, limit: limit, until: { isFull($0.drive) }
        ) {
            (query: GrantsQuery, row: ItemGrant) -> ItemShare.Access? in
            let item = DriveItem(row.located.item.number, in: query.drive)
            let access = ItemShare.Access.grant(row.grant, to: row.recipient, on: item)
            guard isWanted(access) else { return nil }
            sizes[query.drive, default: 0] += row.encoded.count
            return access
        }
        let whole = sources.prefix { !isFull($0.drive) }.count
        let links: [[ItemShare.Access]] = try await self.elements(
            of: Array(linkQueries.prefix(whole)), limit: limit, until: { _ in false }
        ) {
            (_: AllShareLinksQuery, link: ShareLink) -> ItemShare.Access? in
            isWanted(.link(link)) ? .link(link) : nil
        }
        let byDrive = Dictionary(grouping: (grants + links).joined(), by: \.item.drive)
        return (
            sources.prefix(whole + 1).flatMap { byDrive[$0.drive] ?? [] }, whole < sources.count
        )
    }
}
