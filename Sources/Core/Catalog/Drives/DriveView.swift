import OrderedStorage
import Primitives

/// Read-only access to the items and permissions of one drive.
///
/// Reads throw a `StoreError` if the store fails or a row is corrupt.
///
/// A user's access to an item is the strongest role that they or their teams have on the drive, on
/// the item or on any folder above it, capped by the scope of their session or link. It also has a
/// starting point in time: a share doesn't reveal what was deleted or overwritten earlier.
///
/// For example, Anna deletes `/Plans/old.txt` and then shares `/Plans` with Ben. Ben can read the
/// folder, but doesn't see `old.txt` in its trash.
@Memberwise public struct DriveView {
    @Label("_") let view: CatalogView
    @Label("_") let name: BucketName
    /// Modified folders whose rows haven't been written yet.
    @Label("_") private var folders: ChangedFolders?
    @Label("_") private var grants: GrantCache?
    /// The owner, if it has been read already.
    @Label("ownedBy") private var knownOwner: OwnerID?
    /// The items whose grants are disregarded. Only an `ItemAccessQuery` has any.
    var itemsWithoutGrants: [ItemNumber] = []

    /// Returns the drive's row, or `nil` if the drive doesn't exist.
    public func row() throws(StoreError) -> Drive? { try self.view.get(Tables.drives[self.name]) }

    /// Returns the drive's owner, or `nil` if the drive doesn't exist.
    func owner() throws(StoreError) -> OwnerID? {
        if let knownOwner { return knownOwner }
        return try self.view.bucket(self.name).flatMap { $0.isDrive ? $0.owner : nil }
    }

    /// Returns a view that remembers the owner, or `nil` if the drive doesn't exist.
    func opened() throws(StoreError) -> DriveView? {
        try self.owner().map { DriveView(self.view, self.name, ownedBy: $0) }
    }

    /// Returns the subject's access to an item, or `nil` if they may not know that it exists.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    func access(of subject: Subject, to items: [Item]) throws(StoreError) -> ItemAccess? {
        let rights = try self.rights(of: subject, to: items)
        return rights.flatMap { $0.role >= .viewer ? $0 : nil }
    }

    /// Computes the subject's effective permissions on an item, for both reads and writes. Unlike
    /// `access`, this also returns the permissions of uploaders.
    func rights(of subject: Subject, to items: [Item]) throws(StoreError) -> ItemAccess? {
        let rights = try self.rightsWithoutScope(of: subject, to: items)
        guard let rights, let scope = subject.scope else { return rights }
        return rights.within(scope, items, in: self.name)
    }

    func rightsWithoutScope(
        of subject: Subject, to items: [Item]
    ) throws(StoreError) -> ItemAccess? {
        guard let owner = try self.owner() else { return nil }
        var rights = subject.role(inDriveOf: owner).map { ItemAccess($0, inDriveOf: owner) }
        if owner == subject.user.owner { return rights }
        let recipients = subject.recipients
        var firstDeletion: VersionID?
        for item in items {
            // An item that was moved into a shared folder doesn't bring its earlier history along.
            // This comes before the item's own grants, which may reach further back.
            if let moved = item.shared { rights?.narrow(to: moved) }
            for grant in try self.grants(on: item.number, to: recipients) {
                if rights == nil {
                    rights = ItemAccess(grant, on: item.number, ownedBy: owner)
                } else {
                    rights?.add(grant, on: item.number, belowDeletionAt: firstDeletion)
                }
            }
            // Remember the deletion, so that an older grant below it doesn't reveal this folder.
            if case .deleted = item.state {
                firstDeletion = min(item.placedChange, firstDeletion ?? item.placedChange)
            }
        }
        return rights
    }

    private func grants(
        on item: ItemNumber, to recipients: [UserName]
    ) throws(StoreError) -> [Grant] {
        if let known = try self.grants?.grants(on: item, to: recipients) { return known }
        var grants: [Grant] = []
        for recipient in recipients {
            if let grant = try self.grant(on: item, to: recipient) { grants.append(grant) }
        }
        self.grants?.remember(grants, on: item)
        return grants
    }

    /// Returns a grant, unless it has expired in log time. An idle group's time stands still, but
    /// its leader proposes `ExpireRows` whenever a row is due, which advances it.
    func grant(on item: ItemNumber, to recipient: UserName) throws(StoreError) -> Grant? {
        if self.itemsWithoutGrants.contains(item) { return nil }
        let grant = try self.view.get(Tables.grants[self.name, item, recipient])
        guard let expires = grant?.expires, let now = try self.view.applied()?.time else {
            return grant
        }
        return expires > now ? grant : nil
    }

    /// Returns the strongest role granted to the subject directly on each item, capped by their
    /// scope. Items without grants are skipped without a lookup.
    func roles(
        of subject: Subject, on items: [Item]
    ) throws(StoreError) -> [ItemNumber: DriveRole] {
        var roles: [ItemNumber: DriveRole] = [:]
        for shared in try self.items(among: items, in: Tables.grants) {
            for recipient in subject.recipients {
                guard let grant = try self.grant(on: shared, to: recipient) else { continue }
                let role = min(grant.role, subject.scope?.role ?? grant.role)
                roles[shared] = max(roles[shared] ?? role, role)
            }
        }
        return roles
    }

    /// Returns the numbers of those `items` that have a row, in ascending order. It seeks from one
    /// such item to the next, so the others cost no lookup.
    func items<Rest, Value>(
        among items: [Item], in table: Table<Key3<InBucket, ItemNumber, Rest>, Value>
    ) throws(StoreError) -> [ItemNumber] {
        let cursor = self.view.scan(table.prefix(self.name))
        var found: [ItemNumber] = []
        var rest = items.map(\.number).sorted()[...]
        while let next = rest.first {
            cursor.seek(table.prefix(self.name, next))
            guard let number = try cursor.next()?.fields().1 else { break }
            rest = rest.drop { $0 < number }
            if rest.first == number { found.append(rest.removeFirst()) }
        }
        return found
    }

    /// Returns how many leading `steps` still form a path that starts at `folder`. The steps come
    /// from a client's cursor and can't be trusted.
    func validDepth(
        _ steps: some Sequence<ItemNumber>, from folder: ItemNumber
    ) throws(StoreError) -> Int {
        var (count, above) = (0, folder)
        for step in steps {
            if count == 0 {
                guard step == folder else { return 0 }
            } else {
                guard let item = try self.item(step), item.isPresent, item.folder == above else {
                    return count
                }
            }
            (count, above) = (count + 1, step)
        }
        return count
    }

    /// Returns an item, or `nil` if it doesn't exist or is permanently deleted, even if its rows
    /// remain.
    func item(_ number: ItemNumber) throws(StoreError) -> Item? {
        // The root never moves, so its location needs no lookup.
        if number == .root { return try self.item(at: .child(of: .none, key: [])) }
        if let folder = try self.folders?.presentFolder(number) { return folder }
        guard let location = try self.location(of: number) else { return nil }
        if case .purged = location { return nil }
        // Returning `nil` here would report a damaged drive's item as deleted.
        guard let item = try self.item(at: location) else {
            throw .corrupt("item \(number) of drive \(self.name) is missing from its location")
        }
        return item
    }

    func location(of number: ItemNumber) throws(StoreError) -> ItemLocation? {
        try self.view.get(Tables.itemLocations[self.name, number])
    }

    func item(at location: ItemLocation) throws(StoreError) -> Item? {
        if let folder = try self.folders?.folder(at: location) { return folder }
        let item = try self.view.get(Tables.items[self.name, location])
        if let item, item.isFolder { self.folders?.remember(item, at: location) }
        return item
    }

    /// Returns an item's ancestors from the root down. An item in the trash keeps the folder that
    /// it was deleted from as its parent.
    ///
    /// - Returns: `nil` if an ancestor is permanently deleted or the path is too deep. The latter
    ///   can happen because the depth check of a move ignores deleted descendants.
    func folders(above item: Item) throws(StoreError) -> [Item]? {
        var folders: [Item] = []
        var next = item.folder
        while next != .none {
            guard folders.count < CatalogLimits.itemDepth, let folder = try self.item(next) else {
                return nil
            }
            folders.append(folder)
            next = folder.folder
        }
        return folders.reversed()
    }

    func find(_ path: ItemPath) throws(StoreError) -> FoundPath {
        guard var item = try self.item(path.start), var folders = try self.folders(above: item)
        else { return FoundPath(folders: [], item: nil, missing: path.names[...]) }
        for (index, name) in path.names.enumerated() {
            let next =
                item.isFolder
                ? try self.item(at: .child(of: item.number, key: name.key)) : nil
            folders.append(item)
            guard let next else {
                return FoundPath(folders: folders, item: nil, missing: path.names[index...])
            }
            item = next
        }
        return FoundPath(folders: folders, item: item, missing: [])
    }

    /// Returns the current or the given version of a file, or `nil` if it doesn't exist or the
    /// subject may not read it.
    func file(
        of item: Item, version: VersionID?, for subject: Subject, with access: ItemAccess
    ) throws(StoreError) -> StoredFile? {
        guard let latest = item.file else { return nil }
        guard let version, version != latest.head.version else { return latest }
        var older = try self.view.get(Tables.fileVersions[self.name, item.number, version])
        if older == nil {
            older = try self.view.get(Tables.retainedSaves[self.name, item.number, version])?
                .version
        }
        return older.flatMap { $0.isReadable(by: subject, with: access) ? $0.file : nil }
    }
}

/// The result of resolving an `ItemPath`.
struct FoundPath {
    /// The item's ancestors from the root down. If the item is missing, the part of the path that
    /// exists, which may end in a file.
    let folders: [Item]
    let item: Item?
    /// The unresolved rest of the path. Empty if the item exists.
    let missing: ArraySlice<ItemName>

    /// All existing items on the path, from the root down.
    var items: [Item] { self.item.map { self.folders + [$0] } ?? self.folders }

    /// Whether no item on the path is deleted.
    var isPresent: Bool {
        self.folders.allSatisfy(\.isPresent) && self.item?.isPresent ?? true
    }

    /// Returns whether a user with this access may see the item. Items that were deleted before the
    /// user got access are hidden.
    func isVisible(with access: ItemAccess) -> Bool {
        self.items.allSatisfy { $0.isPresent || access.seesHistory(at: $0.placedChange) }
    }

    /// Checks that the missing names can be created.
    ///
    /// - Parameter createsParents: Whether all names but the last may be created as folders.
    func requireCreatable(createsParents: Bool) throws(DriveRefusal) {
        guard let folder = self.folders.last else { throw .noSuchItem }
        guard folder.isFolder else { throw .wrongKind }
        guard self.isPresent, self.missing.count == 1 || createsParents else { throw .noSuchItem }
        if self.folders.count + self.missing.count - 1 > CatalogLimits.itemDepth { throw .tooDeep }
    }
}

extension DriveView {
    /// Returns a file's content for a query's answer, with its verdict.
    func content(of file: StoredFile, withManifest: Bool = true) throws(StoreError) -> FoundObject {
        try FoundObject(file.head, in: self.name, withManifest: withManifest, self.view)
            .subject(to: self.scanStatus(of: file))
    }

    /// Returns whether virus scanning keeps a file's content from being read or reused.
    func isWithheld(_ file: StoredFile) throws(StoreError) -> Bool {
        try self.scanStatus(of: file)?.mayRead == false
    }

    /// Puts a file's verdict into an item that is part of an answer.
    func addVerdict(to item: inout Item, under policy: ScanPolicy?) throws(StoreError) {
        guard policy != nil, let file = item.file else { return }
        item.content = .file(file.with(try self.scanStatus(of: file, under: policy)))
    }
}

extension DriveView {
    /// Returns the drive's coverage, which is the default if the drive doesn't exist.
    func coverage() throws(StoreError) -> Coverage {
        try self.row()?.derived.coverage ?? Coverage()
    }
}
