import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Produces the `PROPFIND` entries of an item and optionally its children, one page at a time.
///
/// Each page is a separate query in the order of names, so the folder can change in between. If
/// z.txt is renamed to a.txt after the first page, no page has it, and a sync client would delete
/// its copy. So the listing remembers the items that it has sent. If the folder has changed by the
/// last page, it appends those that it has missed, or else fails.
struct Listing {
    private static let pageItems = 1_000
    /// The most items tracked to detect concurrent renames. The listing fails, and the client
    /// retries, if a larger folder changes during it or if it misses more than `pageItems` items.
    private static let maxRememberedItems = 1_000_000

    let drive: BucketName
    let folder: ItemPath
    /// Percent-encoded, so that it needs no escaping in XML.
    let href: String
    let wanted: PropertySelection
    let hasChildren: Bool
    let request: DAVRequest
    /// The mount that contains the folder.
    var mount: MountedItem?
    /// The mounts in the folder.
    var mounts = FoundMounts.none
    var availableBytes: Int64?
    /// The user's favorites, if the client asks for them.
    var favorites: Set<DriveItem> = []
    /// Overrides the item's name in `displayname`.
    var displayName: String?
    /// Whether the folder is the topmost one that a sync client syncs.
    var isSyncRoot = false
    /// The answer to `query(of:for:)`, if it was read together with those of other items.
    var prefetched: FolderPage?

    private let quirks: ClientQuirks
    private let linkPrefix: String?
    /// The ETags on the current page that differ for this client.
    private var etags: [DriveItem: String] = [:]
    /// Whom the items on the current page are shared with.
    private var sharees: [ItemNumber: [Sharee]] = [:]
    /// Whether the item is an entry in another folder's listing, as a mount is.
    private var isEntry = false
    /// The locks of the listed files, if the client asks for them.
    private var appLocks: [ItemNumber: AppLock] = [:]
    private var driveDetails: (ownerName: String?, allowsMemberLink: Bool) = (nil, false)
    private var after: [UInt8]?
    private(set) var isAtEnd = false
    /// The folder's change number at the first of several pages, and the items listed since.
    private var begun: VersionID?
    private var listed: Set<ItemNumber> = []

    init(
        drive: BucketName, folder: ItemPath, href: String, wanted: PropertySelection,
        hasChildren: Bool, request: DAVRequest
    ) {
        self.drive = drive
        self.folder = folder
        self.href = href
        self.wanted = wanted
        self.hasChildren = hasChildren
        self.request = request
        self.quirks = ClientQuirks(request.head)
        self.linkPrefix =
            wanted.includes(.privateLink) ? request.exchange.url(of: SyncID.linkPrefix) : nil
    }

    /// Returns a query for an item with its locks, but without its children.
    static func query(of item: DriveItem, for subject: Subject) -> ChildrenQuery {
        ChildrenQuery(of: ItemPath(from: item.number), in: item.drive, for: subject, limit: 0)
    }

    /// Adds the next page to the response.
    mutating func add(to response: inout MultiStatus) async throws {
        let isFirst = self.after == nil
        let page = try await self.page()
        self.sharees = try await self.findSharees(on: page, includingFolder: isFirst)
        let (located, children, hasMore) = (page.located, page.children, page.hasMore)
        try await self.note(
            isFirst
                ? ListedPage(
                    children: children, folder: located, isSyncRoot: self.isSyncRoot,
                    mounts: self.mounts.present) : ListedPage(children: children))
        await self.findAppLocks(of: located.item.isFolder ? children : [located.item], page.locks)
        try await self.findDriveDetails(of: located)
        let plan = self.plan(isLocked: false)
        if isFirst { try await self.describeTop(page, plan, &response) }
        let mounted = Set(self.mounts.present.map(\.mount.name.key))
        // The item was just created. Given two entries with one name, a client would drop one.
        guard mounted.isEmpty || !children.contains(where: { mounted.contains($0.name.key) }) else {
            throw DAVProblem(
                Refusal(.unavailable, cause: "an item has the same name as a mounted share"))
        }
        self.after = children.last?.name.key
        self.isAtEnd = !hasMore
        if hasMore, self.begun == nil { self.begun = located.item.change }
        // The response keeps a copy of this listing, so changing the set later would copy it.
        if self.begun != nil, self.listed.count < Self.maxRememberedItems {
            self.listed.formUnion(children.map(\.number))
        }
        self.describe(children: page, plan, &response)
        if let begun, self.isAtEnd, begun != located.item.change {
            let missed = try await self.missed(since: begun, in: located)
            try await self.note(ListedPage(children: missed))
            let late = Page(located: located, children: missed, role: { _ in located.role })
            self.describe(children: late, plan, &response)
        }
    }

    /// Returns the items that moved to an already listed position during the listing. A client
    /// would delete its copy of a missing item.
    private mutating func missed(
        since change: VersionID, in located: LocatedItem
    ) async throws -> [Item] {
        var missed: [Item] = []
        var start: [ChangePosition] = []
        let deadline = self.request.deadline
        repeat {
            let query = ItemChangesQuery(
                below: self.folder, since: change, in: self.drive, for: self.request.subject,
                start: start)
            let changes = try await self.request.drives.query(query, deadline: deadline)
            guard changes.isComplete, missed.count <= Self.pageItems,
                self.listed.count < Self.maxRememberedItems
            else {
                throw DAVProblem(
                    Refusal(.unavailable, cause: "the folder changed too much during the listing"))
            }
            for case .item(let item) in changes.entries
            where item.folder == located.item.number && item.isPresent
                && self.listed.insert(item.number).inserted
            { missed.append(item) }
            start = changes.next
        } while !start.isEmpty
        return missed
    }

    /// Adds the folder itself and its mounts.
    private func describeTop(
        _ page: Page, _ plan: PropertyPlan, _ response: inout MultiStatus
    ) async throws {
        let located = page.located
        let isOpen = located.item.isFolder && !self.href.hasByteSuffix("/")
        var driveCreated: Timestamp?
        if self.wanted.includesFingerprint {
            driveCreated = try await self.request.drive(self.drive).open().bucket.created
        }
        var media: MediaDetails?
        if case .named(let names) = self.wanted, names.contains(LiveProperty.photoSizeName),
            located.item.mayHaveThumbnail, located.role >= .viewer
        {
            media = try await self.request.query(
                MediaDetailsQuery(of: self.folder, in: self.drive, for: self.request.subject))
        }
        let href = isOpen ? self.href + "/" : self.href
        var view = self.view(
            of: located.item, in: located, locks: page.locks(located.item), href: href)
        (view.driveCreated, view.media) = (driveCreated, media)
        (view.appLock == nil ? plan : self.plan(isLocked: true))
            .describe(view, at: href, in: &response)
        guard self.hasChildren else { return }
        let drives = self.wanted.needsQuota ? self.mounts.present.map(\.mount.item.drive) : []
        let available = try await PropertyMethods.availableBytes(in: drives, self.request)
        for found in self.mounts.present {
            let (mount, item) = (found.mount, found.located.item)
            var listing = Listing(
                drive: mount.item.drive, folder: ItemPath(from: mount.item.number),
                href: self.path(of: item, named: mount.name), wanted: self.wanted,
                hasChildren: false, request: self.request)
            listing.mount = mount
            try await listing.findDriveDetails(of: found.located)
            listing.isEntry = true
            listing.etags = self.etags
            listing.favorites = self.favorites
            listing.displayName = mount.name.description
            listing.availableBytes = available[mount.item.drive]
            listing.prefetched = found.page
            await listing.findAppLocks(of: [item]) { _ in found.locks }
            let locks = self.wanted.needsLocks ? try await listing.page().locks(item) : []
            let view = listing.view(of: item, in: found.located, locks: locks, href: listing.href)
            (view.appLock == nil ? plan : self.plan(isLocked: true))
                .describe(view, at: listing.href, in: &response)
        }
    }

    private mutating func findAppLocks(of items: [Item], _ locks: (Item) -> [Lock]) async {
        guard self.wanted.needsAppLocks else { return }
        for item in items where !locks(item).isEmpty {
            let lock = await AppLock.of(item, among: locks(item), for: self.request)
            self.appLocks[item.number] = lock
        }
    }

    private mutating func findDriveDetails(of located: LocatedItem) async throws {
        self.driveDetails.ownerName = await self.request.ownerName(of: located, for: self.wanted)
        self.driveDetails.allowsMemberLink = try await self.request.allowsMemberLink(
            to: located, in: self.drive, for: self.wanted)
    }

    /// Finds out whom a page's items are shared with. For a desktop client this takes no query.
    private func findSharees(
        on page: Page, includingFolder: Bool
    ) async throws -> [ItemNumber: [Sharee]] {
        guard self.wanted.needsSharees, page.located.role == .manager else { return [:] }
        var (granted, linked) = (page.granted, page.linked)
        let (number, isDetailed) = (page.located.item.number, !self.quirks.isDesktopSync)
        if includingFolder, isDetailed, number != .root {
            granted.insert(number, at: 0)
            let links = try await self.request.query(
                ShareLinksQuery(to: self.folder, in: self.drive, for: self.request.subject))
            if !links.isEmpty { linked.append(number) }
        }
        var lookup = ShareeLookup(self.request)
        return try await lookup.sharees(
            granted: granted, linked: linked, in: self.drive, withNames: isDetailed)
    }

    /// Reports a page to a sync client's hooks.
    private mutating func note(_ page: ListedPage) async throws {
        if !self.hasChildren, self.wanted.includes(.sharePermissions), let top = page.folder {
            await self.request.device(in: self.drive)?.didOpenDetails(of: top.item)
        }
        // The client's folder pickers list folders too, but without ETags.
        guard self.hasChildren, self.wanted.includes(.dav("getetag")) else { return }
        self.etags = try await self.request.device(in: self.drive)?.willList(page) ?? [:]
    }

    /// The beginning of each child's `href`.
    private var childPrefix: [UInt8] {
        Array(self.href.utf8) + (self.href.hasByteSuffix("/") ? [] : [UInt8(ascii: "/")])
    }

    private func path(of item: Item, named name: ItemName) -> String {
        var path = self.childPrefix
        Self.append(name, isFolder: item.isFolder, to: &path)
        return String(repairing: path)
    }

    private static func append(_ name: ItemName, isFolder: Bool, to path: inout [UInt8]) {
        PercentCoding.append(name.utf8, to: &path)
        if isFolder { path.append(UInt8(ascii: "/")) }
    }

    private struct Page {
        let located: LocatedItem
        var children: [Item] = []
        var hasMore = false
        /// The children with grants, and those with links.
        var granted: [ItemNumber] = []
        var linked: [ItemNumber] = []
        /// Returns the user's role on a child.
        let role: (Item) -> DriveRole
        /// Returns the locks that cover the item or a child.
        var locks: (Item) -> [Lock] = { _ in [] }
    }

    private func page() async throws -> Page {
        if let page = self.prefetched {
            let locks = page.locks(at: self.request.drives.clusterTime)
            return Page(located: page.folder, role: page.role(on:), locks: locks)
        }
        guard self.hasChildren || self.wanted.needsLocks || self.wanted.needsAppLocks else {
            guard let found = try await self.request.find(self.folder, in: self.drive),
                self.quirks.matches(found.located, by: self.folder)
            else { throw DAVProblem.notFound }
            return Page(located: found.located, role: { _ in found.role })
        }
        let page = try await self.request.drive(self.drive)
            .page(
                of: self.folder, after: self.after, limit: self.hasChildren ? Self.pageItems : 0,
                withSharing: self.wanted.needsSharees)
        guard page.folder.isPresent, self.quirks.matches(page.folder, by: self.folder) else {
            throw DAVProblem.notFound
        }
        return Page(
            located: page.folder, children: page.children.items, hasMore: page.children.hasMore,
            granted: page.shared, linked: page.linked,
            role: page.role(on:), locks: page.locks(at: self.request.drives.clusterTime))
    }

    private func plan(isLocked: Bool) -> PropertyPlan {
        // The sync engine skips the properties with status 404, which are a fifth of a listing.
        PropertyPlan(
            isLocked ? self.wanted : self.wanted.withoutLockDetails,
            isMinimal: self.quirks.isSyncEngine && self.hasChildren)
    }

    private func describe(children page: Page, _ plan: PropertyPlan, _ response: inout MultiStatus)
    {
        let ifLocked = self.appLocks.isEmpty ? plan : self.plan(isLocked: true)
        let prefix = self.childPrefix
        // No closure in here may capture the listing, which would copy it for each file.
        response.add(count: page.children.count) { index, xml in
            let child = page.children[index]
            let (name, isFolder, locks) = (child.name, child.isFolder, page.locks(child))
            let view = self.view(
                of: child, in: page.located, as: page.role(child), locks: locks,
                href: locks.isEmpty ? "" : self.path(of: child, named: name))
            (view.appLock == nil ? plan : ifLocked).write(view, to: &xml) { xml in
                xml.plain { path in
                    path.append(bytes: prefix)
                    Self.append(name, isFolder: isFolder, to: &path)
                }
            }
        }
    }

    /// Returns what an item's properties are computed from.
    ///
    /// - Parameter href: The item's path, which only its locks need.
    private func view(
        of item: Item, in located: LocatedItem, as role: DriveRole? = nil, locks: [Lock],
        href: String
    ) -> ItemView {
        let isSelf = item.number == located.item.number
        // An office application would take its own user's lock for somebody else's.
        var active: [ActiveLock] = []
        for lock in locks where !self.request.subject.isExempt(from: lock) {
            active.append(
                ActiveLock(
                    lock, seenAt: href, nameCount: self.folder.names.count + (isSelf ? 0 : 1),
                    ancestors: located.ancestors + (isSelf ? [] : [item.number]),
                    now: self.request.drives.clusterTime))
        }
        // Clients poll the ETag of their root folder, so a refused change must not alter it.
        let etag: String? =
            isSelf && !self.isEntry
            ? self.mounts.etag(of: item) : self.etags[DriveItem(item.number, in: self.drive)]
        var view = ItemView(
            item, id: self.request.syncID(of: item, in: self.drive), owner: located.owner,
            role: role ?? located.role, mount: self.mount)
        view.appLock = self.appLocks[item.number]
        view.locks = active
        view.isFavorite = self.favorites.contains(DriveItem(item.number, in: self.drive))
        view.sharees = self.sharees[item.number] ?? []
        view.linkPrefix = self.linkPrefix
        view.availableBytes = self.availableBytes
        view.ownerName = self.driveDetails.ownerName
        view.allowsMemberLink = self.driveDetails.allowsMemberLink
        view.displayName = isSelf ? self.displayName : nil
        view.etag = etag
        view.modified = self.quirks.time(item.modified)
        return view
    }
}
