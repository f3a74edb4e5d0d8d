import OrderedStorage
import Primitives
import Wire

extension ReserveQuota: Command {
    /// While much is free, a reservation includes this much more, so that the next writes need
    /// none. Near the quota it is exact, since spare bytes would refuse the owner's other writes.
    private static let spareBytes: Int64 = 16 << 20
    private static let minFreeBytesForSpare: UInt64 = 1 << 30
    /// Spare items are this fraction of the free ones, up to a maximum.
    private static let spareItemsDivisor: UInt64 = 64
    private static let maxSpareItems: UInt64 = 4_096

    public var slot: Slot? { self.owner.slot }

    /// Charges the owner's drive in advance for a write to a bucket, and returns the bucket's
    /// limits.
    ///
    /// The bucket may be in another group than the drive that has the quota. A bucket with object
    /// lock must reserve before it writes, since nobody could delete an excess. See
    /// `BucketUsage.epoch`.
    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let drive = self.owner.drive
        guard let tree = try entry.tree(of: drive), tree.owner == self.owner.owner,
            tree.drive.quotaBytes != nil, let root = try tree.view.item(.root)
        else { return .quotaReserved(limitBytes: .max, items: .max) }
        var charges = try entry.view.bucketCharges(of: drive)
        var charge = charges[self.bucket]
        // A new epoch voids all reservations, so a late request from an earlier one gets nothing.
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
