import OrderedStorage
import Primitives
import Wire

/// A key's entry in the group's expiry queue: when a lifecycle rule may next delete something of
/// it. The entry only triggers a `LifecycleVisit`, so an outdated one deletes nothing.
@Wire struct ObjectExpiry: WireMessage {
    /// When the first of the examined versions and uploads needs another visit.
    var next: Lifespan?
    /// When a visit was asked for or interrupted. If this is set, the entry is due.
    var queued: Timestamp?
    /// The `VersionID.place` at which an interrupted visit continues.
    var cursor: UInt64?

    var lifespan: Lifespan? {
        self.queued.map { Lifespan(from: $0, for: .zero).stamped() } ?? self.next
    }

    /// Brings a key's entry forward after its newest versions or its uploads have changed.
    static func schedule(_ key: ObjectKey, in bucket: Bucket, _ entry: OpenEntry) throws(StoreError)
    {
        guard var visit = LifecycleVisit(key, in: bucket, deletes: false, entry) else { return }
        let row = Tables.objectExpiries[bucket.name, key.utf8]
        let old = try entry.view.get(row)
        try visit.run()
        // The entry of a deleted key must not outlive it, since no quota covers it.
        guard visit.state.queued != nil else {
            return try entry.set(row, to: visit.state.next == nil ? nil : visit.state)
        }
        var state = old ?? ObjectExpiry()
        state.next = visit.earliest([state.next, visit.state.next])
        if state.lifespan != nil { try entry.set(row, to: state) }
    }

    /// Queues a visit of all of a key's versions.
    static func review(_ key: ObjectKey, in bucket: Bucket, _ entry: OpenEntry) throws(StoreError) {
        guard bucket.settings.lifecycle != nil else { return }
        try entry.set(
            Tables.objectExpiries[bucket.name, key.utf8], to: ObjectExpiry(queued: entry.now))
    }

    /// Deletes what is due, and queues the key for the rest.
    static func expire(_ old: Self, at row: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let (name, key) = try row.fields(in: Tables.objectExpiries)
        guard let bucket = try entry.bucket(name),
            var visit = LifecycleVisit(ObjectKey(stored: key), in: bucket, deletes: true, entry)
        else { return try entry.set(row, to: nil) }
        if old.cursor != nil { visit.state.next = old.next }
        try visit.run(from: old.cursor)
        try entry.set(row, to: visit.state.lifespan == nil ? nil : visit.state)
    }
}

/// The progress of the one pass over a bucket's keys that follows a change of its lifecycle rules.
@Wire struct LifecycleScan: WireMessage {
    private static let keysPerStep = 256
    /// Leaves most of a command to other rows.
    private static let rowsPerStep = 1_500

    let queued: Timestamp
    var last: ObjectKey?
    /// The `Bucket.version` of a bucket that the pass deletes; see `TransferBucket`.
    var purged: VersionID?

    static func start(in bucket: BucketName, _ entry: OpenEntry) throws(StoreError) {
        try entry.set(Tables.lifecycleScans[bucket], to: LifecycleScan(queued: entry.now))
    }

    /// Visits the next keys, and goes to the back of the queue.
    static func advance(_ old: Self, at row: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let bucket = try row.fields(in: Tables.lifecycleScans)
        let keys = try old.nextKeys(in: bucket, entry.view)
        if let purged = old.purged, try entry.bucket(bucket)?.version == purged {
            return try entry.set(row, to: try old.purge(keys, in: bucket, entry))
        }
        var scan = LifecycleScan(queued: entry.now, last: old.last)
        let maxRows = entry.rowsUsed + Self.rowsPerStep
        for key in keys where entry.hasSpareRows && entry.rowsUsed < maxRows || key == keys.first {
            try ObjectExpiry.expire(
                ObjectExpiry(), at: Tables.objectExpiries[bucket, key.utf8], in: entry)
            scan.last = key
        }
        try entry.set(row, to: keys.isEmpty ? nil : scan)
    }

    /// Returns the next keys that have a version, an upload or an `ObjectExpiry`.
    private func nextKeys(in bucket: BucketName, _ view: CatalogView) throws(StoreError)
        -> [ObjectKey]
    {
        func keys<Value>(of table: Table<Key2<InBucket, TrailingBytes>, Value>) throws(StoreError)
            -> [[UInt8]]
        {
            try view.collect(
                table.prefix(bucket).after(suffix: self.last?.utf8), limit: Self.keysPerStep
            ) {
                (row) throws(StoreError) in try row.fields().1
            }
        }
        func keys<Member, Value>(of table: Table<Key3<InBucket, EscapedBytes, Member>, Value>)
            throws(StoreError) -> [[UInt8]]
        {
            let cursor = view.scan(table.prefix(bucket))
            var keys: [[UInt8]] = []
            while keys.count < Self.keysPerStep {
                if let last = keys.last ?? self.last?.utf8 {
                    cursor.seek(past: table.prefix(bucket, last))
                }
                guard let row = try cursor.next() else { break }
                keys.append(try row.fields().1)
            }
            return keys
        }
        let all = try [
            keys(of: Tables.heads), keys(of: Tables.objectExpiries), keys(of: Tables.versions),
            keys(of: Tables.listedUploads),
        ]
        return Array(
            Set(all.joined()).map(ObjectKey.init(stored:)).sorted().prefix(Self.keysPerStep))
    }
}
