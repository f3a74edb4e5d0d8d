import OrderedStorage
import Primitives
import Wire

/// Starts a resumable `FileUpload`, or returns an unfinished one with the same destination and
/// resume key. If the drive has the content, the upload is finished at once.
@Wire public struct OpenFileUpload: DriveCommand, SubjectCommand {
    public static let rules = CommandRules(
        tag: 80, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let plan: FileUpload.Plan
    /// A folder and a name in it, or a file. For an open-ended plan, any item.
    @Label("to") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    public private(set) var createsParents = false
    public var base: FileUpload.Base?
    /// It isn't stored with the upload, so `CompleteFileUpload` has its own.
    public var plannedMove: PlannedMove?

    @Wire public enum Outcome: CommandOutcome {
        @Tag(98) case fileUploadOpened(FileUpload)
        @Tag(85) case driveRefused(DriveRefusal)
    }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }

    public func apply(to tree: DriveTree) throws -> Outcome {
        guard self.subject.link == nil || self.plan.details.fingerprint == nil else {
            throw DriveRefusal.forbidden
        }
        let known = try self.identicalFile(in: tree)
        if let declared = self.plan.details.fingerprint?.sha256,
            known?.head.sha256 ?? declared != declared
        {
            throw DriveRefusal.contentMismatch
        }
        var upload = try self.open(in: tree)
        // If the file can't be stored yet, the upload stays open.
        try DriveRefusal.catching(as: { _ in }) {
            if let known { try self.finish(&upload, with: known, in: tree) }
        }
        try upload.holdDescription(in: tree)
        return .fileUploadOpened(upload)
    }

    private func open(in tree: DriveTree) throws -> FileUpload {
        if self.plan.mode == .openEnded { return try self.openWithoutDestination(in: tree) }
        var found = try tree.view.find(self.path)
        var later: [ItemName] = []
        // `free` is set only for an uploader, who may add files to the folder but not edit it.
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
        try self.plannedMove?.requireKeepsReaders(for: self.subject, in: tree)
        guard let parent = found.folders.last, let name = found.item?.name ?? found.missing.last
        else { throw DriveRefusal.isRoot }
        guard self.plan.attributes.fitsDrive else { throw DriveRefusal.mediaTypeTooLong }
        let similar = try self.plan.resumeKey.map {
            try tree.entry.view.fileUploads(of: self.subject.user, in: self.drive, startingWith: $0)
        }
        let known = similar?.first {
            $0.isSame(as: self.plan, to: name, in: parent.number, by: self.subject.user)
                && $0.deferredFolders == later && found.missing.count <= 1
        }
        // A resumed upload has its quota already.
        if let known { return try self.resume(known, at: found, in: tree) }
        // How much the upload shares with its base is known only on completion.
        try tree.requireSpace(
            for: self.plan.sizeBytes, at: found, sharedBytes: self.base == nil ? 0 : .max)
        let reservedBytes = try self.bytesToReserve(in: tree)
        let basis = try self.admit(on: found.items, in: tree)

        let entry = tree.entry
        let folders = try tree.createFolders(
            found.missing.dropLast(), in: found.folders, by: self.subject.user)
        let target = self.plan.target(given: found.item)
        let upload = FileUpload(
            id: UploadID(entry.version), user: self.subject.user,
            item: target?.number ?? tree.allocateNumber(), isNewItem: target == nil,
            folder: (folders.last ?? parent).number, deferredFolders: later, name: name,
            plan: self.plan, base: self.base, opened: entry.now, kind: self.kind, basis: basis)
        // An uploader may be anonymous, so only the parts that they send count against the quota.
        return try self.add(upload, reservedBytes: free == nil ? reservedBytes : 0, to: tree)
    }

    private func openWithoutDestination(in tree: DriveTree) throws -> FileUpload {
        let (entry, found) = (tree.entry, try tree.view.find(self.path))
        try tree.view.require(.editor, of: self.subject, on: found.items)
        // The file has no name yet, so it gets the placeholder.
        guard let item = found.item, let name = ItemName("file") else {
            throw DriveRefusal.noSuchItem
        }
        let basis = try self.admit(on: found.items, in: tree)
        let upload = FileUpload(
            id: UploadID(entry.version), user: self.subject.user, item: item.number,
            isNewItem: false, folder: item.number, name: name, plan: self.plan,
            opened: entry.now, kind: self.kind, basis: basis)
        return try self.add(upload, reservedBytes: 0, to: tree)
    }

    private var kind: ClaimKind { self.subject.scope?.role == .uploader ? .linkUpload : .upload }

    /// Checks that the subject may have another upload, and returns what it will depend on.
    private func admit(on items: [Item], in tree: DriveTree) throws -> ClaimBasis {
        let basis =
            try tree.claims.basis(of: self.subject, on: items)
            ?? tree.claims.basis(of: self.subject, on: items, as: [.uploader])
        guard let basis else { throw DriveRefusal.forbidden }
        let link = self.plan.resumeKey?.prefix(ShareLink.uploadPrefixBytes) ?? []
        try tree.claims.admit(
            self.kind, of: self.subject.user, link: Array(link), divisions: self.plan.divisions)
        return basis
    }

    private func add(
        _ upload: FileUpload, reservedBytes: UInt64, to tree: DriveTree
    ) throws -> FileUpload {
        let entry = tree.entry
        try entry.uploads.open(
            Upload(
                id: upload.id, key: Self.key, sealedFor: tree.sealedFor, opened: entry.now,
                attributes: self.plan.attributes, checksum: nil, isImplicit: false,
                payer: tree.quota.payer),
            in: self.drive, reservedBytes: reservedBytes)
        try entry.uploads.set(upload, UploadName(bucket: self.drive, id: upload.id))
        return upload
    }

    /// Returns the bytes that count against the quota before any part arrives.
    ///
    /// - Throws: `.quotaExceeded` if the unfinished uploads would exceed the quota. The check of
    ///   the file's size doesn't prevent that, since it lets a full drive's files be replaced.
    private func bytesToReserve(in tree: DriveTree) throws -> UInt64 {
        let size = self.plan.sizeBytes
        guard let quota = tree.drive.quotaBytes else { return size }
        let buckets = try tree.entry.view.bucketCharges(of: self.drive).totalBytes
        let others = tree.drive.reservedBytes.adding(-Int64(clamping: buckets))
        // After the quota is lowered, a single file may exceed it. It can still be replaced.
        let all = others.adding(Int64(clamping: size))
        guard others == 0 || all <= quota else { throw DriveRefusal.quotaExceeded }
        // Announcing a file costs nothing, so other users reserve at most half of the free space.
        // Beyond that, their parts count as they arrive.
        let free = try tree.view.item(.root).flatMap(tree.drive.freeBytes) ?? 0
        let leavesHalf = all.adding(Int64(clamping: size)) <= free
        return leavesHalf || self.subject.user.owner == tree.owner ? size : 0
    }

    /// Updates an unfinished upload with the client's current options, such as `keepsBoth`.
    private func resume(
        _ known: FileUpload, at found: FoundPath, in tree: DriveTree
    ) throws(StoreError) -> FileUpload {
        var upload = known
        upload.plan = self.plan.with(\.partBytes, known.plan.partBytes)
        upload.plan.details.fingerprint =
            self.plan.details.fingerprint ?? known.plan.details.fingerprint
        // Parts that it already has may be unchecked.
        upload.plan.details.hashState = known.plan.details.hashState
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

    /// Finishes the upload with the content of a file that the subject may read.
    /// Attributes and details are the upload's own.
    private func finish(_ upload: inout FileUpload, with known: StoredFile, in tree: DriveTree)
        throws
    {
        let (entry, size) = (tree.entry, self.plan.sizeBytes)
        let place = try upload.place(at: nil, for: self.subject, in: tree)
        let sharedBytes = place.item?.file?.head.manifest == known.head.manifest ? size : 0
        let progress = try entry.view.progress(of: UploadName(bucket: self.drive, id: upload.id))
        let held = progress?.heldBytes ?? 0
        try tree.requireSpace(for: size, at: place, reserved: held, sharedBytes: sharedBytes)
        // The file will share the known file's manifest, so nothing would release the parts that a
        // resumed upload has already received.
        if progress?.revision ?? 0 > 0 {
            entry.manifests.queueForSweep(.all, of: upload.id.manifest, in: self.drive)
        }
        try entry.manifests.retain(known.head.manifest, in: self.drive)
        let head = known.head.copied(as: entry.version, at: entry.now, self.plan.attributes)
        var details = upload.plan.details
        details.contentHash = known.details.contentHash
        details.partListHash = known.details.partListHash
        _ = try entry.uploads.finish(
            &upload, as: StoredFile(head: head, details: details), at: place, in: tree,
            by: self.subject, sharedBytes: sharedBytes)
    }

    /// Returns a file that the subject may read, and for which edges computed the plan's hashes.
    private func identicalFile(in tree: DriveTree) throws -> StoredFile? {
        let (size, content) = (self.plan.sizeBytes, self.plan.details.contentHash)
        var file: StoredFile?
        if let hash = content ?? self.plan.announcedListHash {
            file = try ContentIndex.file(
                withHash: hash, sizeBytes: size, for: self.subject, in: tree)
        }
        if file == nil, let sha256 = self.plan.details.fingerprint?.sha256 {
            let index = FingerprintIndex(drive: tree.view, sha256: sha256, subject: self.subject)
            file = try index.matches().verified?.item.file
            if let found = file, try self.namesOtherParts(than: found, in: tree) { return nil }
        }
        // A fingerprint vouches for the bytes, but not for the other hashes that come with them.
        guard let file, file.head.size == size, file.hasTrustedHashes,
            try !tree.view.isWithheld(file), content == nil || content == file.details.contentHash
        else { return nil }
        // The file may be a damaged one, which this upload is meant to replace.
        return try tree.entry.chunks.mayReuse(file.head, in: self.drive) ? file : nil
    }

    /// Returns whether the plan divides the content as a file was divided, but has other hashes.
    /// Its fingerprint is then false. Parts of another size can't be compared.
    private func namesOtherParts(than file: StoredFile, in tree: DriveTree) throws -> Bool {
        guard let announced = self.plan.announcedListHash, self.plan.mode != .uneven else {
            return false
        }
        let stored = file.details.partListHash ?? file.details.contentHash
        guard let stored, stored != announced else { return false }
        // Without a list of parts, `stored` is the content hash, whose pieces are blocks. It is
        // comparable only if the plan's parts are the same pieces.
        guard file.details.partListHash != nil else {
            return min(self.plan.partBytes, file.head.size)
                == min(CatalogLimits.blockBytes, file.head.size)
        }
        guard
            case .parts(let parts) = try tree.entry.view.manifest(
                file.head.manifest, in: self.drive)
        else { return false }
        return parts.partCount == self.plan.partCount
            && parts.runs.allSatisfy {
                self.plan.size(of: $0.first) == $0.partBytes
                    && self.plan.size(of: $0.last) == $0.partBytes
            }
    }

    /// The placeholder key of the underlying multipart upload. It is no valid path, and S3 refuses
    /// it in drives.
    public static let key: ObjectKey = {
        guard let key = ObjectKey("/file") else {
            brokenInvariant("the placeholder is a valid object key")
        }
        return key
    }()

    private func check(_ found: FoundPath, in tree: DriveTree) throws {
        try tree.view.require(.editor, of: self.subject, on: found.items)
        // Completion checks locks again, but the parts shouldn't be sent in vain.
        let changed = self.plan.keepsBoth ? found.folders : found.items
        guard try tree.locks.view.allowsChanging(changed, by: self.subject) else {
            throw DriveRefusal.locked
        }
        try found.requireStorable(if: .none, createsParents: self.createsParents)
        try found.requireSpelling(of: self.path)
        if self.plan.forbids(replacing: found.item) { throw DriveRefusal.changed }
    }
}
