import OrderedStorage
import Wire

/// Counts buckets and unfinished uploads against their owners' quotas.
struct Quotas {
    let entry: OpenEntry

    /// Returns whether the owner's quota allows a bucket or drive to grow by `growthBytes`.
    ///
    /// - Parameter item: A file whose size counts as free. All uploads' parts count as used, so
    ///   several uploads share that credit.
    /// - Throws: `StoreError.aborted` with `CommandRefusal.needsQuota` if the bucket must reserve
    ///   first. With object lock it must even if it doesn't grow, since what it holds may have been
    ///   written beyond the quota before it had object lock.
    func hasQuota(for growthBytes: Int64, in bucket: Bucket, replacing item: ItemNumber? = nil)
        throws(StoreError) -> Bool
    {
        guard growthBytes > 0 || bucket.settings.objectLock != nil else { return true }
        guard bucket.isDrive else {
            let usage = try self.entry.view.usage(of: bucket.name, ownedBy: bucket.owner)
            let needed = usage.sizeBytes.adding(growthBytes)
            try self.requireReserved(bytes: needed, in: usage)
            return needed <= usage.limitBytes ?? .max || growthBytes <= 0
        }
        guard let tree = try self.entry.tree(of: bucket.name), let root = try tree.view.item(.root)
        else { return true }
        var used = root.bytes.adding(Int64(clamping: tree.drive.reservedBytes))
        if let item, let replaced = try tree.view.item(item), !replaced.isFolder,
            try tree.view.find(ItemPath(from: item)).isPresent
        {
            used = used.adding(-Int64(clamping: replaced.bytes))
        }
        return used.adding(growthBytes) <= tree.drive.quotaBytes ?? .max
    }

    /// Adds bytes to a bucket's usage, or to a drive's reserved bytes.
    ///
    /// - Parameters:
    ///   - items: The weight to add to the bucket, or to the drive's auxiliary rows.
    ///   - payer: See `AuxiliaryShares`.
    ///   - mayExceed: Whether to take the items even beyond the limit.
    /// - Throws: `StoreError.aborted`, which rolls the command back, if the items don't fit.
    func addUsage(
        _ bytes: Int64, items: Int64 = 0, paidBy payer: UInt64? = nil, to name: BucketName,
        mayExceed: Bool = false
    ) throws(StoreError) {
        guard bytes != 0 || items != 0, let bucket = try self.entry.anyBucket(name) else { return }
        guard bucket.isDrive else {
            var usage = try self.entry.view.usage(of: name, ownedBy: bucket.owner)
            usage.items = usage.items.adding(items)
            if items > 0, !mayExceed {
                guard usage.items <= usage.maxItems else { throw self.abort() }
                try self.requireReserved(bytes: 0, in: usage)
            }
            usage.balance &+= bytes
            return self.set(usage)
        }
        guard let tree = try self.entry.tree(of: name) else { return }
        tree.drive.reservedBytes = tree.drive.reservedBytes.adding(bytes)
        tree.drive.addAuxiliaryItems(items, paidBy: payer)
        if items > 0, !mayExceed, tree.quota.isOverAuxiliaryLimit(payer) {
            throw self.abort()
        }
    }

    /// Aborts the command if the bucket must first reserve this size, or its items.
    private func requireReserved(bytes: UInt64, in usage: BucketUsage) throws(StoreError) {
        guard usage.epoch > 0,
            bytes > usage.limitBytes ?? .max || usage.items > usage.reservedItems,
            let owner = UserName(usage.owner.text)
        else { return }
        let reserve = ReserveQuota(
            for: usage.bucket, ownedBy: owner, epoch: usage.epoch, sizeBytes: usage.sizeBytes,
            neededBytes: bytes, neededItems: usage.items)
        throw self.entry.abort(with: .refused(.needsQuota(reserve)))
    }

    private func abort() -> StoreError {
        let own = (self.entry.command as? any ItemLimitRefusing)?.resultAtItemLimit
        // All other commands that add items have this outcome, under the same tag.
        return self.entry.abort(with: own ?? CommandResult(PutObject.Outcome.tooManyFiles))
    }

    func set(_ usage: BucketUsage) {
        self.entry.put(Tables.usages[usage.bucket, usage.owner], usage)
    }

    /// Makes a bucket reserve its quota from now on. See `BucketUsage.epoch`.
    func requireReservations(in bucket: Bucket) throws(StoreError) {
        var usage = try self.entry.view.usage(of: bucket.name, ownedBy: bucket.owner)
        usage.beginEpoch(at: self.entry.version)
        self.set(usage)
    }

    /// Stops counting a bucket against its owner's quota.
    func releaseUsage(of bucket: Bucket) throws(StoreError) {
        var usage = try self.entry.view.usage(of: bucket.name, ownedBy: bucket.owner)
        if usage.limitBytes == nil {
            self.deleteUsage(of: bucket.name, ownedBy: bucket.owner)
        } else {
            (usage.balance, usage.items, usage.isDeleted) = (0, 0, true)
            self.set(usage)
        }
    }

    func deleteUsage(of bucket: BucketName, ownedBy owner: OwnerID) {
        self.entry.delete(Tables.usages[bucket, owner])
    }
}

/// A command that has an outcome of its own for when `Quotas` rolls it back.
public protocol ItemLimitRefusing {
    /// The result if the items that the command adds don't fit.
    var resultAtItemLimit: CommandResult { get }
}
