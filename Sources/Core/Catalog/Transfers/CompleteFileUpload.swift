package import OrderedStorage
package import Primitives
internal import Wire

/// Turns a `FileUpload` into a file once all its chunks have arrived. Repeating the command returns
/// the same file.
package struct CompleteFileUpload: DriveCommand {
    package static let rules = CommandRules(
        tag: 81, scope: .dataGroups, proposer: .anyNode, grows: true)

    package let drive: BucketName
    package let subject: Subject
    package let id: UploadID
    /// The upload's parts, as the edge read them at `revision`.
    package let parts: PartTable
    package let revision: UInt64
    package let etag: ObjectETag
    package let contentHash: [UInt8]?
    package let checksums: [ObjectChecksum]
    /// A destination that overrides the original one, which may have been deleted.
    package let path: ItemPath?

    package init(
        _ id: UploadID, _ parts: PartTable, revision: UInt64, etag: ObjectETag,
        contentHash: [UInt8]?, checksums: [ObjectChecksum] = [], to path: ItemPath? = nil,
        in drive: BucketName,
        by subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.id = id
        self.parts = parts
        self.revision = revision
        self.etag = etag
        self.contentHash = contentHash
        self.checksums = checksums
        self.path = path
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let name = UploadName(bucket: self.drive, id: self.id)
        guard let tree = try entry.tree(of: self.drive),
            let bucket = try entry.anyBucket(self.drive),
            var upload = try entry.view.fileUpload(name), upload.user == self.subject.user
        else { return .driveRefused(.noSuchUpload) }
        if let finish = upload.finished {
            let found = try tree.view.find(ItemPath(from: finish.item))
            guard let item = found.item else { return .driveRefused(.noSuchItem) }
            return try tree.report(item, in: found.folders, for: self.subject, as: nil)
        }
        guard upload.isComplete, self.parts.sizeBytes == upload.plan.sizeBytes,
            try entry.view.progress(of: name)?.revision == self.revision
        else { return .driveRefused(.changed) }
        let place: FoundPath
        switch try self.place(for: upload, in: tree) {
        case .success(let found): place = found
        case .failure(let reason): return .driveRefused(reason.refusal)
        }
        let size = upload.plan.sizeBytes
        if let refusal = try tree.refusal(ofSize: size, at: place, reserved: size) {
            return .driveRefused(refusal)
        }

        try entry.uploads.deleteRows(of: name)
        entry.put(
            CatalogFamilies.manifests, CatalogKeys.manifest(self.id.manifest, in: self.drive),
            Manifest.parts(self.parts).row)
        var details = upload.plan.details
        details.contentHash = self.contentHash
        let file = StoredFile(
            head: ObjectHead(
                version: entry.version, manifest: self.id.manifest, isInline: false,
                sealedFor: bucket.version, size: size, modified: entry.now,
                etag: self.etag, sha256: nil, checksums: self.checksums,
                attributes: upload.plan.attributes),
            details: details)
        let outcome = try tree.store(
            file, at: place, .refused, by: self.subject,
            number: upload.isNewItem ? upload.item : nil)
        if case .itemChanged(let stored) = outcome {
            upload.finished = .init(item: stored.item.number, time: entry.now)
            try entry.uploads.set(upload, name)
        }
        return outcome
    }

    private struct Reason: Error { let refusal: DriveRefusal }

    /// Resolves the file's destination. Since the upload began, its folder may have been renamed or
    /// deleted, and its name may have been taken.
    private func place(
        for upload: FileUpload, in tree: DriveTree
    ) throws(StoreError) -> Result<FoundPath, Reason> {
        var found = try tree.view.find(self.path ?? ItemPath(from: upload.item))
        if self.path == nil, found.item == nil || !found.isPresent {
            let path = ItemPath(from: upload.folder, upload.deferredFolders + [upload.name])
            found = try tree.view.find(path)
            if !upload.deferredFolders.isEmpty,
                let free = try tree.uploaderDestination(
                    for: path, found, createsParents: true, sentBy: self.subject)
            {
                tree.skipNumbers(for: path, to: free)
                return .success(free)
            }
        }
        guard found.folders.allSatisfy(\.isPresent), found.folders.last?.isFolder ?? false,
            found.missing.count <= 1 + upload.deferredFolders.count
        else { return .failure(Reason(refusal: .folderGone)) }
        if try tree.isUploader(self.subject, in: found.folders) {
            return .success(
                try found.item.map { (item) throws(StoreError) in
                    try tree.place(beside: found, item.name)
                } ?? found)
        }
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .failure(Reason(refusal: refusal))
        }
        guard let item = found.item else { return .success(found) }
        let isExpected = self.path != nil || item.number == upload.item
        if !item.isFolder, isExpected, upload.plan.precondition.holds(for: item) {
            return .success(found)
        }
        // If another file has taken the name, keep both, unless the client's precondition forbids
        // it.
        let isBeside = !isExpected && upload.plan.precondition.holds(for: item)
        guard upload.plan.keepsBoth || isBeside else {
            return .failure(Reason(refusal: item.isFolder ? .wrongKind : .changed))
        }
        return .success(try tree.place(beside: found, item.name))
    }
}

extension CompleteFileUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.id.rawValue)
        writer.write(self.parts)
        writer.write(self.revision)
        writer.write(self.etag)
        writer.writeOptional(self.contentHash) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
        writer.writeOptionalMessage(self.path)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.subject = try Subject(from: &reader)
        self.id = UploadID(rawValue: try reader.read())
        self.parts = try PartTable(from: &reader)
        self.revision = try reader.read()
        self.etag = try ObjectETag(from: &reader)
        self.contentHash = try reader.readSHA256()
        self.checksums = try reader.readMessages(
            field: "checksums", limit: CatalogLimits.checksumsPerObject)
        self.path = try reader.readOptionalMessage()
    }
}
