import OrderedStorage
import Primitives
import Wire

/// Schedules the leader's next scan of a bucket for expired versions.
@Wire package struct QueueVersionExpiry: Command {
    package static let rules = CommandRules(
        tag: 118, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let bucket: BucketName
    package let pauseSeconds: UInt32

    package enum Outcome: UInt8, CommandOutcome {
        case expiryQueued = 118
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.queueExpiry(of: self.bucket, after: .seconds(Int64(self.pauseSeconds)))
        return .expiryQueued
    }
}

/// The time of the next scan of each bucket that has a version lifetime. These rows are in the
/// group's expiry queue, so the leader never has to iterate over all buckets.
enum VersionExpiryRows: SlotRowKind {
    static let section: UInt8 = 28
    static let firstByte: CatalogKeys.Kind? = .versionExpiry
    static let isIndexed = true
    static let isExpiredByDuty = true

    @Wire struct Scan: WireMessage {
        let queued: Timestamp
        let due: Timestamp
    }

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        let scan = try Scan(decoding: value)
        return Lifespan(start: scan.due, end: scan.due, stamp: scan.queued)
    }

    /// Makes the scan due now.
    static func restamp(_ key: [UInt8], _ value: [UInt8], in entry: OpenEntry) throws(StoreError) {
        try entry.queueExpiry(of: try DriveView.name(ofRow: key), after: .zero)
    }
}

extension OpenEntry {
    /// Queues the bucket if it has a version lifetime, and dequeues it otherwise.
    func queueExpiry(of bucket: BucketName, after pause: Duration) throws(StoreError) {
        var value: [UInt8]?
        if try self.bucket(bucket)?.versionLifetime != nil {
            value = VersionExpiryRows.Scan(queued: self.now, due: self.now + pause).encoded
        }
        let key = CatalogKeys.versionExpiry(of: bucket)
        try self.slotRows.set(VersionExpiryRows.self, key, to: value)
    }
}
