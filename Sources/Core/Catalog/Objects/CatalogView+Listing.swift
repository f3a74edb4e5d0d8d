import OrderedStorage
import Primitives

/// Paginated listings of objects, buckets and access keys.
extension CatalogView {
    /// Returns one page of a bucket's objects (Amazon S3, ListObjectsV2).
    ///
    /// The scan seeks past each common prefix without reading its objects, so a page's cost depends
    /// only on its number of entries and common prefixes.
    package func objects(_ list: ListObjects) throws(StoreError) -> ObjectPage {
        let bucketPrefix = CatalogKeys.bucketPrefix(of: list.bucket)
        let cursor = self.scan(CatalogFamilies.heads, KeyRange(prefix: bucketPrefix + list.prefix))
        switch list.start {
        case .beginning: break
        // The successor of `key` in byte order is `key` followed by a zero byte.
        case .after(let key): cursor.seek(bucketPrefix + key + [0])
        case .afterPrefix(let prefix):
            guard Self.seek(cursor, past: bucketPrefix + prefix) else { return ObjectPage() }
        }
        return try PageBudget(list.limit, in: self).page(of: cursor) { (row) throws(StoreError) in
            let key = row.key.dropFirst(bucketPrefix.count)
            if let prefix = Self.commonPrefix(of: key, after: list.prefix.count, list.delimiter) {
                // A successor always exists, because bucket names never contain 0xFF.
                _ = Self.seek(cursor, past: bucketPrefix + prefix)
                return (.commonPrefix(prefix), .afterPrefix(prefix))
            }
            let head: ObjectHead = try Self.decode(row.value, of: CatalogFamilies.heads, row.key)
            return (.entry(ListedObject(Array(key), head)), .after(Array(key)))
        }
    }

    /// Returns one page of an owner's buckets by name, or of all buckets by slot and name. Skips
    /// slots that the group doesn't own.
    package func buckets(_ list: ListBuckets) throws(StoreError) -> Page<Bucket, BucketName> {
        let budget = PageBudget(list.limit, in: self)
        guard let owner = list.owner else {
            let after = list.after.map { CatalogKeys.bucket($0) }
            return try budget.page(of: self.scan(CatalogKeys.buckets, after: after)) {
                (row) throws(StoreError) in
                let bucket = try row.decoded(as: Bucket.self)
                return (try self.owns(bucket.name.slot) ? bucket : nil, bucket.name)
            }
        }
        let prefix = CatalogKeys.buckets(of: owner)
        let rows = self.scan(prefix, after: list.after.map { CatalogKeys.bucket($0, of: owner) })
        return try budget.page(of: rows) { (row) throws(StoreError) in
            let text = String(decoding: row.key.dropFirst(prefix.count), as: UTF8.self)
            guard let name = BucketName(text), let bucket = try self.bucket(name) else {
                throw .corrupt("bucket \(text) of \(owner) has an index entry but no row")
            }
            return (try self.owns(name.slot) ? bucket : nil, name)
        }
    }

    /// Returns one page of access keys. Skips slots that the group doesn't own, whose rows may
    /// still be being imported.
    package func accessKeys(
        _ list: ListAccessKeys
    ) throws(StoreError) -> Page<AccessKey, AccessKeyID> {
        let after = list.after.map { CatalogKeys.accessKey($0) }
        let rows = self.scan(CatalogKeys.accessKeys, after: after)
        return try PageBudget(list.limit, in: self).page(of: rows) { (row) throws(StoreError) in
            let key = try row.decoded(as: AccessKey.self)
            return (try self.owns(key.id.slot) ? key : nil, key.id)
        }
    }

    /// Moves the cursor past every key that begins with `prefix`. Returns false if no key can
    /// follow.
    static func seek(_ cursor: any OrderedCursor, past prefix: [UInt8]) -> Bool {
        guard let next = KeyRange.successor(ofPrefix: prefix) else { return false }
        cursor.seek(next)
        return true
    }

    /// Returns the key up to and including the first delimiter after `prefixBytes`, or `nil` if
    /// there is none.
    static func commonPrefix(
        of key: ArraySlice<UInt8>, after prefixBytes: Int, _ delimiter: [UInt8]
    ) -> [UInt8]? {
        guard let first = delimiter.first else { return nil }
        var rest = key.dropFirst(prefixBytes)
        while let start = rest.firstIndex(of: first) {
            if rest[start...].starts(with: delimiter) {
                return Array(key[..<(start + delimiter.count)])
            }
            rest = rest[(start + 1)...]
        }
        return nil
    }
}

extension ListedObject {
    init(_ key: [UInt8], _ head: ObjectHead) {
        self.init(
            key: ObjectKey(stored: key), version: head.version, size: head.size,
            modified: head.modified, etag: head.etag, checksums: head.checksums)
    }
}
