import OrderedStorage
import Primitives
import Signing

/// Paginated listings of objects, buckets and access keys.
extension CatalogView {
    /// Returns one page of a bucket's objects (Amazon S3, ListObjectsV2).
    ///
    /// The scan seeks past each common prefix without reading its objects, so a page's cost depends
    /// only on its number of entries and common prefixes.
    public func objects(_ list: ListObjects) throws(StoreError) -> ObjectPage {
        let prefixBytes = Tables.heads.prefix(list.bucket).prefix.count
        let cursor = self.scan(Tables.heads.prefix(list.bucket, list.prefix))
        switch list.start {
        case .beginning: break
        case .after(let key): cursor.seek(after: Tables.heads[list.bucket, key])
        case .afterPrefix(let prefix): cursor.seek(past: Tables.heads.prefix(list.bucket, prefix))
        }
        return try PageBudget(list.limit, in: self).page(of: cursor) { (row) throws(StoreError) in
            let key = row.key.bytes.dropFirst(prefixBytes)
            if let prefix = Self.commonPrefix(of: key, after: list.prefix.count, list.delimiter) {
                cursor.seek(past: Tables.heads.prefix(list.bucket, prefix))
                return (.commonPrefix(prefix), .afterPrefix(prefix))
            }
            let head = try row.value()
            return (.entry(ListedObject(Array(key), head)), .after(Array(key)))
        }
    }

    /// Returns one page of an owner's buckets by name, or of all buckets by slot and name. Skips
    /// slots that the group doesn't own.
    public func buckets(_ list: BucketsQuery) throws(StoreError) -> Page<Bucket, BucketName> {
        guard let owner = list.owner else {
            return try self.ownedPage(of: Tables.buckets, after: list.after, limit: list.limit)
        }
        let rows = Tables.bucketsByOwner.prefix(owner).after(list.after.map { (owner, $0) })
        return try PageBudget(list.limit, in: self).page(of: self.scan(rows)) {
            (row) throws(StoreError) in
            let name = try row.fields().1
            guard let bucket = try self.bucket(name) else {
                throw .corrupt("bucket \(name) of \(owner) has an index entry but no row")
            }
            return (try self.owns(name.slot) ? bucket : nil, name)
        }
    }

    /// Returns one page of access keys. Skips slots that the group doesn't own, whose rows may
    /// still be being imported.
    public func accessKeys(
        _ list: AccessKeysQuery
    ) throws(StoreError) -> Page<AccessKey, AccessKeyID> {
        try self.ownedPage(of: Tables.accessKeys, after: list.after, limit: list.limit)
    }

    /// Returns the key up to and including the first delimiter after `prefixBytes`, or `nil` if
    /// there is none.
    static func commonPrefix(
        of key: ArraySlice<UInt8>, after prefixBytes: Int, _ delimiter: [UInt8]
    ) -> [UInt8]? {
        guard !delimiter.isEmpty else { return nil }
        return WildcardPattern.end(ofFirst: delimiter, in: key.dropFirst(prefixBytes))
            .map { Array(key[..<$0]) }
    }
}

extension ListedObject {
    init(_ key: [UInt8], _ head: ObjectHead) {
        self.init(
            key: ObjectKey(stored: key), version: head.version, size: head.size,
            modified: head.modified, etag: head.etag, checksums: head.checksums)
    }
}
