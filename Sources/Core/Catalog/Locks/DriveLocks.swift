import OrderedStorage
import Primitives
import Wire

/// Changes the locks of one drive while a log entry is applied.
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
    /// - Parameter change: Takes the unexpired locks, and returns the new ones.
    /// - Throws: `StoreError.aborted` if the item or the drive would have too many locks.
    func update(_ key: RowKey<ItemLocks>, _ change: ([Lock]) -> [Lock]) throws(StoreError) {
        let (tree, entry) = (self.tree, self.tree.entry)
        let before = try entry.view.get(key)?.locks ?? []
        var after = change(before.filter { !entry.clock.hasEnded($0.lifespan) })
        for (place, lock) in after.enumerated() where lock.refreshed > entry.now {
            after[place].refreshed = entry.now
            after[place].expires = entry.now + (lock.expires - lock.refreshed)
        }
        let count = max(tree.drive.lockCount - before.count, 0) + after.count
        guard after.count <= CatalogLimits.locksPerItem, count <= CatalogLimits.locksPerDrive else {
            throw tree.abort(.limitReached)
        }
        tree.drive.lockCount = count
        try entry.set(key, to: after.isEmpty ? nil : ItemLocks(locks: after))
    }

    /// Releases some of the locks on an item and its descendants, or in the whole drive if `items`
    /// is empty.
    func release(below items: [Item], where isReleased: (Lock) -> Bool) throws(StoreError) {
        for row in try self.view.rows(below: items)
        where row.locks.isEmpty || row.locks.contains(where: isReleased) {
            try self.update(row.key) { $0.filter { !isReleased($0) } }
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

    /// Returns why the subject may edit an item, or `nil` if they may not. Of several reasons it
    /// returns the broadest.
    func basis(of subject: Subject, on items: [Item]) throws(StoreError) -> Lock.Basis? {
        let tree = self.tree
        guard try tree.allows(.editor, to: subject, on: items) else { return nil }
        let editors = [subject.user] + subject.teams.filter { $0.role >= .editor }.map(\.team)
        if let owner = editors.first(where: { $0.owner == tree.owner }) {
            return Lock.Basis(principal: owner, grantedOn: .none)
        }
        for item in items {
            for principal in [subject.user] + subject.teams.map(\.team) {
                let grant = try tree.view.grant(on: item.number, to: principal)
                if let grant, grant.role >= .editor {
                    return Lock.Basis(principal: principal, grantedOn: item.number)
                }
            }
        }
        return nil
    }
}

extension FoundPath {
    /// Returns the leading part of `items` that ends with the item that a covering lock is on.
    func items(through lock: Lock) -> [Item] {
        let items = self.items
        return items.firstIndex { $0.number == lock.item }.map { Array(items[...$0]) } ?? []
    }
}
