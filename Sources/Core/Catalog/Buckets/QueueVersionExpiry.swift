import OrderedStorage
import Primitives
import Wire

/// Schedules the leader's next scan of a bucket for expired versions.
@Wire public struct QueueVersionExpiry: Command {
    public static let rules = CommandRules(
        tag: 118, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    public let bucket: BucketName
    public let pauseSeconds: UInt32

    public enum Outcome: UInt8, CommandOutcome {
        case expiryQueued = 118
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.queueExpiry(of: self.bucket, after: .seconds(Int64(self.pauseSeconds)))
        return .expiryQueued
    }
}

/// The time of the next scan of each bucket that has a version lifetime. These rows are in the
/// group's expiry queue, so the leader never has to iterate over all buckets.
@Wire struct VersionScan: WireMessage {
    let queued: Timestamp
    let due: Timestamp

    /// Makes the scan due now.
    static func restamp(_: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        try entry.queueExpiry(of: try key.fields(in: Tables.versionScans), after: .zero)
    }
}

extension OpenEntry {
    /// Queues the bucket if it has a version lifetime, and dequeues it otherwise.
    func queueExpiry(of bucket: BucketName, after pause: Duration) throws(StoreError) {
        let hasLifetime = try self.bucket(bucket)?.versionLifetime != nil
        let scan = VersionScan(queued: self.now, due: self.now + pause)
        try self.set(Tables.versionScans[bucket], to: hasLifetime ? scan : nil)
    }
}
