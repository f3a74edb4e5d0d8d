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
        guard self.epoch >= charge.epoch else { return .bucketCharged }
        charge.report(self.sizeBytes, items: self.items, in: self.epoch)
        guard charges.replace(charge) else { return .limitReached }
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

    @Wire public struct Entry: WireMessage, Equatable {
        public let bucket: BucketName
        public internal(set) var sizeBytes: UInt64
        public internal(set) var items: UInt64
        /// The latest `BucketUsage.epoch` that the drive knows.
        public internal(set) var epoch: UInt64 = 0

        /// Takes note of the bucket's size. Only a new epoch releases what it has reserved.
        mutating func report(_ sizeBytes: UInt64, items: UInt64, in epoch: UInt64) {
            if epoch == 0 || epoch != self.epoch { (self.sizeBytes, self.items) = (0, 0) }
            self.sizeBytes = max(self.sizeBytes, sizeBytes)
            self.items = max(self.items, items)
            self.epoch = epoch
        }
    }

    @Limit(Self.maxBuckets) fileprivate var entries: [Entry] = []

    init() {}

    public var totalBytes: UInt64 { self.entries.reduce(0) { $0 &+ $1.sizeBytes } }
    var totalItems: UInt64 { self.entries.reduce(0) { $0 &+ $1.items } }

    public subscript(bucket: BucketName) -> Entry {
        self.entries.first { $0.bucket == bucket } ?? Entry(bucket: bucket, sizeBytes: 0, items: 0)
    }

    /// Replaces a bucket's charge, or returns `false` if there are `maxBuckets` others.
    mutating func replace(_ charge: Entry) -> Bool {
        self.entries.removeAll { $0.bucket == charge.bucket }
        guard charge.sizeBytes > 0 || charge.items > 0 else { return true }
        guard self.entries.count < Self.maxBuckets else { return false }
        var charge = charge
        charge.sizeBytes = min(charge.sizeBytes, Self.maxChargeBytes)
        self.entries.append(charge)
        return true
    }

    /// Returns what a drive's files and other buckets leave of its quota, or `UInt64.max`.
    func limitBytes(for bucket: BucketName, in drive: Drive, beside root: Item) -> UInt64 {
        var others = drive
        others.reservedBytes = drive.reservedBytes.adding(-Int64(clamping: self[bucket].sizeBytes))
        guard let free = others.freeBytes(beside: root) else { return .max }
        let isListed = self.entries.contains { $0.bucket == bucket }
        return isListed || self.entries.count < Self.maxBuckets ? free : 0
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
