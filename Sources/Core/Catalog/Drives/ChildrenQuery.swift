import OrderedStorage
import Primitives
import Wire

/// Returns one page of a folder's children, ordered by `ItemName.key`.
@Wire public struct ChildrenQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 65, mayAnswerFromMemory: false)

    @Label("of") public let folder: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// The `ItemName.key` of the previous page's last child, or `nil` for the first page.
    @Limit(CatalogLimits.itemKeyBytes.upperBound) public private(set) var after: [UInt8]?
    @Limit(CatalogLimits.itemPage) public private(set) var limit: Int = CatalogLimits.itemPage
    /// Whether to find out which children are shared. Only managers learn that.
    public var withSharing = false
    /// Whether the caller wants only folders. It still gets files from a drive that awaits
    /// `DriveMigration.spellings`. The cluster must have `ClusterVersion.release04`.
    public var mayOmitFiles = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> FolderPage {
        let target = try drive.require(self.folder, for: self.subject, trash: .visible)
        let folder = target.item
        let access = target.access
        var page = FolderPage(folder: target.located)
        let row = try drive.row()
        // The caller drops expired locks, since log time stands still in an idle group.
        let locks = try LockView(view, self.drive, row, at: Timestamp(milliseconds: 0))
        if target.path.isPresent { page.locks = try locks.covering(target.path.items) }
        guard folder.isFolder, self.limit > 0 else { return page }
        // A role on a child may take a lookup for each team.
        let maxCount = CatalogLimits.rowsPerPage / (self.subject.teams.count + 1)
        var budget = PageBudget(min(self.limit, maxCount), in: view)
        // The APIs give each child's whole path.
        budget.extraBytesPerElement = page.folder.folders.reduce(folder.name.utf8.count) {
            $0 + $1.name.utf8.count
        }
        if self.mayOmitFiles, row?.derived.migrations.hasFinished(.spellings) == true {
            page.children = try self.subfolders(of: folder.number, budget, in: view)
        } else {
            page.children = try self.children(of: folder.number, budget, in: drive)
        }
        if access.role < .manager {
            page.roles = try drive.roles(of: self.subject, on: page.children.items)
                .filter { $0.value > access.role }
        }
        if self.withSharing, access.role == .manager {
            page.shared = try drive.items(among: page.children.items, in: Tables.grants)
            page.linked = try drive.items(among: page.children.items, in: Tables.linksByItem)
        }
        page.locks += try locks.on(page.children.items, of: target.path.items)
        return page
    }

    private func children(
        of folder: ItemNumber, _ budget: PageBudget, in drive: DriveView
    ) throws -> Page<Item, KeySuffix> {
        let (rows, policy) = (Tables.children(of: folder, in: self.drive), try drive.scanPolicy())
        return try budget.page(at: rows, after: self.after, isVerbatim: policy == nil) {
            (row) throws(StoreError) in
            var item = try row.value()
            try drive.addVerdict(to: &item, under: policy)
            return item
        }
    }

    private func subfolders(
        of folder: ItemNumber, _ budget: PageBudget, in view: CatalogView
    ) throws -> Page<Item, KeySuffix> {
        try budget.page(at: Tables.subfolders.prefix(self.drive, folder), after: self.after) {
            (row) throws(StoreError) -> Item? in
            let location = ItemLocation.child(of: folder, key: try row.fields().2)
            guard let item = try view.get(Tables.items[self.drive, location]), item.isFolder else {
                throw .corrupt("drive \(self.drive) lacks a subfolder that its index has")
            }
            return item
        }
    }

    /// Encoding the children only to measure them would take a tenth of a listing's time.
    public static func sizeBytes(of page: FolderPage) -> Int {
        let fixedBytes = 320
        var rest = page
        rest.children = Page()
        return page.children.reduce(rest.encoded.count) { sum, child in
            sum + fixedBytes + child.name.utf8.count + child.properties.count
                + (child.file?.head.attributes.sizeBytes ?? 0)
        }
    }
}

/// A folder and one page of its children.
@Wire public struct FolderPage: WireMessage, Equatable {
    /// The requested item. If it is a file, there are no children.
    public let folder: LocatedItem
    /// Never empty if more follow, since no child is skipped.
    public fileprivate(set) var children = Page<Item, KeySuffix>()
    /// The children that have grants of their own. See `ChildrenQuery.withSharing`.
    @Limit(CatalogLimits.itemPage) public fileprivate(set) var shared: [ItemNumber] = []
    /// The children that have links.
    @Limit(CatalogLimits.itemPage) public fileprivate(set) var linked: [ItemNumber] = []
    /// The user's roles on those children where they exceed the role on the folder.
    @Limit(CatalogLimits.itemPage) fileprivate var roles: [ItemNumber: DriveRole] = [:]

    /// Returns the user's effective role on one of `children`.
    public func role(on child: Item) -> DriveRole { self.roles[child.number] ?? self.folder.role }

    /// The locks that cover the folder, and those on `children`. Some may have expired.
    @Limit(CatalogLimits.claimsPerDrive) fileprivate var locks: [Lock] = []

    /// Returns a function that gives the unexpired locks that cover the folder or one of
    /// `children`, from the top down. Of those on the folder and above, it gives only the nearest
    /// `CatalogLimits.locksPerItem`, since a listing repeats them for each child.
    public func locks(at now: Timestamp) -> (Item) -> [Lock] {
        let locks = self.locks.filter { $0.expires > now }
        guard !locks.isEmpty else { return { _ in [] } }
        let children = Set(self.children.map(\.number))
        let covering = Array(
            locks.filter { !children.contains($0.item) }.suffix(CatalogLimits.locksPerItem))
        let inherited = covering.filter(\.options.isDeep)
        let own = Dictionary(grouping: locks, by: \.item)
        return { children.contains($0.number) ? inherited + (own[$0.number] ?? []) : covering }
    }
}
