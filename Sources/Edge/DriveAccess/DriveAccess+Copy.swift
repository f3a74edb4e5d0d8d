import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Copying folders, and copying and moving between drives.
///
/// Two drives have different encryption keys, and may be in different groups, so no single command
/// can move an item between them. A move is a copy followed by a deletion. Between the steps the
/// edge can crash, another user can edit the source, and the mover can lose access.
///
/// Invariants of a move:
///
/// - The source is deleted only after the copy is complete, so a failure leaves at least one of
///   them. Old versions are copied only as far as the target accepts them.
/// - It is deleted only if its change number, which also covers everything below a folder, is still
///   the one from before the copy. An edit that the copy may have missed keeps it in place.
/// - It goes to the trash, so whatever the copy lacks can still be restored.
/// - Its links and grants are revoked before it is deleted, so that restoring it never revives
///   them. One that is created meanwhile counts as an edit.
/// - Each step runs with the mover's own permissions.
///
/// For example, ada moves plan.txt, whose change number is 500, over a file in a team's drive.
/// While its bytes are copied, ben saves it, which makes that 507. `deleteMoved` asks for 500 and
/// is refused, so ada gets `DriveRefusal.changed` and ben's edit survives. Without his edit,
/// its share links would be revoked, and plan.txt would go to her trash.
///
/// Folders, and moves that must not replace a file, are run by `DriveJobs`. It walks the tree,
/// cleans up after a failure, and calls the steps in this file.
extension DriveAccess {
    /// The source, target and options of a copy or move.
    @Memberwise package struct Copy: Sendable {
        @Label("_") package let source: ItemPath
        @Label("in") package let sourceDrive: BucketName
        @Label("to") package let target: ItemPath
        @Label("in") package let targetDrive: BucketName
        @Label("by") package let subject: Subject
        package var createsParents = false
        /// The precondition on the target, if a file is copied.
        package var precondition: ItemPrecondition = .absent
        package var sourcePrecondition: ItemPrecondition = .none
        /// Whether this belongs to a larger copy that is already in the audit log.
        package var isPart = false
        /// Whether this is a move or a step of one, so that the file keeps its author.
        package var isMove = false
    }

    /// Copies a file, or a folder recursively. Within a drive no bytes move. If a folder copy
    /// fails, the partial copy is removed, unless it lacks only `SkippedFiles`.
    package func copy(_ copy: Copy, on loop: any EventLoop) async throws -> LocatedItem {
        let source = try await self.source(of: copy)
        guard !source.item.isFolder else {
            return try await DriveJobs(self, for: copy.subject, on: loop).finish(copy, of: source)
        }
        return try await self.copy(file: source.item, copy, on: loop)
    }

    /// Moves an item to another drive.
    ///
    /// The item is copied, and the source goes to the trash once the copy is complete. Old versions
    /// move with it, and shares are revoked. A file that is replaced gets only the current content.
    ///
    /// - Throws: `DriveRefusal.changed` if the source changed during the copy.
    package func move(_ copy: Copy, on loop: any EventLoop) async throws -> LocatedItem {
        let source = try await self.source(of: copy)
        var copy = copy
        copy.isMove = true
        // Jobs can't replace an existing file.
        guard !source.item.isFolder, copy.precondition != .absent else {
            return try await DriveJobs(self, for: copy.subject, on: loop).finish(copy, of: source)
        }
        // The deletion checks roles and locks too, but only after the target was overwritten.
        try await self.drive(copy.sourceDrive, for: copy.subject).checkRemoval(of: source.item)
        let file = try await self.copy(file: source.item, copy, on: loop)
        let original = DriveItem(source.item.number, in: copy.sourceDrive)
        // Only a new file takes over the old versions. One that was replaced has its own history.
        if file.item.created == file.item.updated {
            try await self.copyVersions(
                of: original, to: DriveItem(file.item.number, in: copy.targetDrive),
                by: LiveSubject(copy.subject, self), on: loop)
        }
        try await self.deleteMoved(original, unchangedSince: source.item.change, by: copy.subject)
        return file
    }

    /// Copies the old versions that the user may read to a file's copy in another drive, newest
    /// first, until that drive's allowance is full. The source keeps all of them, and is alone in
    /// keeping those that virus scanning withholds.
    func copyVersions(
        of source: DriveItem, to target: DriveItem, by mover: LiveSubject, on loop: any EventLoop
    ) async throws {
        let path = ItemPath(from: source.number)
        var subject = try await mover.current(deadline: self.stepDeadline)
        // Each version comes with the users and teams that may read it, and the import records
        // them.
        let versions = try await self.all(
            FileVersionsQuery(of: path, in: source.drive, for: subject, includesReaders: true),
            deadline: self.stepDeadline)
        for (rank, version) in versions.enumerated() {
            // A long history takes time. A mover who is disabled or leaves a team meanwhile must
            // not go on reading with the old memberships.
            subject = try await mover.current(deadline: self.stepDeadline)
            var upload = Upload(to: ItemPath(from: target.number), in: target.drive, by: subject)
            upload.details = version.file.details
            // The imported version's ID follows from these, so a repeated move adds no duplicates.
            upload.imported = ImportedVersion(version, rank: UInt16(rank))
            let found: FoundItem
            do {
                found = try await self.drive(source.drive, for: subject)
                    .find(path, version: version.file.head.version, withBytes: true)
            } catch DriveRefusal.noSuchItem {
                // The version has expired since it was listed.
                continue
            } catch Denial.quarantined {
                continue
            }
            guard let object = found.object else { continue }
            do {
                _ = try await self.transfer(object, of: source, as: upload, on: loop)
            } catch {
                // An import evicts nothing from the target. The older versions stay with the
                // source.
                if error as? DriveRefusal == .trashFull { return }
                // An edge that failed during this move has already copied it.
                guard error as? DriveRefusal == .nameTaken else { throw error }
            }
        }
    }

    /// Finishes a move to another drive: revokes the source's shares, and moves it to the trash.
    ///
    /// - Parameter isMoved: See `DeleteItem.isMoved`.
    /// - Throws: `DriveRefusal.changed` if the source has changed since `change`. It then stays in
    ///   place.
    func deleteMoved(
        _ source: DriveItem, unchangedSince change: VersionID, by subject: Subject,
        isMoved: Bool = false
    ) async throws {
        let subject = subject.moving(outOf: source.drive)
        let (drive, path) = (self.drive(source.drive, for: subject), ItemPath(from: source.number))
        // The links may take many commands, and the edge may die after any of them. A source that
        // stays without its links is safer than one in the trash that still has them.
        try await drive.checkLocks(toRemove: path)
        try await self.revokeLinks(belowMoved: source, by: subject, beforeDeleting: change)
        _ = try await drive.change(
            DeleteItem(
                path, in: source.drive, by: subject, precondition: .change(change),
                isMoved: isMoved))
    }

    /// Does what `deleteMoved` does for each of some files, which must still have their change
    /// numbers. Those that have no share to revoke take one command together. The cluster must have
    /// `ClusterVersion.release04`.
    ///
    /// - Returns: Each file's error, or `nil` if it is in the trash.
    func deleteMoved(
        files: [Item], in drive: BucketName, by subject: Subject
    ) async -> [(any Error)?] {
        let mover = subject.moving(outOf: drive)
        let deletions = files.map { file -> ChangeItems.Change in
            invariant(!file.isFolder, "the shares below a folder must be revoked first")
            return .delete(
                DeleteItem(
                    ItemPath(from: file.number), in: drive, by: mover,
                    precondition: .change(file.change), isMoved: true, requiresUnshared: true))
        }
        let results = await self.change(all: deletions, deadline: self.stepDeadline)
        return await zip(files, results).concurrentMap(limit: CopyJob.maxConcurrency) {
            (file, result) -> (any Error)? in
            guard case .failure(let error) = result else { return nil }
            guard error as? DriveRefusal == .shared else { return error }
            do {
                try await self.deleteMoved(
                    DriveItem(file.number, in: drive), unchangedSince: file.change, by: subject,
                    isMoved: true)
                return nil
            } catch { return error }
        }
    }

    /// Revokes the links and grants in a move's source. Without `change`, it does nothing unless
    /// the subject has deleted the source.
    ///
    /// - Throws: With `change`, the `DriveRefusal` that a deletion at that change number would get.
    func revokeLinks(
        belowMoved source: DriveItem, by subject: Subject, beforeDeleting change: VersionID? = nil
    ) async throws {
        // Links would work again if the source were restored from the trash, and give access that
        // its owner believes has ended. One command revokes a page of them.
        var start: [UInt8] = []
        repeat {
            let outcome = try await self.submit(
                RevokeNestedShareLinks(
                    below: source, by: subject, start: start, beforeDeleting: change),
                deadline: self.stepDeadline)
            switch outcome {
            case .nestedLinksRevoked(let next): start = next
            case .driveRefused(let refusal): throw refusal
            // The source isn't in the trash, or no longer.
            case .forbidden: return
            }
        } while !start.isEmpty
    }

    private func source(of copy: Copy) async throws -> LocatedItem {
        let item = try await self.drive(copy.sourceDrive, for: copy.subject)
            .find(copy.source).located
        guard item.isPresent else { throw DriveRefusal.noSuchItem }
        guard copy.sourcePrecondition.holds(for: item.item) else { throw DriveRefusal.changed }
        return item
    }

    /// Copies a folder and its properties, without its contents.
    package func createFolder(
        _ copy: Copy, of source: Item
    ) async throws -> LocatedItem {
        let drive = self.drive(copy.targetDrive, for: copy.subject)
        var folder = try await drive.createFolder(copy.target, createsParents: copy.createsParents)
        if source.isOwnerOnly {
            folder = try await drive.setDetails(
                FileDetails(isOwnerOnly: true), of: ItemPath(from: folder.item.number),
                precondition: .none)
        }
        guard !source.properties.isEmpty else { return folder }
        return try await drive.setProperties(
            source.properties, of: ItemPath(from: folder.item.number))
    }

    private func copy(file item: Item, _ copy: Copy, on loop: any EventLoop) async throws
        -> LocatedItem
    {
        // Within a drive the key is the same, so one command lets the copy share the chunks.
        guard copy.sourceDrive != copy.targetDrive else {
            return try await self.drive(copy.sourceDrive, for: copy.subject)
                .copyFile(
                    copy.source, to: copy.target, createsParents: copy.createsParents,
                    precondition: copy.precondition)
        }
        // Content is leaving the source drive, whose audit log must show that, once for a whole
        // folder. The target drive's log records the new files.
        if !copy.isPart {
            self.reads.noteCopy(of: [item], in: copy.sourceDrive, by: copy.subject, on: loop)
        }
        let found = try await self.drive(copy.sourceDrive, for: copy.subject)
            .find(copy.source, withBytes: true)
        guard let object = found.object, let file = found.item.file else {
            throw DriveRefusal.noSuchItem
        }
        var upload = Upload(to: copy.target, in: copy.targetDrive, by: copy.subject)
        upload.details = file.details
        if !copy.isMove { upload.details.author = nil }
        upload.createsParents = copy.createsParents
        upload.precondition = copy.precondition
        let source = DriveItem(found.item.number, in: copy.sourceDrive)
        return try await self.transfer(object, of: source, as: upload, on: loop)
    }

    /// Copies content to another drive, re-encrypting it with that drive's key.
    ///
    /// - Throws: A `Denial` if the uploader loses access to the source, or it is quarantined.
    private func transfer(
        _ object: FoundObject, of source: DriveItem, as upload: Upload, on loop: any EventLoop
    ) async throws -> LocatedItem {
        var upload = upload
        upload.attributes = object.head.attributes
        // With a declared size, a body that ends early fails instead of becoming a shorter file.
        upload.declared.sizeBytes = object.head.size
        upload.recordsMD5 = !object.head.etag.isFromSHA256
        let permission = ReadPermission(
            toRead: ItemPath(from: source.number), version: object.head.version, in: source.drive,
            for: upload.subject, self, ending: .readers, on: loop)
        let body = ObjectBody(try await permission.open(object))
        do {
            return try await self.store(body, upload, on: loop, deadline: self.stepDeadline)
        } catch Denial.revoked(.quarantined(let verdict)) {
            // A folder's copy goes on without this file.
            throw Denial.quarantined(verdict)
        }
    }
}

extension Subject {
    /// Returns the subject that deletes the originals of a move. Moving many files out of one's own
    /// drive isn't reported as a suspicious mass change.
    fileprivate func moving(outOf drive: BucketName) -> Subject {
        var subject = self
        subject.isHarmless = drive == self.user.drive
        return subject
    }
}
