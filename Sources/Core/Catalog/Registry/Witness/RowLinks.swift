import OrderedStorage
import Primitives
import Wire

/// What one row says about others, for `RowCrossCheck`.
///
/// Every row names its index entries, and an expiry names its row. The other links are those on the
/// way from an account to the bytes of its files. They lead both ways where they can, since either
/// end may be the one that is missing.
struct RowLinks {
    /// The keys of rows that may exist.
    private(set) var named: [(Family, [UInt8])] = []
    /// The row's share of a bucket's `BucketUsage.items`.
    private(set) var counted: (bucket: BucketName, weight: UInt64)?
    /// The row's value, if it is a bucket's.
    private(set) var bucket: Bucket?

    /// Returns `nil` for a row that can't be decoded. It says nothing about others, and must not
    /// keep them from being backed up.
    init?(_ row: KeyValue, in family: Family) {
        do throws(FormatError) {
            let kind = try RowSchema.kind(of: row.key, in: family)
            for key in try kind.indexEntries(of: row.key, row.value).keys { self.name(key) }
            try self.readObjects(row, of: kind)
            try self.readContent(row, of: kind)
            try self.readDrives(row, of: kind)
            if kind === Tables.expiries.kind {
                let expiring = try Tables.expiries.fields(ofKey: row.key).2
                self.named.append((expiring.section.family, expiring.key))
            }
        } catch { return nil }
    }

    private mutating func name<Value>(_ key: RowKey<Value>) {
        self.named.append((key.kind.family, key.bytes))
    }

    private mutating func readObjects(_ row: KeyValue, of kind: RowKind) throws(FormatError) {
        if kind === Tables.buckets.kind {
            let bucket = try Bucket(decoding: row.value)
            self.bucket = bucket
            self.name(Tables.usages[bucket.name, bucket.owner])
            self.name(Tables.drives[bucket.name])
            guard let account = UserName(bucket.name.text) else { return }
            self.name(Tables.users[account])
            self.name(Tables.teams[account])
        } else if kind === Tables.usages.kind {
            self.name(Tables.buckets[try Tables.usages.fields(ofKey: row.key).0])
        } else if kind === Tables.heads.kind {
            let (bucket, key) = try Tables.heads.fields(ofKey: row.key)
            self.read(try ObjectHead(decoding: row.value), of: key, in: bucket)
        } else if kind === Tables.versions.kind {
            let (bucket, key, _) = try Tables.versions.fields(ofKey: row.key)
            switch try ObjectVersion(decoding: row.value) {
            case .object(let head): self.read(head, of: key, in: bucket)
            case .deleteMarker: self.counted = (bucket, 1)
            }
        } else if kind === Tables.uploads.kind {
            let bucket = try Tables.uploads.fields(ofKey: row.key).0
            self.counted = (bucket, UInt64(try Upload(decoding: row.value).weight))
        } else if kind === Tables.uploadProgress.kind {
            // No row lists an S3 upload's parts. Clients number them from 1, and each part names
            // the next, which finds those that were sent out of order.
            let (bucket, id) = try Tables.uploadProgress.fields(ofKey: row.key)
            let count = UInt16(clamping: try UploadProgress(decoding: row.value).revision)
            for number in 0..<min(count, PartNumber.max.rawValue) {
                self.name(Tables.parts[bucket, id.manifest, number + 1])
            }
        }
    }

    private mutating func read(_ head: ObjectHead, of key: [UInt8], in bucket: BucketName) {
        self.counted = (bucket, head.attributes.weight(with: ObjectKey(stored: key)))
        self.name(Tables.buckets[bucket])
        self.name(Tables.manifests[bucket, head.manifest])
        self.name(Tables.manifestReferences[bucket, head.manifest])
    }

    private mutating func readContent(_ row: KeyValue, of kind: RowKind) throws(FormatError) {
        guard kind.family == CatalogFamilies.manifests else { return }
        let (bucket, id) = try BackupRows.manifest(ofKey: row.key)
        let content = try ManifestRow(decoding: row.value)
        self.name(Tables.buckets[bucket])
        for chunk in content.chunks {
            self.name(Tables.chunks[ChunkKey(slot: bucket.slot, name: chunk.name)])
        }
        switch content {
        case .root(.parts(let table)):
            for number in table.runs.flatMap({ $0.first.rawValue...$0.last.rawValue }) {
                self.name(Tables.parts[bucket, id, number])
            }
        case .root(.inline), .root(.chunks): break
        case .part(let part):
            self.counted = (bucket, UInt64(part.weight))
            self.name(Tables.parts[bucket, id, part.number.rawValue + 1])
            if case .manifest(let nested) = part.content {
                self.name(Tables.manifests[bucket, nested])
            }
        }
    }

    private mutating func readDrives(_ row: KeyValue, of kind: RowKind) throws(FormatError) {
        if kind === Tables.drives.kind {
            let drive = try Tables.drives.fields(ofKey: row.key)
            self.name(Tables.buckets[drive])
            self.name(Tables.itemLocations[drive, .root])
        } else if kind === Tables.itemLocations.kind {
            let drive = try Tables.itemLocations.fields(ofKey: row.key).0
            self.name(Tables.items[drive, try ItemLocation(decoding: row.value)])
        } else if kind === Tables.spellings.kind {
            let drive = try Tables.spellings.fields(ofKey: row.key).0
            self.name(Tables.items[drive, try ItemLocation(decoding: row.value)])
        } else if kind === Tables.subfolders.kind {
            let (drive, folder, key) = try Tables.subfolders.fields(ofKey: row.key)
            self.name(Tables.items[drive, ItemLocation.child(of: folder, key: key)])
        } else if kind === Tables.itemChanges.kind {
            let (drive, _, (_, item)) = try Tables.itemChanges.fields(ofKey: row.key)
            self.name(Tables.itemLocations[drive, item])
        } else if kind === Tables.items.kind {
            let drive = try Tables.items.fields(ofKey: row.key).0
            let item = try Item(decoding: row.value)
            self.name(Tables.drives[drive])
            self.name(Tables.itemLocations[drive, item.number])
            if let entry = SpellingIndex.Entry(item) {
                self.name(entry.row(in: drive))
                if let subfolder = entry.subfolderRow(in: drive) { self.name(subfolder) }
            }
            if let file = item.file { self.name(Tables.manifests[drive, file.head.manifest]) }
        } else if kind === Tables.fileVersions.kind {
            let drive = try Tables.fileVersions.fields(ofKey: row.key).0
            let version = try FileVersion(decoding: row.value)
            self.name(Tables.manifests[drive, version.file.head.manifest])
        } else if kind === Tables.retainedSaves.kind {
            let (drive, _, version) = try Tables.retainedSaves.fields(ofKey: row.key)
            self.name(Tables.manifests[drive, ManifestID(version)])
        } else if kind === Tables.fileUploads.kind {
            let (drive, id) = try Tables.fileUploads.fields(ofKey: row.key)
            for range in try FileUpload(decoding: row.value).received.ranges {
                for number in range.lowerBound.rawValue...range.upperBound.rawValue {
                    self.name(Tables.parts[drive, id.manifest, number])
                }
            }
        } else if kind === Tables.thumbnails.kind {
            let drive = try Tables.thumbnails.fields(ofKey: row.key).0
            guard let head = try ThumbnailRow(decoding: row.value).head else { return }
            self.name(Tables.manifests[drive, head.manifest])
        } else if kind === Tables.derived.kind {
            let drive = try Tables.derived.fields(ofKey: row.key).0
            guard let head = try DerivedRow(decoding: row.value).head else { return }
            self.name(Tables.manifests[drive, head.manifest])
        }
    }
}
