import OrderedStorage
import Primitives
import Wire

/// Charges a drive for what one of its owner's buckets is about to store or lock.
/// `RaiseBucketLimit` then lets the bucket use it. See `BucketUsage.epoch`.
@Wire public struct ReserveQuota: Command {
    public static let rules = CommandRules(tag: 237, scope: .dataGroups, proposer: .edge)

    @Label("for") public let bucket: BucketName
    @Label("ownedBy") public let owner: UserName
    public let epoch: UInt64
    /// The bucket's size at some time in `epoch`.
    public let sizeBytes: UInt64
    /// Its size after the write that waits, or 0 if that lacks only items.
    public let neededBytes: UInt64
    /// Its `BucketUsage.items` after that write, as far as they are known.
    public private(set) var neededItems: UInt64 = 0

    @Wire public enum Outcome: CommandOutcome {
        /// What the bucket may hold during the epoch. Both are 0 if that has ended.
        @Tag(244) case quotaReserved(limitBytes: UInt64, items: UInt64)
        @Tag(237) case quotaExceeded
        @Tag(238) case tooManyFiles
    }

    /// While much is free, a reservation includes this much more, so that the next writes need
    /// none. Near the quota it is exact, since spare bytes would refuse the owner's other writes.
    private static let spareBytes: Int64 = 16 << 20
    private static let minFreeBytesForSpare: UInt64 = 1 << 30
    /// Spare items are this fraction of the free ones, up to a maximum.
    private static let spareItemsDivisor: UInt64 = 64
    private static let maxSpareItems: UInt64 = 4_096

    public var slot: Slot? { self.owner.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let drive = self.owner.drive
        guard let tree = try entry.tree(of: drive), tree.owner == self.owner.owner,
            tree.drive.quotaBytes != nil, let root = try tree.view.item(.root)
        else { return .quotaReserved(limitBytes: .max, items: .max) }
        var charges = try entry.view.bucketCharges(of: drive)
        var charge = charges[self.bucket]
        guard self.epoch >= charge.epoch else { return .quotaReserved(limitBytes: 0, items: 0) }
        let available = charges.limitBytes(for: self.bucket, in: tree.drive, beside: root)
        guard self.neededBytes <= available else { return .quotaExceeded }
        let maxItems = charges.maxItems(for: self.bucket, in: tree.drive, beside: root)
        guard self.neededItems <= maxItems else { return .tooManyFiles }

        let spareItems = (maxItems - self.neededItems) / Self.spareItemsDivisor
        let items = self.neededItems + min(spareItems, Self.maxSpareItems)
        charge.report(self.sizeBytes, items: items, in: self.epoch)
        // What is reserved beyond the size belongs to other writes, so this one adds to it.
        var limit = self.neededBytes.adding(Int64(clamping: charge.sizeBytes - self.sizeBytes))
        limit = min(limit, available)
        if available - limit >= Self.minFreeBytesForSpare { limit = limit.adding(Self.spareBytes) }
        charge.sizeBytes = max(charge.sizeBytes, limit)
        guard charges.replace(charge) else { return .tooManyFiles }
        try entry.quotas.set(charges, of: drive)
        return .quotaReserved(limitBytes: limit, items: items)
    }
}
