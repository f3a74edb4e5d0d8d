package import OrderedStorage
package import Primitives
internal import Wire

/// Says when the leader looks next at a bucket for versions whose time is over.
package struct QueueVersionExpiry: Command {
    package static let rules = CommandRules(
        tag: 118, scope: .dataGroups, proposer: .leader, mayRepeat: true)

    package let bucket: BucketName
    package let pauseSeconds: UInt32

    package init(bucket: BucketName, pauseSeconds: UInt32) {
        self.bucket = bucket
        self.pauseSeconds = pauseSeconds
    }

    package enum Outcome: UInt8, CommandOutcome {
        case expiryQueued = 118
    }

    package var slot: Slot? { self.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.queueExpiry(of: self.bucket, after: .seconds(Int64(self.pauseSeconds)))
        return .expiryQueued
    }
}

/// Buckets whose versions end by time, and when the leader looks at each next. They are part of the group's queue of
/// endings, so the leader never has to go over all buckets.
enum VersionExpiryRows: SlotRowKind {
    static let section: UInt8 = 28
    static let firstByte: CatalogKeys.Kind? = .versionExpiry
    static let leavesTraces = true
    static let isEndedByDuty = true

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        var reader = ByteReader(value)
        let time = try reader.readTimestamp()
        try reader.finish()
        return time
    }
}

extension OpenEntry {
    /// Queues a bucket if its versions end by time. Takes it out of the queue if they don't.
    func queueExpiry(of bucket: BucketName, after pause: Duration) throws(StoreError) {
        var value: [UInt8]?
        if try self.bucket(bucket)?.versionLifetime != nil {
            var writer = ByteWriter()
            writer.write(self.now + pause)
            value = writer.bytes
        }
        let key = CatalogKeys.versionExpiry(of: bucket)
        try self.slotRows.set(VersionExpiryRows.self, key, to: value)
    }
}

extension CatalogKeys {
    static func versionExpiry(of bucket: BucketName) -> [UInt8] {
        Self.key(.versionExpiry) { $0.write(membersOf: bucket) }
    }
}

extension QueueVersionExpiry: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.pauseSeconds)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        self.init(bucket: bucket, pauseSeconds: try reader.read())
    }
}
