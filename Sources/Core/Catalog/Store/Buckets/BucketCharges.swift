import Primitives
import Wire

/// The sizes of the non-empty buckets of a drive's owner. `Drive.reservedBytes` includes their sum.
@Wire public struct BucketCharges: WireMessage, Equatable {
    /// The maximum number of non-empty buckets of an owner with a quota.
    static let maxBuckets = 1_000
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

    /// Returns whether the bucket has an entry, or there is space for one.
    func canCharge(_ bucket: BucketName) -> Bool {
        self.entries.contains { $0.bucket == bucket } || self.entries.count < Self.maxBuckets
    }
}
