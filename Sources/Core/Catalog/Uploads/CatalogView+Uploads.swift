import OrderedStorage
import Primitives

/// Uploads, their parts, and the sweep's queues.
extension CatalogView {
    package func upload(_ name: UploadName) throws(StoreError) -> Upload? {
        try self.row(CatalogFamilies.rows, CatalogKeys.upload(name))
    }

    package func progress(of name: UploadName) throws(StoreError) -> UploadProgress? {
        try self.row(CatalogFamilies.rows, CatalogKeys.uploadProgress(name))
    }

    /// Returns the bytes that an upload counts against the quota, or 0 if it isn't open.
    package func heldBytes(of name: UploadName) throws(StoreError) -> UInt64 {
        try self.progress(of: name)?.heldBytes ?? 0
    }

    package func completedUpload(_ name: UploadName) throws(StoreError) -> CompletedUpload? {
        try self.row(CatalogFamilies.rows, CatalogKeys.completedUpload(name))
    }

    /// Returns a bucket's open uploads, including implicit ones, in the order they were opened.
    func uploads(of bucket: BucketName, limit: Int) throws(StoreError) -> [UploadName] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.uploads(of: bucket)))
        var names: [UploadName] = []
        while names.count < limit, let pair = try cursor.next() {
            let upload: Upload = try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)
            names.append(UploadName(bucket: bucket, id: upload.id))
        }
        return names
    }

    /// Returns one page of a bucket's open uploads, excluding implicit ones (Amazon S3,
    /// ListMultipartUploads). Its cost depends only on its number of entries and common prefixes.
    package func uploads(_ list: ListUploads) throws(StoreError) -> UploadPage {
        let bucket = list.bucket
        let cursor = self.scan(
            CatalogFamilies.rows,
            KeyRange(prefix: CatalogKeys.uploadListing(of: bucket, prefix: list.prefix)))
        let mayHaveMore =
            switch list.start {
            case .beginning: true
            case .afterKey(let key):
                Self.seek(cursor, past: CatalogKeys.uploadListing(of: bucket, key: key))
            case .after(let key, let id):
                Self.seek(cursor, past: CatalogKeys.uploadListing(of: bucket, key: key, id))
            case .afterPrefix(let prefix):
                Self.seek(cursor, past: CatalogKeys.uploadListing(of: bucket, prefix: prefix))
            }
        guard mayHaveMore else { return UploadPage() }
        return try PageBudget(list.limit, in: self).page(of: cursor) { (row) throws(StoreError) in
            let upload = try row.decoded(as: ListedUpload.self)
            let key = upload.key.utf8
            guard
                let prefix = Self.commonPrefix(
                    of: key[...], after: list.prefix.count, list.delimiter)
            else { return (.entry(upload), .after(key, upload.id)) }
            _ = Self.seek(cursor, past: CatalogKeys.uploadListing(of: bucket, prefix: prefix))
            return (.commonPrefix(prefix), .afterPrefix(prefix))
        }
    }

    /// Returns one page of an upload's parts, or `nil` if the upload isn't open.
    package func parts(
        of name: UploadName, after last: PartNumber?, limit: Int
    ) throws(StoreError) -> UploadPartPage? {
        guard let progress = try self.progress(of: name) else { return nil }
        var page = UploadPartPage(revision: progress.revision)
        guard let first = last.map(\.next) ?? .min else { return page }
        let cursor = self.scan(
            CatalogFamilies.manifests,
            CatalogKeys.parts(of: name.id.manifest, in: name.bucket, from: first))
        page.parts = try PageBudget(limit, in: self).page(of: cursor) { (row) throws(StoreError) in
            let part: ManifestPart = try Self.decode(
                row.value, of: CatalogFamilies.manifests, row.key)
            return (ListedPart(part), part.number)
        }
        return page
    }

    /// Returns one page of a manifest's part rows, starting at `first`.
    package func parts(
        of id: ManifestID, in bucket: BucketName, from first: PartNumber, limit: Int
    ) throws(StoreError) -> Page<ManifestPart, PartNumber> {
        let cursor = self.scan(
            CatalogFamilies.manifests, CatalogKeys.parts(of: id, in: bucket, from: first))
        let budget = PageBudget(limit, bytes: CatalogLimits.partRowsPageBytes, in: self)
        return try budget.page(of: cursor) { (row) throws(StoreError) in
            let part: ManifestPart = try Self.decode(
                row.value, of: CatalogFamilies.manifests, row.key)
            return (part, part.number)
        }
    }

    func firstPart(
        of id: ManifestID, in bucket: BucketName, from first: PartNumber
    ) throws(StoreError) -> ManifestPart? {
        try self.parts(of: id, in: bucket, from: first, limit: 1).first
    }

    /// Returns the chunk with this fingerprint, if it is still referenced.
    package func chunk(
        _ fingerprint: ChunkFingerprint, in slot: Slot
    ) throws(StoreError) -> ChunkReference? {
        let key = CatalogKeys.fingerprint(fingerprint, in: slot)
        guard let found = try self.row(CatalogFamilies.rows, key, as: ChunkReference.self),
            let row = try self.chunk(found.name, in: slot), row.references > 0
        else { return nil }
        return found
    }

    // Queues, oldest first. They skip slots that the group doesn't own.

    /// Returns the uploads that have received no part since `time`.
    package func abandonedUploads(
        untouchedSince time: Timestamp, limit: Int
    ) throws(StoreError) -> [UploadName] {
        try self.queue(CatalogKeys.uploadAges, upTo: time, limit: limit).map {
            UploadName(bucket: $0.bucket, id: UploadID(rawValue: $0.number))
        }
    }

    func completedUploads(
        before time: Timestamp, limit: Int
    ) throws(StoreError) -> [(UploadName, Timestamp)] {
        try self.queue(
            CatalogKeys.completedUploadAges, upTo: time, limit: limit,
            maxReads: CatalogLimits.sweepPage
        ).map {
            (UploadName(bucket: $0.bucket, id: UploadID(rawValue: $0.number)), $0.time)
        }
    }

    /// Returns the manifests that became unreferenced by `time`.
    package func unreferencedManifests(
        before time: Timestamp, limit: Int
    ) throws(StoreError) -> [UnreferencedManifest] {
        try self.queue(CatalogKeys.unreferencedManifestAges, upTo: time, limit: limit).map {
            UnreferencedManifest(
                unreferenced: $0.time, bucket: $0.bucket, manifest: ManifestID(rawValue: $0.number))
        }
    }

    /// Reads a queue, scanning at most `maxReads` entries, including those in other groups' slots.
    private func queue(
        _ prefix: [UInt8], upTo time: Timestamp, limit: Int, maxReads: Int = .max
    ) throws(StoreError) -> [(time: Timestamp, bucket: BucketName, number: UInt128)] {
        let cursor = self.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        var found: [(time: Timestamp, bucket: BucketName, number: UInt128)] = []
        for _ in 0..<maxReads {
            guard found.count < min(limit, CatalogLimits.sweepPage), let pair = try cursor.next()
            else { break }
            let (queued, bucket, number) = try Self.parse(pair.key, with: CatalogKeys.queued(_:))
            guard queued <= time else { break }
            if case .owned = try self.ownership(of: bucket.slot) {
                found.append((queued, bucket, number))
            }
        }
        return found
    }

    func fileUpload(_ name: UploadName) throws(StoreError) -> FileUpload? {
        try self.row(CatalogFamilies.rows, CatalogKeys.fileUpload(name))
    }

    /// Returns a drive's open file uploads, in the order they were opened.
    func fileUploads(
        in drive: BucketName, where isWanted: (FileUpload) -> Bool
    ) throws(StoreError) -> [FileUpload] {
        var uploads: [FileUpload] = []
        for name in try self.uploads(of: drive, limit: Self.maxUploadsExamined)
        where uploads.count < CatalogLimits.fileUploadsPerDrive {
            if let upload = try self.fileUpload(name), isWanted(upload) { uploads.append(upload) }
        }
        return uploads
    }

    /// The scan also passes over the multipart uploads of S3 clients, hence the margin.
    private static let maxUploadsExamined = 10 * CatalogLimits.fileUploadsPerDrive
}
