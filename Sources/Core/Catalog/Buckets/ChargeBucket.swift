import OrderedStorage
import Primitives
import Wire

/// Counts a bucket's size against the quota of its owner's drive. See `BucketUsage`.
@Wire public struct ChargeBucket: Command {
    public static let rules = CommandRules(
        tag: 236, scope: .dataGroups, proposer: .metaNode, isIdempotent: true)

    @Label("_") public let bucket: BucketName
    /// Replaces the bucket's previous charge.
    public let sizeBytes: UInt64
    @Label("to") public let owner: UserName
    /// See `BucketUsage.items`.
    public private(set) var items: UInt64 = 0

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
        charges.entries.removeAll { $0.bucket == self.bucket }
        if self.sizeBytes > 0 || self.items > 0 {
            guard charges.entries.count < BucketCharges.maxBuckets else { return .limitReached }
            let size = min(self.sizeBytes, BucketCharges.maxChargeBytes)
            charges.entries.append(
                BucketCharges.Entry(bucket: self.bucket, sizeBytes: size, items: self.items))
        }
        try entry.quotas.set(charges, of: drive)
        return .bucketCharged
    }
}

/// The sizes of the non-empty buckets of a drive's owner. `Drive.reservedBytes` includes their sum.
@Wire public struct BucketCharges: WireMessage, Equatable {
    /// The maximum number of non-empty buckets of an owner with a quota.
    fileprivate static let maxBuckets = 1_000
    /// Keeps the sum from overflowing.
    fileprivate static let maxChargeBytes: UInt64 = 1 << 52

    @Wire fileprivate struct Entry: WireMessage, Equatable {
        let bucket: BucketName
        let sizeBytes: UInt64
        let items: UInt64
    }

    @Limit(Self.maxBuckets) fileprivate var entries: [Entry] = []

    init() {}

    public var totalBytes: UInt64 { self.entries.reduce(0) { $0 &+ $1.sizeBytes } }
    var totalItems: UInt64 { self.entries.reduce(0) { $0 &+ $1.items } }

    public func items(of bucket: BucketName) -> UInt64 {
        self.entries.first { $0.bucket == bucket }?.items ?? 0
    }

    public func sizeBytes(of bucket: BucketName) -> UInt64 {
        self.entries.first { $0.bucket == bucket }?.sizeBytes ?? 0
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
        var others = self.row
        others.bucketItems -= min(others.bucketItems, self.buckets.items(of: bucket))
        return others.freeItems(beside: self.root)
    }

    /// Returns the quota left for one of the owner's buckets, or `UInt64.max` without a quota.
    public func limitBytes(for bucket: BucketName) -> UInt64 {
        let charged = self.buckets.sizeBytes(of: bucket)
        var others = self.row
        others.reservedBytes = others.reservedBytes.adding(-Int64(clamping: charged))
        guard let free = others.freeBytes(beside: self.root) else { return .max }
        let isListed = self.buckets.entries.contains { $0.bucket == bucket }
        return isListed || self.buckets.entries.count < BucketCharges.maxBuckets ? free : 0
    }
}
