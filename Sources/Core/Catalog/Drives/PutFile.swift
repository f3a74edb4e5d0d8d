import OrderedStorage
import Primitives
import Wire

/// Creates or overwrites a file in a drive. Overwritten content is kept as an old version.
///
/// The content was stored before this command was proposed, and anything may have changed since. So
/// permissions, the precondition, locks and the quota are checked here, in the same log entry that
/// writes the file. Of two clients that save over the same version with a precondition, the second
/// gets `changed`.
@Wire public struct PutFile: ItemCommand {
    public static let rules = CommandRules(
        tag: 64, scope: .dataGroups, proposer: .edge, grows: true)

    /// The name of the user metadata that holds a file's WebDAV properties.
    public static let propertiesHeader = "dav-properties"

    @Label("_") public let file: NewFile
    @Label("_") public let content: FileContent
    @Label("to") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    public private(set) var missingFolders: MissingFolders = .refused
    public private(set) var precondition: ItemPrecondition = .none
    /// If set, the content is stored as an old version instead of the current one.
    public var imported: ImportedVersion?
    /// If set, the command also does what WebDAV would otherwise look up first: it requires an
    /// editor, and checks these conditions.
    public var conditions: SaveConditions?
    /// Only used if the content is an upload.
    public var blocks = SpanningBlocks()

    private var isWellFormed: Bool { self.content.allows(size: self.file.size) }

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        try self.apply(to: tree, mayBeAtomicSave: true)
    }

    /// - Parameter mayBeAtomicSave: Whether the file may complete an editor's save.
    func apply(
        to tree: DriveTree, mayBeAtomicSave: Bool, before move: PlannedMove? = nil
    ) throws -> DriveOutcome {
        let entry = tree.entry
        // The edge used the key of an earlier drive with this name, so nobody could read the file.
        if case .object(let content) = self.content, content.sealedFor != tree.sealedFor {
            return .bucketReplaced
        }
        var found = try tree.view.find(self.path)
        try self.conditions?.check(self, at: found, in: tree)
        let free = try tree.uploaderDestination(
            for: self.path, found, createsParents: self.missingFolders != .refused,
            sentBy: self.subject)
        // An uploader may add files, but neither see nor replace any. If the name is taken, the
        // file gets a numbered one.
        if let free {
            tree.skipNumbers(for: self.path, to: free)
            found = free
        } else {
            try self.checkEditor(at: found, in: tree)
        }
        try move?.requireKeepsReaders(for: self.subject, in: tree)
        try self.checkLocksAndSpace(at: found, in: tree)
        let manifest: ManifestID
        var upload: Upload?
        switch self.content {
        case .object(let content):
            // Stores may already be deleting such a chunk, so no new file may refer to it.
            if let chunk = try entry.chunks.markedChunk(in: content, of: self.drive.slot) {
                return .chunkMarkedForDeletion(chunk)
            }
            manifest = ManifestID(entry.version)
            try entry.manifests.add(content, as: manifest, in: self.drive)
        case .upload(let id, let revision, let parts, let leftOut):
            let name = UploadName(bucket: self.drive, id: id)
            guard try self.mayComplete(name, at: revision, entry.view) else {
                throw DriveRefusal.noSuchUpload
            }
            manifest = id.manifest
            upload = try entry.view.upload(name)
            try entry.uploads.deleteRows(of: name)
            entry.manifests.queueForSweep(leftOut, of: manifest, in: self.drive)
            try entry.uploads.discardFileUpload(name)
            try entry.uploads.assemble(parts, self.blocks, of: name)
        }
        let stored = self.file.stored(as: manifest, isInline: self.content.isInline, in: tree)
        if let upload, !upload.isImplicit {
            let name = UploadName(bucket: self.drive, id: upload.id)
            try entry.uploads.recordCompletion(stored.head, of: upload, in: name)
        }
        if let imported { return try imported.store(stored, at: found, in: tree, by: self.subject) }
        let outcome = try self.store(stored, at: found, in: tree, mayBeAtomicSave: mayBeAtomicSave)
        try self.writeReceipt(for: outcome, in: entry)
        guard case .itemChanged(var located) = outcome else { return outcome }
        try entry.notifications.reportDamage(of: located.item, in: tree)
        if self.conditions != nil { located.isReplacement = found.item != nil }
        return .itemChanged(located)
    }

    private func checkEditor(at found: FoundPath, in tree: DriveTree) throws {
        try tree.view.require(.editor, of: self.subject, on: found.items)
        try found.requireStorable(
            if: self.precondition, createsParents: self.missingFolders != .refused)
        try found.requireSpelling(of: self.path) {
            $0.has(contentHash: self.file.details.contentHash, sha256: self.file.sha256)
        }
    }

    private func mayComplete(
        _ name: UploadName, at revision: UInt64, _ view: CatalogView
    ) throws(StoreError) -> Bool {
        // If the upload has changed since the edge listed its parts, that list may be wrong.
        guard try view.progress(of: name)?.revision == revision else { return false }
        guard let upload = try view.fileUpload(name) else { return true }
        // Only `CompleteFileUpload` checks a plan.
        return upload.plan.mode == .openEnded && upload.user == self.subject.user
    }

    private func checkLocksAndSpace(at found: FoundPath, in tree: DriveTree) throws {
        // `WriteRules` would refuse too, but by rolling back the whole command. In a `PutFiles`,
        // one locked file would then fail all the others.
        guard try tree.locks.allowsWriting(found.items, by: self.subject) else {
            throw DriveRefusal.locked
        }
        if let imported { return try imported.check(size: self.file.size, at: found, in: tree) }
        // An upload already holds quota for its bytes, which must not be counted twice.
        var held: UInt64 = 0
        if case .upload(let id, _, _, _) = self.content {
            held = try tree.entry.view.heldBytes(of: UploadName(bucket: self.drive, id: id))
        }
        try tree.requireSpace(for: self.file.size, at: found, reserved: held)
    }
}

extension FoundPath {
    /// Checks that an editor can store a file here, apart from locks and the quota.
    func requireStorable(
        if precondition: ItemPrecondition, createsParents: Bool
    ) throws(DriveRefusal) {
        guard precondition.holds(for: self.isPresent ? self.item : nil) else { throw .changed }
        guard let item else { return try self.requireCreatable(createsParents: createsParents) }
        guard self.isPresent else { throw .noSuchItem }
        if item.isFolder { throw .wrongKind }
    }
}

/// The content of a new file, whose chunks are already stored.
@Wire public enum FileContent: WireMessage, Equatable {
    @Tag(1) case object(ObjectContent)
    /// Content with more chunks than fit into one command. It was stored as a multipart upload,
    /// which this command completes. `leftOut` holds the uploaded parts that the file doesn't use.
    @Tag(2) case upload(UploadID, revision: UInt64, PartTable, leftOut: PartSet = PartSet())

    var isInline: Bool {
        if case .object(let content) = self { content.manifest.isInline } else { false }
    }

    func allows(size: UInt64) -> Bool {
        switch self {
        case .object(let content): content.allows(size: size)
        case .upload(_, _, let parts, _): parts.sizeBytes == size
        }
    }

    private var isWellFormed: Bool {
        guard case .upload(_, _, let parts, let leftOut) = self else { return true }
        return leftOut.isDisjoint(with: parts)
    }
}

/// The metadata of a new file.
@Wire public struct NewFile: WireMessage, Equatable {
    public let size: UInt64
    public let etag: ObjectETag
    @Limit(32...32) public private(set) var sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject)
    public var checksums: [ObjectChecksum] = []
    public private(set) var attributes = ObjectAttributes()
    public private(set) var details = FileDetails()
    /// The result of indexing the content as plain text, if the edge has done that already. It
    /// needs `ClusterVersion.release04`, and only `PutFile` and `PutFiles` use it.
    public var text: Derivation?

    /// Returns the file as the version that the current log entry writes.
    ///
    /// - Parameter attributes: Replaces the file's own.
    func stored(
        as manifest: ManifestID, isInline: Bool, attributes: ObjectAttributes? = nil,
        in tree: DriveTree
    ) -> StoredFile {
        let head = ObjectHead(
            version: tree.entry.version, manifest: manifest, isInline: isInline,
            sealedFor: tree.sealedFor, size: self.size, modified: tree.entry.now, etag: self.etag,
            sha256: self.sha256, checksums: self.checksums,
            attributes: attributes ?? self.attributes)
        return StoredFile(head: head, details: self.details)
    }
}

extension DriveTree {
    /// Overwrites the file at `found`, or creates it along with any missing folders.
    ///
    /// - Parameters:
    ///   - number: A previously allocated number for a new file, or `nil` to allocate one.
    ///   - sharedBytes: The bytes of the replaced file whose chunks the new one has too.
    ///   - mayBeAtomicSave: Whether a new file may instead become a version of one that has just
    ///     been renamed to a backup name. See `AtomicSave`.
    ///   - keepsVersion: Whether the replaced content becomes an old version. See `SaveText`.
    func store(
        _ file: StoredFile, at found: FoundPath, _ missingFolders: MissingFolders,
        by subject: Subject, number: ItemNumber? = nil, sharedBytes: UInt64 = 0,
        mayBeAtomicSave: Bool = true, keepsVersion: Bool = true
    ) throws(StoreError) -> DriveOutcome {
        var file = file.withDetails { $0.author = $0.author ?? subject.user }
        // Copying another user's file doesn't make their declaration one's own.
        if let declared = file.details.fingerprint, declared.user != file.details.author,
            file.fingerprintStatus != .verified
        {
            file = file.withDetails { $0.fingerprint = nil }
        }
        if let old = found.item?.file {
            let isCopy = self.entry.command is CopyFile || self.entry.command is MoveItem
            file = file.inheriting(from: old, isCopy: isCopy)
        }
        if let before = found.item {
            try self.editing.fileWillChange(before.number)
            if keepsVersion {
                try self.keepVersion(of: before, sharedBytes: sharedBytes)
            } else {
                try RetainedSaves(tree: self).add(before)
            }
            self.watch.noteOverwrite(of: before, with: file, in: found.folders)
            var item = before
            item.content = .file(file)
            item.markUpdated(by: subject.user, self.entry)
            try self.write(item, from: before)
            try self.fingerprintChanged(from: before, to: item)
            self.propagate(found.folders, FolderDelta(from: before, to: item))
            return try self.report(item, in: found.folders, for: subject, as: .changed)
        }
        if number == nil, mayBeAtomicSave,
            let original = try self.atomicSave.reclaim(found, by: subject)
        {
            return try self.store(file, at: original, missingFolders, by: subject)
        }
        guard let name = found.missing.last else {
            brokenInvariant("an unresolved path must have a missing name")
        }
        let folders = try self.createFolders(
            found.missing.dropLast(), in: found.folders, by: subject.user,
            isImplicit: missingFolders == .implicit)
        let made = try self.create(name, in: folders, by: subject.user, .file(file), number: number)
        // A user's copy of a received file keeps the sender, who didn't add it.
        let sender = subject.scope?.role == .uploader ? file.details.sender : nil
        try self.entry.notifications.stored(by: subject, from: sender, in: folders, of: self)
        return try self.report(
            made.item, in: made.folders, for: subject, as: .created,
            sender.map { [.sender: $0] } ?? [:])
    }
}

extension Item {
    mutating func markUpdated(by user: UserName, _ entry: OpenEntry) {
        self.updated = entry.now
        self.updatedBy = user
        self.recordChange(entry.version)
    }
}
