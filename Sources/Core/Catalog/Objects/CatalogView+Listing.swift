package import OrderedStorage
internal import Primitives

/// Paginated listings of objects, buckets and access keys.
extension CatalogView {
    /// Returns one page of a bucket's objects (Amazon S3, ListObjectsV2).
    ///
    /// The scan seeks past each common prefix without reading its objects, so a page's cost depends
    /// only on its number of entries and common prefixes.
    package func objects(_ list: ListObjects) throws(StoreError) -> ObjectPage {
        var page = ObjectPage()
        let limit = min(list.limit, CatalogLimits.listPage)
        guard limit > 0 else { return page }
        let bucketPrefix = CatalogKeys.bucketPrefix(of: list.bucket)
        let cursor = self.scan(CatalogFamilies.heads, KeyRange(prefix: bucketPrefix + list.prefix))
        switch list.start {
        case .beginning: break
        // The successor of `key` in byte order is `key` followed by a zero byte.
        case .after(let key): cursor.seek(bucketPrefix + key + [0])
        case .afterPrefix(let prefix):
            guard Self.seek(cursor, past: bucketPrefix + prefix) else { return page }
        }
        var end = list.start
        while page.entries.count + page.commonPrefixes.count < limit {
            guard let pair = try cursor.next() else { return page }
            let key = pair.key.dropFirst(bucketPrefix.count)
            if let prefix = Self.commonPrefix(of: key, after: list.prefix.count, list.delimiter) {
                page.commonPrefixes.append(prefix)
                end = .afterPrefix(prefix)
                guard Self.seek(cursor, past: bucketPrefix + prefix) else { return page }
            } else {
                let head: ObjectHead = try Self.decode(
                    pair.value, of: CatalogFamilies.heads, pair.key)
                page.entries.append(ListedObject(Array(key), head))
                end = .after(Array(key))
            }
        }
        if try cursor.next() != nil { page.next = end }
        return page
    }

    /// Returns one page of an owner's buckets by name, or of all buckets by slot and name. Skips
    /// slots that the group doesn't own.
    package func buckets(_ list: ListBuckets) throws(StoreError) -> [Bucket] {
        let limit = min(list.limit, CatalogLimits.bucketPage)
        guard let owner = list.owner else { return try self.allBuckets(list.after, limit) }
        let prefix = CatalogKeys.buckets(of: owner)
        let cursor = self.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        if let after = list.after {
            cursor.seek(CatalogKeys.bucket(after, of: owner) + [0])
        }
        var buckets: [Bucket] = []
        while buckets.count < limit, let pair = try cursor.next() {
            let text = String(decoding: pair.key.dropFirst(prefix.count), as: UTF8.self)
            guard let name = BucketName(text), let bucket = try self.bucket(name) else {
                throw .corrupt("bucket \(text) of \(owner) has an index entry but no row")
            }
            if case .owned = try self.ownership(of: name.slot) { buckets.append(bucket) }
        }
        return buckets
    }

    private func allBuckets(
        _ after: BucketName?, _ limit: Int
    ) throws(StoreError) -> [Bucket] {
        let cursor = self.scan(CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.buckets))
        if let after { cursor.seek(CatalogKeys.bucket(after) + [0]) }
        var buckets: [Bucket] = []
        while buckets.count < limit, let pair = try cursor.next() {
            let bucket: Bucket = try Self.decode(
                pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.ownership(of: bucket.name.slot) { buckets.append(bucket) }
        }
        return buckets
    }

    /// Returns one page of access keys. Skips slots that the group doesn't own, whose rows may
    /// still be being imported.
    package func accessKeys(_ list: ListAccessKeys) throws(StoreError) -> [AccessKey] {
        let limit = min(list.limit, CatalogLimits.accessKeyPage)
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.accessKeys))
        if let after = list.after { cursor.seek(CatalogKeys.accessKey(after) + [0]) }
        var keys: [AccessKey] = []
        while keys.count < limit, let pair = try cursor.next() {
            let key: AccessKey = try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.ownership(of: key.id.slot) { keys.append(key) }
        }
        return keys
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
