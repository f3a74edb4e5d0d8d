import OrderedStorage
import Primitives
import Wire

/// Starts a new restore generation in the next drives of some slots, as restoring a backup does.
///
/// A drive's *restore generation* is its `Bucket.created`. A new value tells clients that the drive
/// may have gone back to an earlier state.
@Wire public struct MarkDrivesRestored: Command {
    public static let rules = CommandRules(
        tag: 230, scope: .dataGroups, proposer: .operator, isIdempotent: true)
    private static let maxBuckets = 128

    @Label("in") public let slots: SlotRange
    /// The drives' new `Bucket.created`. Clients only compare it for equality.
    @Label("at") public let time: Timestamp
    /// The previous outcome's `next`, or `nil` for the first command.
    @Label("from") public private(set) var start: BucketName?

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
        // The one extra bucket is where the next command starts.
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
