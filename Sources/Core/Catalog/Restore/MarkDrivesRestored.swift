import OrderedStorage
import Primitives
import Wire

/// Starts a new restore generation in the next drives of some slots, as restoring a backup does.
@Wire public struct MarkDrivesRestored: Command {
    public static let rules = CommandRules(
        tag: 230, scope: .dataGroups, proposer: .operator, isIdempotent: true)
    private static let maxBuckets = 128

    let slots: SlotRange
    /// The drives' new `Bucket.created`. Clients only compare it for equality.
    let time: Timestamp
    /// The previous outcome's `next`, or `nil` for the first command.
    let start: BucketName?

    public init(in slots: SlotRange, at time: Timestamp, from start: BucketName? = nil) {
        (self.slots, self.time, self.start) = (slots, time, start)
    }

    @Wire public enum Outcome: CommandOutcome {
        @Tag(230) case drivesMarked(next: BucketName?)

        /// Where to continue, or `nil` if no bucket is left.
        public var next: BucketName? {
            switch self {
            case .drivesMarked(let next): next
            }
        }
    }

    public var slot: Slot? { self.slots.first }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let cursor = entry.view.scan(Tables.buckets.rows(of: self.slots))
        if let start { cursor.seek(Tables.buckets[start]) }
        var buckets: [Bucket] = []
        while buckets.count <= Self.maxBuckets, let row = try cursor.next() {
            buckets.append(try row.value())
        }
        for var bucket in buckets.prefix(Self.maxBuckets) where bucket.created != self.time {
            guard try entry.enter(bucket.name.slot), let tree = try entry.tree(of: bucket.name),
                let root = try tree.view.item(.root)
            else { continue }
            bucket.created = self.time
            entry.setBucket(bucket.name, bucket)
            entry.invalidate(.bucket(bucket.name))
            // Nextcloud clients look at the generation only when the root's ETag changes.
            tree.propagate([root], FolderDelta())
        }
        return .drivesMarked(next: buckets.dropFirst(Self.maxBuckets).first?.name)
    }
}
