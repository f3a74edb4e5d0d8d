import OrderedStorage
import Primitives
import Wire

extension OpenEntry {
    // The writers. Each may call only those listed before it.

    var chunks: Chunks { Chunks(entry: self) }
    var quotas: Quotas { Quotas(entry: self) }
    var manifests: Manifests { Manifests(entry: self) }
    var objects: Objects { Objects(entry: self) }
    var uploads: Uploads { Uploads(entry: self) }
    var revocations: URLRevocations { URLRevocations(entry: self) }

    var instructionTime: InstructionTime { (self.index, self.now) }

    /// Returns the version for an object that the current command creates. It is numbered if the
    /// bucket has versioning enabled.
    func version(in bucket: Bucket) -> VersionID {
        bucket.versioning == .enabled ? self.version.numbered : self.version
    }

    // MARK: Cached rows

    /// Returns an S3 bucket. Returns `nil` for a drive, so that object commands can't modify one.
    func bucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        try self.anyBucket(name).flatMap { $0.isDrive ? nil : $0 }
    }

    /// Returns a bucket, even if it belongs to a drive.
    func anyBucket(_ name: BucketName) throws(StoreError) -> Bucket? {
        if let known = self.cache(CachedBuckets.self).rows[name] {
            try self.meter.countRow()
            return known
        }
        let bucket = try self.view.bucket(name)
        self.cache(CachedBuckets.self).rows[name] = bucket
        return bucket
    }

    func setBucket(_ name: BucketName, _ bucket: Bucket?) {
        self.cache(CachedBuckets.self).rows[name] = bucket
        self.put(Tables.buckets[name], bucket)
    }

    /// Drops the bucket cache. Call it after changing bucket rows without `setBucket`.
    func forgetCachedBuckets() { self.cache(CachedBuckets.self).rows = [:] }

    /// Returns the repair ledger, including this entry's changes. It is written once, at the end.
    func repairLedger() throws(StoreError) -> RepairLedger {
        let cache = self.cache(CachedLedger.self)
        if let ledger = cache.ledger { return ledger }
        let ledger = try self.view.repairLedger()
        cache.ledger = ledger
        return ledger
    }

    func setRepairLedger(_ ledger: RepairLedger) {
        let cache = self.cache(CachedLedger.self)
        if ledger != cache.ledger { (cache.ledger, cache.isChanged) = (ledger, true) }
    }
}

/// The buckets read in an entry, including their changes so far.
private final class CachedBuckets: EntryCache {
    var rows: [BucketName: Bucket] = [:]

    func forget(_ section: SlotSection) {
        if section == Tables.buckets.section { self.rows = [:] }
    }
}

/// The repair ledger, loaded on first use.
private final class CachedLedger: EntryCache {
    var ledger: RepairLedger?
    var isChanged = false

    func flush(to entry: OpenEntry) {
        if let ledger = self.ledger, self.isChanged { entry.put(Tables.repairLedger.key, ledger) }
    }
}
