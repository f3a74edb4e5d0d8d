import OrderedStorage
import Primitives
import Wire

/// Keeps the metadata of a drive in proportion to its quota.
///
/// The unit is the *item*: a file, folder or object with less than 1 KiB of client-defined
/// metadata. A *weight* is a number of items.
struct ItemQuota {
    /// The quota that pays for one item.
    static let bytesPerItem: UInt64 = 4 << 10
    static let minItems: UInt64 = 1_000
    /// Tombstones and change records outlive their items, so changes have a `RowBudget`.
    private static let changesPerItem: UInt64 = 5
    private static let auditEntriesPerItem: UInt64 = 20
    /// One link may use this fraction of the items and changes.
    private static let linkDivisor: UInt64 = 10

    let tree: DriveTree

    static func weight(metadataBytes: Int) -> UInt64 { 1 + UInt64(metadataBytes >> 10) }

    /// Charges the write of an item, or returns why it exceeds the quota. Deleting is free.
    func charge(writing item: Item, over before: Item?) throws(StoreError) -> DriveRefusal? {
        let tree = self.tree
        guard let limit = tree.drive.maxItems, item.isPresent,
            let root = try tree.view.item(.root)
        else { return nil }
        var growth = item.weight
        if let before, before.isPresent,
            try tree.view.folders(above: before)?.allSatisfy(\.isPresent) == true
        {
            growth -= min(growth, before.weight)
        }
        if growth > tree.drive.freeItems(beside: root) { return .tooManyFiles }
        // Otherwise creating and deleting would fill the trash without limit.
        if before == nil, tree.drive.historyItems > limit, try !tree.allowance.admits(0) {
            return .trashFull
        }
        let (changes, reserve) = (limit * Self.changesPerItem, self.isByOwner ? 0 : limit)
        guard tree.drive.changes.take(1, of: changes, leaving: reserve, at: tree.entry.now) else {
            return .changeQuotaExceeded
        }
        return try self.chargeLink(growth, limit: limit / Self.linkDivisor)
    }

    /// Charges an audit entry, or returns `false` if it must be dropped. Events that strangers can
    /// cause leave half of the budget to the others.
    func admitsAudit(of action: AuditAction) -> Bool {
        guard let limit = self.tree.drive.maxItems else { return true }
        let entries = limit * Self.auditEntriesPerItem
        let reserve = action == .read || action == .signInFailed ? entries / 2 : 0
        return self.tree.drive.audited.take(
            1, of: entries, leaving: reserve, at: self.tree.entry.now)
    }

    private var isByOwner: Bool {
        guard let subject = self.tree.subject else { return true }
        let managed = subject.teams.filter { $0.role == .manager }.map(\.team.owner)
        return subject.link == nil && (managed + [subject.user.owner]).contains(self.tree.owner)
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

/// A leaky bucket for rows that expire. It drains within their lifetime, so that no more than twice
/// its capacity ever exist, and none has to be evicted.
@Wire package struct RowBudget: WireMessage, Equatable {
    private var used: UInt64 = 0
    private var drained = Timestamp(milliseconds: 0)

    package init() {}

    /// Uses up `count` rows, or returns `false` if fewer than `reserve` would be left.
    mutating func take(
        _ count: UInt64, of capacity: UInt64, leaving reserve: UInt64 = 0, at now: Timestamp
    ) -> Bool {
        let elapsed = (now - self.drained) / CatalogLimits.itemTombstoneLifetime
        let regained = UInt64(Double(capacity) * min(max(elapsed, 0), 1))
        if regained > 0 || elapsed < 0 { self.drained = now }
        // The quota may have been lowered.
        self.used = max(min(self.used, capacity), regained) - regained
        guard count + reserve <= capacity - self.used else { return false }
        self.used += count
        return true
    }
}
