import OrderedStorage
import Primitives
import Wire

/// The totals of the events that one bucket has for one target. The row exists while some wait, and
/// for a day after one was dropped. See ops/design/webhooks.md.
@Wire public struct EventQueue: WireMessage, Equatable {
    public static let maxCount: UInt64 = 100_000
    public static let maxBytes: UInt64 = 16 << 20
    private static let eventLifetime = Duration.seconds(3 * 86_400)
    /// It is short, because nothing limits how many buckets a user deletes.
    private static let lifetimeWithoutBucket = Duration.seconds(3_600)
    private static let dropsShown = Duration.seconds(86_400)

    @Wire public struct ID: WireMessage, Hashable {
        public let bucket: BucketName
        /// The `Bucket.version`, so that a new bucket with the same name has its own queues.
        public let version: VersionID
        public let target: EventTarget

        var fields: (BucketName, VersionID, EventTarget) {
            (self.bucket, self.version, self.target)
        }
        var key: RowKey<EventQueue> { Tables.eventQueues[self.fields] }

        func key(of event: VersionID) -> RowKey<BucketEvent> {
            Tables.events[self.bucket, (self.version, self.target), event]
        }
    }

    public let id: ID
    public let owner: OwnerID
    /// When the first of the waiting events happened.
    public internal(set) var oldest: Timestamp
    /// Where scans begin, so that they don't pass over deleted rows.
    var first: VersionID
    var nextPosition: UInt64 = 0
    public internal(set) var count: UInt64 = 0
    public internal(set) var sizeBytes: UInt64 = 0
    /// The number of events that didn't fit or have expired, since the last day without any.
    public internal(set) var dropped: UInt64 = 0
    var lastDrop: Timestamp?
    var bucketDeleted: Timestamp?

    var lifespan: Lifespan? {
        if self.count == 0 {
            return self.lastDrop.map { Lifespan(from: $0, for: Self.dropsShown).stamped() }
        }
        return self.bucketDeleted.map {
            Lifespan(from: $0, for: Self.lifetimeWithoutBucket).stamped()
        }
            ?? Lifespan(from: self.oldest, for: Self.eventLifetime)
    }

    /// Returns the group's queues. It begins after `last`, and doesn't wrap around.
    ///
    /// - Throws: `StoreError` if the store fails or holds a corrupt row.
    public static func all(after last: ID?, limit: Int, in view: CatalogView) throws(StoreError)
        -> [EventQueue]
    {
        try view.ownedValues(Tables.eventQueues.all.after(last?.fields), limit: limit)
    }

    /// Returns a queue's oldest events, as many as one `RemoveEvents` takes.
    ///
    /// - Parameter last: An event to skip, with all earlier ones.
    /// - Throws: `StoreError` if a row can't be read.
    public static func nextBatch(of id: ID, after last: VersionID? = nil, in view: CatalogView)
        throws(StoreError)
        -> [BucketEvent]
    {
        try view.get(id.key)?.events(after: last, limit: RemoveEvents.maxEvents, in: view) ?? []
    }

    private func events(after last: VersionID? = nil, limit: Int, in view: CatalogView)
        throws(StoreError) -> [BucketEvent]
    {
        let rows = Tables.events.prefix(self.id.bucket, (self.id.version, self.id.target))
        var start = self.id.key(of: self.first).bytes
        if let last, last >= self.first { start = self.id.key(of: last).bytes + [0] }
        return try view.values(rows.from(start), limit: limit)
    }

    /// Appends an event, or drops it if the queue is full.
    fileprivate mutating func add(_ event: BucketEvent, in entry: OpenEntry) throws(StoreError) {
        let sizeBytes = self.sizeBytes + UInt64(event.encoded.count)
        if self.count < Self.maxCount, sizeBytes <= Self.maxBytes {
            if self.count == 0 {
                self.first = event.id
                self.oldest = event.time
            }
            self.count += 1
            self.sizeBytes = sizeBytes
            self.nextPosition = event.id.position + 1
            entry.put(self.id.key(of: event.id), event)
        } else {
            self.dropped += 1
            self.lastDrop = entry.now
        }
        try entry.set(self.id.key, to: self)
    }

    fileprivate mutating func remove(_ event: BucketEvent, in entry: OpenEntry) {
        entry.delete(self.id.key(of: event.id))
        self.count -= min(self.count, 1)
        self.sizeBytes -= min(self.sizeBytes, UInt64(event.encoded.count))
    }

    /// Drops the events that are too old, in a bounded step, and writes or deletes the queue's row.
    static func trim(_ old: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        var queue = old
        queue.bucketDeleted = old.bucketDeleted.map { min($0, entry.now) }
        queue.lastDrop = old.lastDrop.map { min($0, entry.now) }
        if let last = queue.lastDrop, entry.now - last >= Self.dropsShown {
            queue.dropped = 0
            queue.lastDrop = nil
        }
        while let event = try queue.events(limit: 1, in: entry.view).first {
            queue.first = event.id
            queue.oldest = min(event.time, entry.now)
            guard entry.hasSpareRows, let span = queue.lifespan, entry.clock.hasEnded(span) else {
                break
            }
            queue.remove(event, in: entry)
            queue.dropped += 1
            queue.lastDrop = entry.now
        }
        try entry.set(key, to: queue.lifespan == nil ? nil : queue)
    }

    /// Leaves a deleted bucket's last events a little time to arrive.
    static func close(of bucket: Bucket, in entry: OpenEntry) throws(StoreError) {
        for var queue in try entry.view.values(
            Tables.eventQueues.prefix(bucket.name, bucket.version))
        {
            queue.bucketDeleted = entry.now
            try entry.set(queue.id.key, to: queue)
        }
    }
}

extension Objects {
    /// Queues an event once for each target that the bucket's rules select. It is never refused.
    ///
    /// - Parameters:
    ///   - head: The version that was created or changed.
    ///   - version: Otherwise, the version that was removed, or the new delete marker.
    func queueEvent(
        _ kind: BucketEvent.Kind, _ head: ObjectHead? = nil, version: VersionID? = nil,
        of key: ObjectKey, in bucket: Bucket
    ) throws(StoreError) {
        var targets: Set<EventTarget> = []
        for rule in bucket.settings.eventRules
        where rule.selects(kind, of: key) && targets.insert(rule.arn.target).inserted {
            let (now, cause) = (self.entry.now, self.entry.version)
            let id = EventQueue.ID(
                bucket: bucket.name, version: bucket.version, target: rule.arn.target)
            var queue =
                try self.entry.view.get(id.key)
                ?? EventQueue(id: id, owner: bucket.owner, oldest: now, first: cause)
            let name = (head?.version ?? version).map { VersionName(of: $0) }
            // The ID is the event's key in the queue. Two events with the same cause would
            // overwrite each other, so each gets a position after the previous one.
            let event = BucketEvent(
                id: VersionID(
                    position: max(cause.position, queue.nextPosition), history: cause.history),
                kind: kind, key: key, time: now, owner: bucket.owner, rule: rule.id,
                region: rule.arn.region, version: bucket.versioning == .never ? nil : name,
                sizeBytes: head?.size, etag: head?.etag)
            try queue.add(event, in: self.entry)
        }
    }
}

/// Deletes events that their target has accepted.
@Wire public struct RemoveEvents: Command {
    public static let rules = CommandRules(
        tag: 242, scope: .dataGroups, proposer: .leader, isIdempotent: true)
    public static let maxEvents = 64

    @Label("_") @Limit(Self.maxEvents) public let events: [VersionID]
    @Label("of") public let queue: EventQueue.ID

    public enum Outcome: UInt8, CommandOutcome {
        case deliveryRecorded = 165
    }

    public var slot: Slot? { self.queue.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var queue = try entry.view.get(self.queue.key) else { return .deliveryRecorded }
        for id in self.events {
            if let event = try entry.view.get(self.queue.key(of: id)) {
                queue.remove(event, in: entry)
            }
        }
        try EventQueue.trim(queue, at: self.queue.key, in: entry)
        return .deliveryRecorded
    }
}
