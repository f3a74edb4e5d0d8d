import OrderedStorage
import Primitives
import Wire

/// Counts a bucket's size against the quota of its owner's drive. See `BucketUsage`.
@Wire public struct ChargeBucket: Command {
    public static let rules = CommandRules(
        tag: 236, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    @Label("_") public let bucket: BucketName
    /// Replaces the bucket's previous charge, except for what it has reserved in `epoch`.
    public let sizeBytes: UInt64
    @Label("to") public let owner: UserName
    /// See `BucketUsage.items`.
    public private(set) var items: UInt64 = 0
    /// See `BucketUsage.epoch`.
    public private(set) var epoch: UInt64 = 0

    public enum Outcome: UInt8, CommandOutcome {
        case bucketCharged = 236
        case noSuchDrive = 93
        /// `BucketCharges.maxBuckets` other buckets are already charged to the drive.
        case limitReached = 5
    }

    public var slot: Slot? { self.owner.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let drive = self.owner.drive
        guard try entry.tree(of: drive)?.owner == self.owner.owner else { return .noSuchDrive }
        var charges = try entry.view.bucketCharges(of: drive)
        var charge = charges[self.bucket]
        // A late command from an earlier epoch would erase what the bucket has reserved since.
        guard self.epoch >= charge.epoch else { return .bucketCharged }
        charge.report(self.sizeBytes, items: self.items, in: self.epoch)
        guard charges.replace(charge) else { return .limitReached }
        try entry.quotas.set(charges, of: drive)
        return .bucketCharged
    }
}

extension BucketCharges {
    /// Returns what a drive's files and other buckets leave of its quota, or `UInt64.max`.
    func limitBytes(for bucket: BucketName, in drive: Drive, beside root: Item) -> UInt64 {
        var others = drive
        others.reservedBytes = drive.reservedBytes.adding(-Int64(clamping: self[bucket].sizeBytes))
        guard let free = others.freeBytes(beside: root) else { return .max }
        return self.canCharge(bucket) ? free : 0
    }

    /// Returns what they leave of its items, or `UInt64.max`.
    func maxItems(for bucket: BucketName, in drive: Drive, beside root: Item) -> UInt64 {
        var others = drive
        others.bucketItems -= min(drive.bucketItems, self[bucket].items)
        return others.freeItems(beside: root)
    }
}

extension DriveUsage {
    /// A bucket's settings and revoked URLs can take the space of this many items.
    private static let itemsPerBucket: UInt64 = 100

    /// The number of buckets that the owner may have, or `nil` without a quota.
    public var maxBuckets: Int? {
        self.row.maxItems.map { min(Int($0 / Self.itemsPerBucket), BucketCharges.maxBuckets) }
    }

    /// Returns the items left for one of the owner's buckets, or `UInt64.max` without a quota.
    public func maxItems(for bucket: BucketName) -> UInt64 {
        self.buckets.maxItems(for: bucket, in: self.row, beside: self.root)
    }

    /// Returns the quota left for one of the owner's buckets, or `UInt64.max` without a quota.
    public func limitBytes(for bucket: BucketName) -> UInt64 {
        self.buckets.limitBytes(for: bucket, in: self.row, beside: self.root)
    }
}

extension Quotas {
    /// Replaces a drive's charges, and adjusts its reserved bytes.
    func set(_ charges: BucketCharges, of drive: BucketName) throws(StoreError) {
        let before = try self.entry.view.bucketCharges(of: drive)
        guard charges != before else { return }
        try self.addUsage(
            Int64(clamping: charges.totalBytes) - Int64(clamping: before.totalBytes), to: drive)
        try self.entry.tree(of: drive)?.drive.bucketItems = charges.totalItems
        try self.entry.set(Tables.charges[drive], to: charges == BucketCharges() ? nil : charges)
    }
}
