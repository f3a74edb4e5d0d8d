import OrderedStorage
import Primitives

/// Uploads, their parts, and the sweep's queues.
extension CatalogView {
    public func upload(_ name: UploadName) throws(StoreError) -> Upload? {
        try self.get(Tables.uploads[name.bucket, name.id])
    }

    public func progress(of name: UploadName) throws(StoreError) -> UploadProgress? {
        try self.get(Tables.uploadProgress[name.bucket, name.id])
    }

    /// Returns the bytes that an upload counts against the quota, or 0 if it isn't open.
    public func heldBytes(of name: UploadName) throws(StoreError) -> UInt64 {
        try self.progress(of: name)?.heldBytes ?? 0
    }

    public func completedUpload(_ name: UploadName) throws(StoreError) -> CompletedUpload? {
        try self.get(Tables.completedUploads[name.bucket, name.id])
    }

    /// Returns a bucket's open uploads, including implicit ones, in the order they were opened.
    func uploads(of bucket: BucketName, limit: Int) throws(StoreError) -> [UploadName] {
        try self.values(Tables.uploads.prefix(bucket), limit: limit)
            .map { UploadName(bucket: bucket, id: $0.id) }
    }

    /// Returns one page of a bucket's open uploads, excluding implicit ones (Amazon S3,
    /// ListMultipartUploads). Its cost depends only on its number of entries and common prefixes.
    public func uploads(_ list: ListUploads) throws(StoreError) -> UploadPage {
        let bucket = list.bucket
        let cursor = self.scan(Tables.listedUploads.prefix(bucket, startingWith: list.prefix))
        switch list.start {
        case .beginning: break
        case .afterKey(let key): cursor.seek(past: Tables.listedUploads.prefix(bucket, key))
        case .after(let key, let id): cursor.seek(after: Tables.listedUploads[bucket, key, id])
        case .afterPrefix(let prefix):
            cursor.seek(past: Tables.listedUploads.prefix(bucket, startingWith: prefix))
        }
        return try PageBudget(list.limit, in: self).page(of: cursor) { (row) throws(StoreError) in
            let upload = try row.value()
            let key = upload.key.utf8
            guard
                let prefix = Self.commonPrefix(
                    of: key[...], after: list.prefix.count, list.delimiter)
            else { return (.entry(upload), .after(key, upload.id)) }
            cursor.seek(past: Tables.listedUploads.prefix(bucket, startingWith: prefix))
            return (.commonPrefix(prefix), .afterPrefix(prefix))
        }
    }

    /// Returns one page of an upload's parts, or `nil` if the upload isn't open.
    public func parts(
        of name: UploadName, after last: PartNumber?, limit: Int
    ) throws(StoreError) -> UploadPartPage? {
        guard let progress = try self.progress(of: name) else { return nil }
        var page = UploadPartPage(revision: progress.revision)
        guard let first = last.map(\.next) ?? .min else { return page }
        let cursor = self.scan(
            Tables.parts.prefix(name.bucket, name.id.manifest).from(
                (name.bucket, name.id.manifest, first.rawValue)))
        page.parts = try PageBudget(limit, in: self).page(of: cursor) { (row) throws(StoreError) in
            let part = try row.value()
            return (ListedPart(part), part.number)
        }
        return page
    }

    /// Returns one page of a manifest's part rows, starting at `first`.
    public func parts(
        of id: ManifestID, in bucket: BucketName, from first: PartNumber, limit: Int
    ) throws(StoreError) -> Page<ManifestPart, PartNumber> {
        let cursor = self.scan(Tables.parts.prefix(bucket, id).from((bucket, id, first.rawValue)))
        let budget = PageBudget(limit, bytes: CatalogLimits.partRowsPageBytes, in: self)
        return try budget.page(of: cursor) { (row) throws(StoreError) in
            let part = try row.value()
            return (part, part.number)
        }
    }

    // Queues, oldest first. They skip slots that the group doesn't own.

    /// Returns the uploads that have received no part since `time`.
    public func abandonedUploads(
        untouchedSince time: Timestamp, limit: Int
    ) throws(StoreError) -> [UploadName] {
        try self.queue(Tables.uploadsByAge, upTo: time, limit: limit).map {
            UploadName(bucket: $0.bucket, id: $0.id)
        }
    }

    /// Returns the manifests that became unreferenced by `time`.
    public func unreferencedManifests(
        before time: Timestamp, limit: Int
    ) throws(StoreError) -> [UnreferencedManifest] {
        try self.queue(Tables.unreferencedByAge, upTo: time, limit: limit).map {
            UnreferencedManifest(unreferenced: $0.time, bucket: $0.bucket, manifest: $0.id)
        }
    }

    private func queue<ID: KeyNumber>(
        _ table: IndexTable<Key3<Timestamp, InBucket, ID>>, upTo time: Timestamp, limit: Int
    ) throws(StoreError) -> [(time: Timestamp, bucket: BucketName, id: ID)] {
        let cursor = self.scan(table.all)
        var found: [(time: Timestamp, bucket: BucketName, id: ID)] = []
        while found.count < min(limit, CatalogLimits.sweepPage),
            let (queued, bucket, id) = try cursor.next()?.fields(), queued <= time
        {
            if try self.owns(bucket.slot) { found.append((queued, bucket, id)) }
        }
        return found
    }
}
