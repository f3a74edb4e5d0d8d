import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Describes an item and, if they are wanted, the items in it, with a question for each page.
struct Listing {
    private static let pageItems = 1_000
    /// A listing fails if the folder changes meanwhile and has more items than this, or if more
    /// than `pageItems` were renamed past the listing. Clients then try again.
    private static let maxRememberedItems = 1_000_000
    /// The most locks that are shown for one item.
    private static let maxLocks = 16

    let drive: BucketName
    let folder: ItemPath
    let href: String
    let wanted: PropertyOperations.Wanted
    let hasChildren: Bool
    let request: DAVRequest
    /// What the folder is in.
    var mount: MountedItem?
    /// What is mounted in the folder.
    var mounts = FoundMounts.none
    var roomBytes: Int64?
    /// What clients show instead of the name of the item.
    var displayName: String?

    private let quirks: ClientQuirks
    private let device: SeenItems.Device?
    /// Whether the item is described in the listing of another folder, as a mount is.
    private var isEntry = false
    private var after: [UInt8]?
    private(set) var isAtEnd = false
    /// The folder's change when the first of several pages was read, and the items that came since.
    private var begun: VersionID?
    private var listed: Set<ItemNumber> = []

    init(
        drive: BucketName, folder: ItemPath, href: String, wanted: PropertyOperations.Wanted,
        hasChildren: Bool, request: DAVRequest
    ) {
        self.drive = drive
        self.folder = folder
        self.href = href
        self.wanted = wanted
        self.hasChildren = hasChildren
        self.request = request
        self.quirks = ClientQuirks(request.head)
        self.device = request.device(in: drive)
    }

    /// Adds the next page.
    mutating func add(to answer: inout MultiStatus) async throws(DAVProblem) {
        let isFirst = self.after == nil
        let page = try await self.page()
        let (place, children, hasMore) = (page.place, page.children, page.hasMore)
        if isFirst { try await self.describeTop(place, &answer) }
        for child in children {
            // Somebody has just made it. With two items of one name, a client would keep one of them.
            guard !self.mounts.present.contains(where: { $0.mount.name.key == child.name.key })
            else {
                throw DAVProblem(
                    Refusal(.unavailable, cause: "an item has the name of a mount"))
            }
            self.describe(
                child, in: place, at: self.path(of: child, named: child.name),
                as: page.role(child), &answer)
        }
        self.after = children.last?.name.key
        self.isAtEnd = !hasMore
        if hasMore, self.begun == nil { self.begun = place.item.change }
        guard let begun else { return }
        if self.listed.count < Self.maxRememberedItems {
            self.listed.formUnion(children.map(\.number))
        }
        if self.isAtEnd, begun != place.item.change {
            for item in try await self.missed(since: begun, in: place) {
                self.describe(item, in: place, at: self.path(of: item, named: item.name), &answer)
            }
        }
    }

    /// What got an earlier name while the pages were read. A client would delete its copy of what is missing.
    private mutating func missed(
        since change: VersionID, in place: LocatedItem
    ) async throws(DAVProblem) -> [Item] {
        var missed: [Item] = []
        var start: [ChangePlace] = []
        repeat {
            let query = ItemChangesQuery(
                below: self.folder, since: change, in: self.drive, for: self.request.subject,
                start: start)
            let request = self.request
            let changes = try await mappingErrors { () throws(DriveError) in
                try await request.drives.ask(query, deadline: request.deadline)
            }
            guard changes.isComplete, missed.count <= Self.pageItems,
                self.listed.count < Self.maxRememberedItems
            else {
                throw DAVProblem(Refusal(.unavailable, cause: "the folder changed too much"))
            }
            for case .item(let item) in changes.entries
            where item.folder == place.item.number && item.isPresent
                && self.listed.insert(item.number).inserted
            { missed.append(item) }
            start = changes.next
        } while !start.isEmpty
        return missed
    }

    /// The folder itself, and what is mounted in it.
    private func describeTop(
        _ place: LocatedItem, _ answer: inout MultiStatus
    ) async throws(DAVProblem) {
        let isOpen = place.item.isFolder && !self.href.hasByteSuffix("/")
        self.describe(place.item, in: place, at: isOpen ? self.href + "/" : self.href, &answer)
        guard self.hasChildren else { return }
        self.noteListing(of: place)
        for found in self.mounts.present {
            let (mount, item) = (found.mount, found.place.item)
            var listing = Listing(
                drive: mount.item.drive, folder: ItemPath(from: mount.item.number),
                href: self.path(of: item, named: mount.name), wanted: self.wanted,
                hasChildren: false, request: self.request)
            listing.mount = mount
            listing.isEntry = true
            listing.displayName = mount.name.description
            if self.wanted.needsRoom {
                listing.roomBytes = try await PropertyOperations.room(
                    in: mount.item.drive, self.request)
            }
            listing.describe(item, in: found.place, at: listing.href, &answer)
            listing.noteListing(of: found.place)
        }
    }

    private func noteListing(of place: LocatedItem) {
        // The client's dialogs list folders too, without tags.
        guard self.wanted.hasTags, let device else { return }
        self.request.seen.noteListing(of: SeenItems.State(place.item), by: device)
    }

    private func path(of item: Item, named name: ItemName) -> String {
        let top = self.href.hasByteSuffix("/") ? self.href : self.href + "/"
        return top + DAVPath.escaped(name.description) + (item.isFolder ? "/" : "")
    }

    private struct Page {
        let place: LocatedItem
        var children: [Item] = []
        var hasMore = false
        /// What the user may do with a child.
        let role: (Item) -> DriveRole
    }

    private func page() async throws(DAVProblem) -> Page {
        guard self.hasChildren else {
            guard let found = try await self.request.find(self.folder, in: self.drive),
                self.quirks.means(found.place, by: self.folder)
            else { throw .notFound }
            return Page(place: found.place) { _ in found.role }
        }
        let query = ChildrenQuery(
            of: self.folder, in: self.drive, for: self.request.subject, after: self.after,
            limit: Self.pageItems)
        let page = try await mappingErrors { () throws(DriveError) in
            try await self.request.drives.ask(query, deadline: self.request.exchange.deadline)
        }
        guard page.folder.isPresent, self.quirks.means(page.folder, by: self.folder) else {
            throw .notFound
        }
        return Page(place: page.folder, children: page.children, hasMore: page.hasMore) {
            page.role(on: $0)
        }
    }

    private func describe(
        _ item: Item, in place: LocatedItem, at href: String, as role: DriveRole? = nil,
        _ answer: inout MultiStatus
    ) {
        let isSelf = item.number == place.item.number
        let ancestors = isSelf ? place.ancestors : place.ancestors + [item.number]
        let nameCount = self.folder.names.count + (isSelf ? 0 : 1)
        let locks = self.request.locks.with { (table, now) -> [ActiveLock] in
            guard !table.isEmpty else { return [] }
            return table.locks(on: ancestors, in: self.drive, at: now).prefix(Self.maxLocks).map {
                ActiveLock($0, seenAt: href, nameCount: nameCount, ancestors: ancestors, now: now)
            }
        }
        var view = ItemView(
            item: item, id: self.request.syncID(of: item, in: self.drive), owner: place.owner,
            role: role ?? place.role, mount: self.mount, locks: locks, roomBytes: self.roomBytes,
            displayName: isSelf ? self.displayName : nil)
        if isSelf, !self.isEntry {
            // Clients poll this tag of their top folder, so a refusal must not change it.
            view.tag = self.mounts.tag(of: item)
        } else if item.isFolder, let device {
            view.tag = self.request.seen.tag(item.davTag, of: item.number, for: device)
        }
        view.modified = self.quirks.time(item.modified)
        PropertyOperations.describe(view, at: href, self.wanted, in: &answer)
    }
}
