import OrderedStorage
import Primitives
import Wire

/// Turns a planned `FileUpload` into a file once all its parts have arrived. Repeating the command
/// returns the same file. An open-ended upload ends with `PutFile` instead.
@Wire public struct CompleteFileUpload: ItemCommand {
    public static let rules = CommandRules(
        tag: 81, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let id: UploadID
    /// The upload's parts, as the edge read them at `revision`.
    @Label("_") public let parts: PartTable
    public let revision: UInt64
    public let etag: ObjectETag
    @Limit(32...32) public let contentHash: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject)
    public private(set) var checksums: [ObjectChecksum] = []
    /// A destination that overrides the original one, which may have been deleted.
    @Label("to") public private(set) var path: ItemPath?
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// The bytes of a version whose chunks the upload has too. They count only if that version is
    /// the one that the upload replaces.
    public var shared: SharedBytes?
    public var blocks = SpanningBlocks()
    /// See `FileDetails.partListHash`.
    @Limit(32...32) public var partListHash: [UInt8]?
    /// The file's SHA-256, if it is one part or one block.
    @Limit(32...32) public var sha256: [UInt8]?
    public var plannedMove: PlannedMove?

    /// See `FileVersion.sharedBytes`.
    @Wire public struct SharedBytes: WireMessage, Equatable {
        @Label("_") public let count: UInt64
        @Label("of") public let version: VersionID
    }

    public func outcome(refusedFor reason: DriveRefusal) -> DriveOutcome {
        .driveRefused(reason == .noSuchDrive ? .noSuchUpload : reason)
    }

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let entry = tree.entry
        let name = UploadName(bucket: self.drive, id: self.id)
        guard var upload = try entry.view.fileUpload(name), upload.user == self.subject.user
        else { throw DriveRefusal.noSuchUpload }
        if let finish = upload.finished {
            let found = try tree.view.find(ItemPath(from: finish.item))
            guard let item = found.item,
                try tree.view.rights(of: self.subject, to: found.items) != nil
            else { throw DriveRefusal.noSuchItem }
            return try tree.report(item, in: found.folders, for: self.subject, as: nil)
        }
        // The edge has computed the hashes from the parts at `revision`. If a part was replaced
        // since, they would describe other bytes than the file has, so the edge must start again.
        guard upload.isComplete,
            self.parts.sizeBytes == upload.plan.sizeBytes || upload.plan.mode == .uneven,
            try entry.view.progress(of: name)?.revision == self.revision
        else { throw DriveRefusal.changed }
        if self.contradicts(upload.plan) {
            // A client that learns of a wrong size cleans up by `DELETE /files/ID`. Without the
            // upload, that would delete the file which it was going to replace.
            if upload.plan.mode != .uneven { try entry.uploads.abort(name) }
            throw DriveRefusal.contentMismatch
        }
        // The upload stays open for the same reason, and the right parts can still complete it.
        if let declared = upload.plan.details.fingerprint?.sha256,
            self.sha256 ?? declared != declared
        {
            throw DriveRefusal.contentMismatch
        }
        let place = try upload.place(at: self.path, for: self.subject, in: tree)
        try self.plannedMove?.requireKeepsReaders(for: self.subject, in: tree)
        let size = upload.plan.sizeBytes
        let replaced = place.item?.file?.head.version
        let sharedBytes = self.shared.flatMap { $0.version == replaced ? $0.count : nil } ?? 0
        let held = try entry.view.heldBytes(of: name)
        try tree.requireSpace(for: size, at: place, reserved: held, sharedBytes: sharedBytes)

        try entry.uploads.assemble(self.parts, self.blocks, of: name)
        var details = upload.plan.details
        details.contentHash = self.contentHash
        details.partListHash = self.partListHash
        let file = NewFile(
            size: size, etag: self.etag, sha256: self.sha256, checksums: self.checksums,
            attributes: upload.plan.attributes, details: details
        ).stored(as: self.id.manifest, isInline: false, in: tree)
        return try entry.uploads.finish(
            &upload, as: file, at: place, in: tree, by: self.subject, sharedBytes: sharedBytes)
    }

    /// Returns whether the parts have another size or hash than the client has announced.
    private func contradicts(_ plan: FileUpload.Plan) -> Bool {
        let hashes = [
            (plan.details.contentHash, self.contentHash),
            (plan.announcedListHash, self.partListHash),
        ]
        return self.parts.sizeBytes != plan.sizeBytes
            || hashes.contains { $0.0 != nil && $0.1 != nil && $0.0 != $0.1 }
    }
}

extension FileUpload {
    /// Resolves the file's destination. Since the upload began, its folder may have been renamed or
    /// deleted, and its name may have been taken.
    ///
    /// - Parameter override: A destination that replaces the original one.
    func place(
        at override: ItemPath?, for subject: Subject, in tree: DriveTree
    ) throws -> FoundPath {
        var found = try tree.view.find(override ?? ItemPath(from: self.item))
        if override == nil, found.item == nil || !found.isPresent {
            let path = ItemPath(from: self.folder, self.deferredFolders + [self.name])
            found = try tree.view.find(path)
            if !self.deferredFolders.isEmpty,
                let free = try tree.uploaderDestination(
                    for: path, found, createsParents: true, sentBy: subject)
            {
                tree.skipNumbers(for: path, to: free)
                return free
            }
        }
        // Only the file itself and its deferred folders may be missing.
        guard found.folders.allSatisfy(\.isPresent), found.folders.last?.isFolder ?? false,
            found.missing.count <= 1 + self.deferredFolders.count
        else { throw DriveRefusal.folderGone }
        // An uploader may add files but not edit any, so a name that is taken is never replaced.
        if try tree.isUploader(subject, in: found.folders) {
            return try found.item.map { try tree.place(beside: found, $0.name) } ?? found
        }
        try tree.view.require(.editor, of: subject, on: found.items)
        if override == nil, self.plan.forbids(replacing: found.item) {
            throw DriveRefusal.changed
        }
        guard let item = found.item else {
            // A condition on a version fails if the file has been deleted since.
            guard override != nil || self.plan.keepsBoth || self.plan.precondition.holds(for: nil)
            else { throw DriveRefusal.changed }
            return found
        }
        let isExpected = override != nil || item.number == self.item
        if !item.isFolder, isExpected, self.plan.precondition.holds(for: item) {
            return found
        }
        // If another file has taken the name, keep both, unless the client's precondition forbids
        // it.
        let isBeside = !isExpected && self.plan.precondition.holds(for: item)
        guard self.plan.keepsBoth || isBeside else {
            throw item.isFolder ? DriveRefusal.wrongKind : .changed
        }
        return try tree.place(beside: found, item.name)
    }
}
