import OrderedStorage
import Primitives
import Wire

/// One `DerivedKind` of a file's content, or why there is none.
@Wire struct DerivedRow: WireMessage, Equatable {
    /// The bytes, or `nil` after a failure, without any text, or if the file itself is the text.
    let head: ObjectHead?
    let derivation: Derivation
    let stored: VersionID

    /// What the row counts against the drive's allowance.
    var sizeBytes: Int64 {
        Int64(clamping: self.head?.size ?? 0) &+ Int64(self.derivation.filter.count)
    }

    /// Returns whether this is a text that was decoded without `choice`.
    func predates(_ choice: ChosenEncoding?) -> Bool {
        choice != nil && choice != self.derivation.encoding && self.derivation.failure == nil
    }
}

extension DriveView {
    /// Returns a derived result, unless it is a failure of older decoders or an outdated text.
    func currentResult(_ kind: DerivedKind, of id: ManifestID) throws(StoreError) -> DerivedRow? {
        guard let row = try self.view.get(Tables.derived[self.name, id, kind]) else { return nil }
        let old = row.derivation
        if old.failure != nil { return try self.coverage().revision > old.revision ? nil : row }
        guard kind == .text else { return row }
        return try self.coverage().replaces(old, improvedIn: Coverage.textRevision) ? nil : row
    }
}

extension Manifests {
    /// Adds the manifest of thumbnails or another derived result.
    ///
    /// - Returns: `nil` if the content isn't in chunks, or one of them is refused.
    func addDerived(
        _ content: ObjectContent, etag: ObjectETag, type: String, in drive: BucketName
    ) throws(StoreError) -> ObjectHead? {
        guard case .chunks(let chunks) = content.manifest,
            try self.entry.chunks.markedChunk(in: content, of: drive.slot) == nil
        else { return nil }
        let id = ManifestID(self.entry.version)
        try self.add(content, as: id, in: drive)
        let size: UInt64 = chunks.reduce(0) { $0 + UInt64($1.plainLength) }
        return ObjectHead(
            version: id.version, manifest: id, isInline: false, sealedFor: content.sealedFor,
            size: size, modified: self.entry.now, etag: etag, sha256: nil, checksums: [],
            attributes: ObjectAttributes(contentType: type))
    }

    /// Adds the result for a manifest that is its own text, and that this command has created.
    func addText(_ text: Derivation, of id: ManifestID, in tree: DriveTree) throws(StoreError) {
        let row = DerivedRow(head: nil, derivation: text, stored: self.entry.version)
        tree.drive.derived.add(row.sizeBytes, of: .text)
        try self.entry.add(Tables.derived[tree.name, id, DerivedKind.text], row)
    }

    /// Deletes a manifest's verdict, thumbnails and other derived results, if it has any.
    func deleteDerived(from id: ManifestID, in bucket: BucketName) throws(StoreError) {
        guard try self.entry.anyBucket(bucket)?.isDrive == true else { return }
        let scan = Tables.scans[bucket, id]
        if try self.entry.view.get(scan) != nil { try self.entry.set(scan, to: nil) }
        for kind in DerivedKind.allCases {
            let key = Tables.derived[bucket, id, kind]
            guard let row = try self.entry.view.get(key) else { continue }
            try self.entry.set(key, to: nil)
            if let head = row.head { try self.releaseManifest(of: head, in: bucket) }
            try self.entry.tree(of: bucket)?.drive.derived.add(0 &- row.sizeBytes, of: kind)
        }
        let key = Tables.thumbnails[bucket, id]
        guard let row = try self.entry.view.get(key) else { return }
        self.entry.delete(key)
        guard let head = row.head else { return }
        try self.releaseManifest(of: head, in: bucket)
        guard let tree = try self.entry.tree(of: bucket) else { return }
        tree.drive.thumbnailBytes -= min(tree.drive.thumbnailBytes, head.size)
    }
}
