import OrderedStorage
import Primitives
import Wire

/// Keeps the metadata of a drive in proportion to its quota.
///
/// It counts in items: see `ItemWeight`.
///
/// Empty files and folders take no bytes of quota, but each needs rows. Without these limits, a
/// user with a small quota could fill the meta nodes' disks.
struct ItemQuota {
    static let minItems: UInt64 = 1_000
    /// Tombstones and change records outlive their items, so changes have a `RowBudget`.
    static let changesPerItem: UInt64 = 5
    private static let auditEntriesPerItem: UInt64 = 20
    private static let minChangeRation: UInt64 = 2_000
    private static let minAuditRation: UInt64 = 200
    /// Enough for 140 hours of typing with a save every two seconds.
    private static let minSaves: UInt64 = 252_000
    /// One link may use this fraction of the items and changes.
    private static let linkDivisor: UInt64 = 10

    let tree: DriveTree

    /// Charges the write of an item, or returns why it exceeds the quota. Deleting is free.
    func charge(writing item: Item, over before: Item?) throws(StoreError) -> DriveRefusal? {
        let tree = self.tree
        guard let limit = tree.drive.maxItems, item.isPresent,
            let root = try tree.view.item(.root)
        else { return nil }
        var growth = item.weight
        if let before, before.isPresent {
            // An item that leaves a deleted folder counts again.
            let above = before.folder == item.folder ? [] : try tree.view.folders(above: before)
            if above?.allSatisfy(\.isPresent) == true { growth -= min(growth, before.weight) }
        }
        if growth > tree.drive.freeItems(beside: root) { return .tooManyFiles }
        // Otherwise creating and deleting would fill the trash without limit.
        if before == nil, tree.drive.historyItems > limit,
            try !tree.allowance.admitsNewItem(of: 0, beside: root)
        {
            return .trashFull
        }
        // Guests and links must leave a part of the budget, or they could use it up and keep the
        // owner from changing anything.
        let (changes, reserve) = (limit * Self.changesPerItem, self.isByOwner ? 0 : limit)
        // Typing has a budget of its own, so that it takes nothing from the other changes. A save
        // that keeps a version is no typing, or a link could flood the history past its limits.
        if tree.isTyping,
            tree.drive.derived.saves.take(1, of: changes + Self.minSaves, at: tree.entry.now)
        {
            return nil
        }
        let subject = tree.subject
        let isAdmitted = tree.drive.changes.take(
            of: changes, leaving: reserve, minRation: Self.minChangeRation, at: tree.entry.now,
            for: ItemWeight.sender(subject?.user, kind: subject?.link == nil ? 0 : 1))
        guard isAdmitted else { return .changeQuotaExceeded }
        return try self.chargeLink(growth, limit: limit / Self.linkDivisor)
    }

    /// Charges an audit entry, or returns `false` if there is no space for it. Events that
    /// strangers can cause leave half of the budget to the others.
    func admits(_ event: AuditEntry) -> Bool {
        guard let limit = self.tree.drive.maxItems else { return true }
        let (entries, now) = (limit * Self.auditEntriesPerItem, self.tree.entry.now)
        let reserve = event.action == .read || event.action == .signInFailed ? entries / 2 : 0
        return self.tree.drive.audited.take(
            of: entries, leaving: reserve, minRation: Self.minAuditRation, at: now,
            for: ItemWeight.sender(event.user, kind: event.action.rawValue))
    }

    /// Charges the history that a new lock and its end add, or returns `false` if there is no
    /// space. Locks share the budget of typing, so that they take nothing from the other changes.
    func admitsLock() -> Bool {
        guard let limit = self.tree.drive.maxItems else { return true }
        return self.tree.drive.derived.saves.take(
            1, of: limit * Self.changesPerItem + Self.minSaves, at: self.tree.entry.now)
    }

    /// Who pays for the auxiliary rows that the command adds, or `nil` for the owner.
    var payer: UInt64? {
        guard let subject = self.tree.subject, !self.isByOwner else { return nil }
        return ItemWeight.sender(subject.user, kind: subject.link == nil ? 0 : 1)
    }

    /// Checks `Drive.auxiliaryItems`. No user can keep another from sharing or uploading.
    func isOverAuxiliaryLimit(_ payer: UInt64?) -> Bool {
        let drive = self.tree.drive
        guard let limit = drive.maxItems else { return false }
        let factor: UInt64 = self.tree.subject != nil && self.isByOwner ? 2 : 1
        return drive.auxiliaryShares.load(on: payer, of: drive.auxiliaryItems, maxShare: limit / 2)
            > factor * limit
    }

    private var isByOwner: Bool {
        guard let subject = self.tree.subject else { return true }
        return subject.link == nil && subject.manages(self.tree.owner)
    }

    private func chargeLink(_ growth: UInt64, limit: UInt64) throws(StoreError) -> DriveRefusal? {
        guard let token = self.tree.subject?.link else { return nil }
        let (entry, key) = (self.tree.entry, Tables.links[self.tree.name.slot, token.sha256])
        guard var link = try entry.view.get(key) else { return .noSuchItem }
        // Items don't record their link, but no more of them can be left than its folder holds.
        let left = try self.tree.view.item(link.item.number)?.sums?.weight ?? 0
        link.addedItems = min(link.addedItems, left).adding(Int64(clamping: growth))
        if growth > 0, link.addedItems > limit { return .tooManyFiles }
        guard link.changes.take(max(growth, 1), of: limit * Self.changesPerItem, at: entry.now)
        else { return .changeQuotaExceeded }
        entry.put(key, link)
        return nil
    }
}
