import OrderedStorage
import Primitives
import Wire

/// Changes the locks of one drive while a log entry is evaluated.
///
/// In every method, `items` are an item's ancestors from the root down, followed by the item.
struct DriveLocks {
    let tree: DriveTree

    var view: LockView {
        LockView(
            self.tree.entry.view, self.tree.name, self.tree.drive, by: self.tree.entry.clock,
            meter: self.tree.entry.meter)
    }

    /// Rewrites an item's row, dropping expired locks and cutting those from the future to their
    /// lifetime. Only this method writes lock rows.
    ///
    /// - Parameters:
    ///   - notifies: Whether a difference advances the change numbers of the item's ancestors.
    ///   - change: Takes the unexpired locks, and returns the new ones.
    /// - Throws: `StoreError.aborted` if the item would have too many locks.
    func update(
        _ key: RowKey<ItemLocks>, notifies: Bool = true, _ change: ([Lock]) -> [Lock]
    ) throws(StoreError) {
        let (tree, entry) = (self.tree, self.tree.entry)
        let before = try entry.view.get(key)?.locks ?? []
        var after = change(before.filter { !entry.clock.hasEnded($0.lifespan) })
        for (place, lock) in after.enumerated() where lock.refreshed > entry.now {
            after[place].refreshed = entry.now
            after[place].expires = entry.now + (lock.expires - lock.refreshed)
        }
        guard after.count <= CatalogLimits.locksPerItem else {
            throw tree.abort(try tree.claims.refusal(.tooManyHolders))
        }
        tree.drive.lockCount = max(tree.drive.lockCount - before.count, 0) + after.count
        try entry.set(key, to: after.isEmpty ? nil : ItemLocks(locks: after))
        if notifies, after != before, let lock = after.first ?? before.first {
            try self.notifyClients(of: lock.item)
        }
    }

    /// Makes clients list an item's folder again. The item itself stays as it is, since a new ETag
    /// would look like an edit, and fail the next conditional save.
    private func notifyClients(of number: ItemNumber) throws(StoreError) {
        guard let item = try self.tree.view.item(number),
            let parent = try self.tree.view.item(item.folder),
            // If this command has already changed the folder, clients will list it anyway.
            parent.change != self.tree.entry.version,
            let folders = try self.tree.view.folders(above: item)
        else { return }
        self.tree.propagate(folders, FolderDelta())
        self.tree.itemInvalidations.contents.insert(number)
    }

    /// Releases some of the locks on an item and its descendants, or in the whole drive if `items`
    /// is empty.
    func release(below items: [Item], where isReleased: (Lock) -> Bool) throws(StoreError) {
        for row in try self.view.rows(below: items)
        where row.locks.isEmpty || row.locks.contains(where: isReleased) {
            // Many locks in deep folders must not push a revocation over its budget. So the rest
            // only expire now, and `ExpireRows` removes them and tells the clients.
            let (hasSpareRows, now) = (self.tree.entry.hasSpareRows, self.tree.entry.now)
            try self.update(row.key, notifies: hasSpareRows) { locks in
                if hasSpareRows { return locks.filter { !isReleased($0) } }
                return locks.map {
                    isReleased($0) ? $0.with(\.refreshed, now).with(\.expires, now) : $0
                }
            }
        }
    }

    /// Returns whether the locks let the subject change an item, or add a child to it.
    ///
    /// An uploader is bound only by the locks that cover the folder that they were given. A refusal
    /// by a lock further down would reveal what that folder contains.
    func allowsWriting(_ items: [Item], by subject: Subject) throws(StoreError) -> Bool {
        guard self.tree.drive.lockCount > 0, !PlantedBug.ignoreLock.isPlanted else { return true }
        guard let rights = try self.tree.view.rights(of: subject, to: items),
            rights.role == .uploader,
            let top = items.firstIndex(where: { $0.number == rights.top })
        else { return try self.view.allowsChanging(items, by: subject) }
        return try self.view.allowsChanging(Array(items[...top]), by: subject)
    }

    /// Releases the locks on and below an item that is leaving its folder.
    ///
    /// - Throws: `StoreError.aborted` if a lock forbids that to the command's subject.
    func itemWillLeave(_ item: Item, _ folders: [Item]) throws(StoreError) {
        guard self.tree.drive.lockCount > 0, item.isPresent, folders.allSatisfy(\.isPresent) else {
            return
        }
        let items = folders + [item]
        if let subject = self.tree.subject, try !self.view.allowsRemoving(items, by: subject) {
            throw self.tree.abort(.locked)
        }
        try self.release(below: items) { _ in true }
    }
}

extension FoundPath {
    /// Returns the leading part of `items` that ends with the item that a covering lock is on.
    func items(through lock: Lock) -> [Item] {
        let items = self.items
        return items.firstIndex { $0.number == lock.item }.map { Array(items[...$0]) } ?? []
    }
}
