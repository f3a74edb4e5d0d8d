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
/// cleans up after a failure, and takes the same steps as this file, in batches.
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
        /// Whether this is a move, so that the file keeps its author.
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
            _ = try await self.transfer(for: copy, on: loop)
                .copyVersions(of: [(original.number, file.item.number)])[0].get()
        }
        try await self.deleteMoved(original, unchangedSince: source.item.change, by: copy.subject)
        return file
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

    /// Does what `deleteMoved` does for each of some items. Files and small folders that have no
    /// share to revoke take one command together.
    ///
    /// - Parameter isMoved: Whether the cluster has `DeleteItem.isMoved`. Without it, each item
    ///   goes alone, since a deletion can't yet be told to spare a shared file.
    func deleteMoved(
        all originals: [(item: Item, change: VersionID)], in drive: BucketName,
        by subject: Subject, isMoved: Bool
    ) async -> [Result<Void, any Error>] {
        let mover = subject.moving(outOf: drive)
        let small = originals.indices.filter {
            isMoved && originals[$0].item.treeCount <= DeleteItem.maxItemsSearched
        }
        let deletions = small.map { index -> ChangeItems.Change in
            .delete(
                DeleteItem(
                    ItemPath(from: originals[index].item.number), in: drive, by: mover,
                    precondition: .change(originals[index].change), isMoved: true,
                    requiresUnshared: true))
        }
        let results = await self.change(all: deletions, deadline: self.stepDeadline)
        let known = Dictionary(uniqueKeysWithValues: zip(small, results))
        return await originals.indices.concurrentResults(limit: CopyJob.maxConcurrency) {
            (index) async throws in
            if let result = known[index], result.failure as? DriveRefusal != .shared {
                _ = try result.get()
                return
            }
            try await self.deleteMoved(
                DriveItem(originals[index].item.number, in: drive),
                unchangedSince: originals[index].change, by: subject, isMoved: isMoved)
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
        try await self.createFolders(
            [(source, copy.target)], in: copy.targetDrive, by: copy.subject,
            createsParents: copy.createsParents)[0].get()
    }

    /// Does the same for a batch of folders.
    func createFolders(
        _ folders: [(source: Item, place: ItemPath)], in drive: BucketName, by subject: Subject,
        createsParents: Bool
    ) async -> [Result<LocatedItem, any Error>] {
        let creations = folders.map { folder -> ChangeItems.Change in
            .createFolder(
                CreateFolder(folder.place, in: drive, by: subject, createsParents: createsParents))
        }
        var results = await self.change(all: creations, deadline: self.stepDeadline)
        func update(_ change: (_ source: Item, _ copy: ItemPath) -> ChangeItems.Change?) async {
            var changes: [(index: Int, change: ChangeItems.Change)] = []
            for case (let index, .success(let copy)) in results.enumerated() {
                let path = ItemPath(from: copy.item.number)
                if let change = change(folders[index].source, path) {
                    changes.append((index, change))
                }
            }
            let ends = await self.change(all: changes.map(\.change), deadline: self.stepDeadline)
            for (change, end) in zip(changes, ends) { results[change.index] = end }
        }
        await update { source, copy in
            guard source.isOwnerOnly else { return nil }
            return .setMetadata(
                SetFileMetadata(
                    copy, in: drive, by: subject, details: FileDetails(isOwnerOnly: true),
                    acceptsFolder: true))
        }
        await update { source, copy in
            guard !source.properties.isEmpty else { return nil }
            return .setProperties(
                SetProperties(source.properties, of: copy, in: drive, by: subject))
        }
        return results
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
        // Content is leaving the source drive, whose audit log must show that. The target drive's
        // log records the new file.
        self.reads.noteCopy(of: [item], in: copy.sourceDrive, by: copy.subject, on: loop)
        let file = ContentTransfer.File(
            number: item.number, sizeBytes: item.bytes, place: copy.target,
            precondition: copy.precondition)
        return try await self.transfer(for: copy, on: loop).run([file])[0].get()
            .maskingName(as: copy.target.names.last)
    }

    private func transfer(for copy: Copy, on loop: any EventLoop) -> ContentTransfer {
        ContentTransfer(
            source: copy.sourceDrive, target: copy.targetDrive, isMove: copy.isMove,
            createsParents: copy.createsParents, drives: self,
            user: LiveSubject(copy.subject, self), loop: loop)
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
