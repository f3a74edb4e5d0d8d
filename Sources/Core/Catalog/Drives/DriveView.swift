package import OrderedStorage
internal import Primitives

/// The items of one drive, over any reader.
package struct DriveView {
    let view: CatalogView
    let name: BucketName
    /// Folders that have changed and whose rows are not written yet.
    private let folders: ChangedFolders?
    private let grants: GrantCache?

    init(
        _ view: CatalogView, _ name: BucketName, _ folders: ChangedFolders? = nil,
        _ grants: GrantCache? = nil
    ) {
        self.grants = grants
        self.view = view
        self.name = name
        self.folders = folders
    }

    /// The drive of any row that belongs to one.
    static func name(ofRow key: [UInt8]) throws(StoreError) -> BucketName {
        do throws(FormatError) { return try CatalogKeys.drive(ofRow: key) } catch {
            throw .corrupt("row \(Hex.encode(key)) belongs to no drive: \(error)")
        }
    }

    /// The drive's own row; nil where there is no such drive.
    package func row() throws(StoreError) -> Drive? {
        try self.view.row(CatalogFamilies.rows, CatalogKeys.drive(self.name))
    }

    /// Nil where there is no such drive.
    func owner() throws(StoreError) -> OwnerID? {
        try self.view.bucket(self.name).flatMap { $0.isDrive ? $0.owner : nil }
    }

    /// What somebody may do with an item who may see it. Nil: they may not know that the item is there.
    ///
    /// - Parameter items: the folders above the item, from the root down, and the item.
    func access(
        of subject: Subject, to items: [Item], ownedBy owner: OwnerID
    ) throws(StoreError) -> ItemAccess? {
        let rights = try self.rights(of: subject, to: items, ownedBy: owner)
        return rights.flatMap { $0.role >= .viewer ? $0 : nil }
    }

    /// Decides what somebody may do with an item, for reads and for writes. Only an uploader has rights and no
    /// access.
    func rights(
        of subject: Subject, to items: [Item], ownedBy owner: OwnerID
    ) throws(StoreError) -> ItemAccess? {
        let rights = try self.rightsWithoutScope(of: subject, to: items, ownedBy: owner)
        guard let rights, let scope = subject.scope else { return rights }
        return rights.within(scope, items, in: self.name)
    }

    private func rightsWithoutScope(
        of subject: Subject, to items: [Item], ownedBy owner: OwnerID
    ) throws(StoreError) -> ItemAccess? {
        if owner == subject.user.owner { return ItemAccess(inDriveOf: owner) }
        let role = subject.teams.first { $0.team.owner == owner }?.role
        var rights = role.map { ItemAccess($0, inDriveOf: owner) }
        let recipients = [subject.user] + subject.teams.map(\.team)
        for item in items {
            if let moved = item.shared { rights?.narrow(to: moved) }
            for grant in try self.grants(on: item.number, to: recipients) {
                if rights == nil {
                    rights = ItemAccess(grant, on: item.number, ownedBy: owner)
                } else {
                    rights?.add(grant, on: item.number)
                }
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
            let key = CatalogKeys.grant(on: item, to: recipient, in: self.name)
            if let grant: Grant = try self.view.row(CatalogFamilies.rows, key) {
                grants.append(grant)
            }
        }
        self.grants?.remember(grants, on: item)
        return grants
    }

    /// The strongest roles that somebody was given on these items themselves, as far as their scope allows it. Items that
    /// aren't shared cost nothing.
    func roles(
        of subject: Subject, on items: [Item]
    ) throws(StoreError) -> [ItemNumber: DriveRole] {
        let rows = CatalogFamilies.rows
        let cursor = self.view.scan(rows, KeyRange(prefix: CatalogKeys.grants(in: self.name)))
        var roles: [ItemNumber: DriveRole] = [:]
        var rest = items.map(\.number).sorted()[...]
        while let next = rest.first {
            cursor.seek(CatalogKeys.grants(on: next, in: self.name))
            guard let row = try cursor.next() else { break }
            let shared: ItemNumber
            do throws(FormatError) { shared = try CatalogKeys.grant(ofKey: row.key).0 } catch {
                throw .corrupt("\(Hex.encode(row.key)) is no grant: \(error)")
            }
            rest = rest.drop { $0 < shared }
            guard rest.first == shared else { continue }
            rest.removeFirst()
            for recipient in [subject.user] + subject.teams.map(\.team) {
                let key = CatalogKeys.grant(on: shared, to: recipient, in: self.name)
                guard let grant = try self.view.row(rows, key, as: Grant.self) else { continue }
                let role = min(grant.role, subject.scope?.role ?? grant.role)
                roles[shared] = max(roles[shared] ?? role, role)
            }
        }
        return roles
    }

    /// How many of a walk's folders, from the first on, still lead down from a folder. The walk may come from a client,
    /// who could name any others.
    func countOfSteps(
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

    /// Nil for an item that was deleted for good, even if it still has rows.
    func item(_ number: ItemNumber) throws(StoreError) -> Item? {
        // The root never moves, so it needs no row that says where it is.
        if number == .root { return try self.item(at: .child(of: .none, key: [])) }
        if let folder = try self.folders?.presentFolder(number) { return folder }
        let key = CatalogKeys.itemPlace(number, in: self.name)
        guard let place = try self.view.row(CatalogFamilies.rows, key, as: ItemPlace.self) else {
            return nil
        }
        if case .purged = place { return nil }
        guard let item = try self.item(at: place) else {
            throw .corrupt("item \(number) of drive \(self.name) is not where it should be")
        }
        return item
    }

    func item(at place: ItemPlace) throws(StoreError) -> Item? {
        let key = CatalogKeys.item(place, in: self.name)
        if let folder = try self.folders?.folder(at: key) { return folder }
        let item = try self.view.row(CatalogFamilies.rows, key, as: Item.self)
        if let item, item.isFolder { self.folders?.remember(item, at: key) }
        return item
    }

    /// The folders above an item, from the root down. For an item in the trash these are the ones above the
    /// folder that it was deleted from. Nil where one of them was deleted for good, or where there are too many:
    /// nothing limits how deep a folder with a trash of its own is moved.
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
        for (place, name) in path.names.enumerated() {
            let next =
                item.isFolder
                ? try self.item(at: .child(of: item.number, key: name.key)) : nil
            folders.append(item)
            guard let next else {
                return FoundPath(folders: folders, item: nil, missing: path.names[place...])
            }
            item = next
        }
        return FoundPath(folders: folders, item: item, missing: [])
    }

    /// The latest bytes of a file, or those of an older version. Nil where there are none that the user may
    /// read.
    func file(
        of item: Item, version: VersionID?, for subject: Subject, with access: ItemAccess
    ) throws(StoreError) -> StoredFile? {
        guard let latest = item.file else { return nil }
        guard let version, version != latest.head.version else { return latest }
        let key = CatalogKeys.fileVersion(version, of: item.number, in: self.name)
        let older = try self.view.row(CatalogFamilies.rows, key, as: FileVersion.self)
        return older.flatMap { $0.isReadable(by: subject, with: access) ? $0.file : nil }
    }

    /// The rows of a file's old versions, the latest first.
    func versions(of item: ItemNumber) -> any OrderedCursor {
        self.view.scan(
            CatalogFamilies.rows,
            KeyRange(prefix: CatalogKeys.fileVersions(of: item, in: self.name)))
    }
}

/// What the names of a path lead to.
struct FoundPath {
    /// From the root down to the item's folder, or to the last item that is there.
    let folders: [Item]
    let item: Item?
    /// The names that nothing has, from the first one on. None where there is an item.
    let missing: ArraySlice<ItemName>

    /// Everything on the way that is there, from the root down.
    var items: [Item] { self.item.map { self.folders + [$0] } ?? self.folders }

    /// Whether nothing of it was deleted.
    var isPresent: Bool {
        self.folders.allSatisfy(\.isPresent) && self.item?.isPresent ?? true
    }

    /// Whether a user with this access may see the item. What was deleted before the user got a right stays
    /// hidden.
    func isVisible(with access: ItemAccess) -> Bool {
        self.items.allSatisfy { item in
            if case .deleted(let time, _) = item.state { access.reaches(back: time) } else { true }
        }
    }

    /// Returns why the missing names can't be created, or `nil` if they can.
    ///
    /// - Parameter makesFolders: Whether all names but the last may be created as folders.
    func refusalToCreate(makesFolders: Bool) -> DriveRefusal? {
        guard let folder = self.folders.last else { return .noSuchItem }
        guard folder.isFolder else { return .wrongKind }
        guard self.isPresent, self.missing.count == 1 || makesFolders else { return .noSuchItem }
        return self.folders.count + self.missing.count - 1 > CatalogLimits.itemDepth
            ? .tooDeep : nil
    }
}
