import OrderedStorage
import Primitives
import Wire

/// Starts a resumable `FileUpload`, or returns an unfinished one with the same destination and
/// fingerprint. If the `ContentIndex` has the content, the upload is finished at once.
@Wire package struct OpenFileUpload: DriveCommand, SubjectCommand {
    package static let rules = CommandRules(
        tag: 80, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") package let plan: FileUpload.Plan
    /// A folder and a name in it, or a file. For an open-ended plan, any item.
    @Label("to") package let path: ItemPath
    @Label("in") package let drive: BucketName
    @Label("by") @Convertible package let subject: Subject
    package private(set) var createsParents = false
    package var base: FileUpload.Base?

    @Wire package enum Outcome: CommandOutcome {
        @Tag(98) case fileUploadOpened(FileUpload)
        @Tag(85) case driveRefused(DriveRefusal)
    }

    package func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }

    package func apply(to tree: DriveTree) throws -> Outcome {
        var upload = try self.open(in: tree)
        // If the file can't be stored yet, the upload stays open.
        try DriveRefusal.catching(as: { _ in }) { try self.finishIfKnown(&upload, in: tree) }
        return .fileUploadOpened(upload)
    }

    private func open(in tree: DriveTree) throws -> FileUpload {
        if self.plan.isOpenEnded { return try self.openWithoutDestination(in: tree) }
        var found = try tree.view.find(self.path)
        var later: [ItemName] = []
        let free = try tree.uploaderDestination(
            for: self.path, found, createsParents: self.createsParents, sentBy: self.subject)
        if free != nil {
            // Folders and name conflicts are resolved on completion, so that the outcome reveals
            // nothing about the folder's contents.
            let top = found.folders.prefix { $0.number != self.path.start }.count
            found = FoundPath(
                folders: Array(found.folders[...top]), item: nil, missing: self.path.names.suffix(1)
            )
            later = self.path.names.dropLast()
        } else {
            try self.check(found, in: tree)
        }
        guard let parent = found.folders.last, let name = found.item?.name ?? found.missing.last
        else { throw DriveRefusal.isRoot }
        guard self.plan.attributes.fitsDrive else { throw DriveRefusal.mediaTypeTooLong }
        let all = try tree.entry.view.fileUploads(in: self.drive) { _ in true }
        let known = all.first {
            $0.isSame(as: self.plan, to: name, in: parent.number, by: self.subject.user)
                && $0.deferredFolders == later && found.missing.count <= 1
        }
        // A resumed upload has its quota already.
        if let known { return try self.resume(known, at: found, in: tree) }
        // How much the upload shares with its base is known only on completion.
        try tree.requireSpace(
            for: self.plan.sizeBytes, at: found, sharedBytes: self.base == nil ? 0 : .max)
        guard try self.fitsBesideOtherUploads(in: tree) else {
            throw DriveRefusal.quotaExceeded
        }
        let own = all.count { $0.user == self.subject.user && !$0.plan.isOpenEnded }
        guard all.count < CatalogLimits.fileUploadsPerDrive,
            free == nil || own < Self.maxPerUploader
        else { throw DriveRefusal.limitReached }

        let entry = tree.entry
        let folders = try tree.createFolders(
            found.missing.dropLast(), in: found.folders, by: self.subject.user)
        let target = self.plan.target(given: found.item)
        let upload = FileUpload(
            id: UploadID(entry.version), user: self.subject.user,
            item: target?.number ?? tree.allocateNumber(), isNewItem: target == nil,
            folder: (folders.last ?? parent).number, deferredFolders: later, name: name,
            plan: self.plan, base: self.base, opened: entry.now)
        // An uploader may be anonymous, so only the chunks that they send count against the quota.
        return try self.add(upload, reservedBytes: free == nil ? self.plan.sizeBytes : 0, to: tree)
    }

    private func openWithoutDestination(in tree: DriveTree) throws -> FileUpload {
        let (entry, found) = (tree.entry, try tree.view.find(self.path))
        try tree.view.require(.editor, of: self.subject, on: found.items)
        // The file has no name yet, so it gets the placeholder.
        guard let item = found.item, let name = ItemName("file") else {
            throw DriveRefusal.noSuchItem
        }
        let all = try entry.view.fileUploads(in: self.drive) { _ in true }
        guard all.count < CatalogLimits.fileUploadsPerDrive else { throw DriveRefusal.limitReached }
        let upload = FileUpload(
            id: UploadID(entry.version), user: self.subject.user, item: item.number,
            isNewItem: false, folder: item.number, name: name, plan: self.plan,
            opened: entry.now)
        return try self.add(upload, reservedBytes: 0, to: tree)
    }

    private func add(
        _ upload: FileUpload, reservedBytes: UInt64, to tree: DriveTree
    ) throws -> FileUpload {
        let entry = tree.entry
        try entry.uploads.open(
            Upload(
                id: upload.id, key: Self.key, sealedFor: tree.sealedFor, opened: entry.now,
                attributes: self.plan.attributes, checksum: nil, isImplicit: false),
            in: self.drive, reservedBytes: reservedBytes)
        try entry.uploads.set(upload, UploadName(bucket: self.drive, id: upload.id))
        return upload
    }

    /// Returns whether the unfinished uploads, with this one, stay within the quota. The check of
    /// the file's size doesn't ensure that, since it lets a full drive's files be replaced.
    private func fitsBesideOtherUploads(in tree: DriveTree) throws(StoreError) -> Bool {
        guard let quota = tree.drive.quotaBytes else { return true }
        let buckets = try tree.entry.view.bucketCharges(of: self.drive).totalBytes
        let others = tree.drive.reservedBytes.adding(-Int64(clamping: buckets))
        // After the quota is lowered, a single file may exceed it. It can still be replaced.
        return others == 0 || others.adding(Int64(clamping: self.plan.sizeBytes)) <= quota
    }

    /// Updates an unfinished upload with the client's current options, such as `keepsBoth`.
    private func resume(
        _ known: FileUpload, at found: FoundPath, in tree: DriveTree
    ) throws(StoreError) -> FileUpload {
        var upload = known
        upload.plan = self.plan.with(chunkBytes: known.plan.chunkBytes)
        upload.base = self.base
        // The precondition has just been checked against the file that has the name now.
        let target = self.plan.target(given: found.item)
        if self.plan.details.contentHash != nil, target != nil || !known.isNewItem {
            upload.item = target?.number ?? tree.allocateNumber()
            upload.isNewItem = target == nil
        }
        if upload != known {
            try tree.entry.uploads.set(upload, UploadName(bucket: self.drive, id: upload.id))
        }
        return upload
    }

    /// Finishes the upload with the content of a file that the subject may read, if there is one.
    /// Attributes and details are the upload's own.
    private func finishIfKnown(_ upload: inout FileUpload, in tree: DriveTree) throws {
        let (entry, size) = (tree.entry, self.plan.sizeBytes)
        guard let hash = self.plan.details.contentHash,
            let known = try ContentIndex.file(
                withHash: hash, sizeBytes: size, for: self.subject, in: tree)
        else { return }
        let place = try upload.place(at: nil, for: self.subject, in: tree)
        let sharedBytes = place.item?.file?.head.manifest == known.head.manifest ? size : 0
        let held = try entry.view.heldBytes(of: UploadName(bucket: self.drive, id: upload.id))
        try tree.requireSpace(for: size, at: place, reserved: held, sharedBytes: sharedBytes)
        entry.manifests.queueForSweep(upload.received, of: upload.id.manifest, in: self.drive)
        try entry.manifests.retain(known.head.manifest, in: self.drive)
        let head = known.head.copied(as: entry.version, at: entry.now, self.plan.attributes)
        _ = try entry.uploads.finish(
            &upload, as: StoredFile(head: head, details: self.plan.details), at: place, in: tree,
            by: self.subject, sharedBytes: sharedBytes)
    }

    /// The placeholder key of the underlying multipart upload. It is no valid path, and S3 refuses
    /// it in drives.
    package static let key: ObjectKey = {
        guard let key = ObjectKey("/file") else {
            brokenInvariant("the placeholder is a valid object key")
        }
        return key
    }()

    /// The maximum number of unfinished uploads per uploader and drive.
    private static let maxPerUploader = 100

    private func check(_ found: FoundPath, in tree: DriveTree) throws {
        try tree.view.require(.editor, of: self.subject, on: found.items)
        // Completion checks locks again, but the chunks shouldn't be sent in vain.
        let changed = self.plan.keepsBoth ? found.folders : found.items
        guard try tree.locks.view.allowsChanging(changed, by: self.subject) else {
            throw DriveRefusal.locked
        }
        try found.requireStorable(if: .none, createsParents: self.createsParents)
        if self.plan.forbids(replacing: found.item) { throw DriveRefusal.changed }
    }
}
