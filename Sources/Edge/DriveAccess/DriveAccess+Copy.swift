import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Copies of folders, and copies to other drives.
extension DriveAccess {
    /// What is to be copied, and to where.
    package struct Copy: Sendable {
        package let source: ItemPath
        package let sourceDrive: BucketName
        package let target: ItemPath
        package let targetDrive: BucketName
        package let subject: Subject
        package var makesFolders = false
        /// Of the target, if it is a file.
        package var precondition = ItemPrecondition.absent
        /// Whether it is a part of a larger copy, which is in the audit log already.
        var isPart = false

        package init(
            _ source: ItemPath, in sourceDrive: BucketName, to target: ItemPath,
            in targetDrive: BucketName, by subject: some SubjectConvertible
        ) {
            self.source = source
            self.sourceDrive = sourceDrive
            self.target = target
            self.targetDrive = targetDrive
            self.subject = subject.subject
        }
    }

    /// Copies a file, or a folder with everything in it. Within a drive no bytes move. What a copy of a folder has
    /// made is removed if it fails.
    ///
    /// - Parameter stepTimeout: for a file.
    package func copy(
        _ copy: Copy, on loop: any EventLoop, stepTimeout: Duration
    ) async throws(DriveError) -> LocatedItem {
        let source = try await self.source(of: copy, deadline: loop.now + stepTimeout)
        guard !source.item.isFolder else {
            return try await self.finish(copy, of: source, isMove: false, on: loop)
        }
        return try await self.copy(file: source.item, copy, on: loop, stepTimeout: stepTimeout)
    }

    /// Moves an item to another drive. It is copied there, and goes to the trash of its drive when all of it is there,
    /// and nothing of it has changed meanwhile. Versions travel along, and links are revoked. A file that is
    /// replaced gets only the current content.
    package func move(
        _ copy: Copy, on loop: any EventLoop, stepTimeout: Duration
    ) async throws(DriveError) -> LocatedItem {
        let source = try await self.source(of: copy, deadline: loop.now + stepTimeout)
        // A job replaces nothing.
        guard !source.item.isFolder, copy.precondition != .absent else {
            return try await self.finish(copy, of: source, isMove: true, on: loop)
        }
        let file = try await self.copy(file: source.item, copy, on: loop, stepTimeout: stepTimeout)
        let original = DriveItem(source.item.number, in: copy.sourceDrive)
        if file.item.created == file.item.updated {
            try await self.copyVersions(
                of: original, to: DriveItem(file.item.number, in: copy.targetDrive),
                by: LiveSubject(copy.subject, self), on: loop, stepTimeout: stepTimeout)
        }
        try await self.deleteMoved(
            original, unchangedSince: source.item.change, by: copy.subject,
            stepTimeout: stepTimeout)
        return file
    }

    /// Gives a file's copy in another drive the old versions that the mover may read, the latest
    /// first, until that drive's allowance is full. The source keeps all of them.
    func copyVersions(
        of source: DriveItem, to target: DriveItem, by mover: LiveSubject, on loop: any EventLoop,
        stepTimeout: Duration
    ) async throws(DriveError) {
        let path = ItemPath(from: source.number)
        var subject = try await mover.current(deadline: loop.now + stepTimeout)
        let versions = try await self.ask(
            FileVersionsQuery(of: path, in: source.drive, for: subject, includesReaders: true),
            deadline: loop.now + stepTimeout)
        for (rank, version) in versions.enumerated() {
            subject = try await mover.current(deadline: loop.now + stepTimeout)
            var upload = Upload(to: ItemPath(from: target.number), in: target.drive, by: subject)
            upload.details = version.file.details
            upload.imported = ImportedVersion(version, rank: UInt16(rank))
            let found: FoundItem
            do throws(DriveError) {
                found = try await self.find(
                    path, version: version.file.head.version, in: source.drive, for: subject,
                    withBytes: true, deadline: loop.now + stepTimeout)
            } catch {
                // The version has expired since it was listed.
                guard error == .refused(.noSuchItem) else { throw error }
                continue
            }
            guard let object = found.object else { continue }
            do throws(DriveError) {
                _ = try await self.transfer(
                    object, from: source.drive, as: upload, on: loop, stepTimeout: stepTimeout)
            } catch {
                if error == .refused(.trashFull) { return }
                // An edge that has died during this move copied it already.
                guard error == .refused(.nameTaken) else { throw error }
            }
        }
    }

    /// Finishes a move to another drive: moves the source to the trash, and revokes its links.
    ///
    /// - Throws: `.refused(.changed)` if the source has changed since `change`. It then stays.
    func deleteMoved(
        _ source: DriveItem, unchangedSince change: VersionID, by subject: Subject,
        stepTimeout: Duration
    ) async throws(DriveError) {
        _ = try await self.change(
            DeleteItem(
                ItemPath(from: source.number), in: source.drive, by: subject,
                precondition: .change(change)),
            deadline: self.environment.now + stepTimeout)
        var start: [UInt8] = []
        repeat {
            let outcome = try await self.submit(
                RevokeNestedLinks(below: source, by: subject, start: start),
                deadline: self.environment.now + stepTimeout)
            // Otherwise somebody has restored or purged the source already.
            guard case .nestedLinksRevoked(let next) = outcome else { return }
            start = next
        } while !start.isEmpty
    }

    private func source(
        of copy: Copy, deadline: Instant
    ) async throws(DriveError) -> LocatedItem {
        let place = try await self.find(
            copy.source, in: copy.sourceDrive, for: copy.subject, deadline: deadline
        ).place
        guard place.isPresent else { throw .refused(.noSuchItem) }
        return place
    }

    private func finish(
        _ copy: Copy, of source: LocatedItem, isMove: Bool, on loop: any EventLoop
    ) async throws(DriveError) -> LocatedItem {
        do throws(AccessError) { try await self.bytes.metadata.lease?.validate() } catch {
            throw .access(error)
        }
        return try await DriveJobs(self, for: copy.subject, on: loop).finish(
            source, in: copy.sourceDrive, to: copy.target, in: copy.targetDrive, isMove: isMove,
            makesFolders: copy.makesFolders)
    }

    private func copy(
        file: Item, _ copy: Copy, on loop: any EventLoop, stepTimeout: Duration
    ) async throws(DriveError) -> LocatedItem {
        // The log of the other drive has the new files.
        if copy.sourceDrive != copy.targetDrive, !copy.isPart {
            self.reads.noteCopy(of: file, in: copy.sourceDrive, by: copy.subject, on: loop)
        }
        return try await self.copyFile(copy, on: loop, stepTimeout: stepTimeout)
    }

    /// Copies a folder without what is in it.
    package func createFolder(
        _ copy: Copy, of source: Item, on loop: any EventLoop, _ timeout: Duration
    ) async throws(DriveError) -> LocatedItem {
        let folder = try await self.change(
            CreateFolder(
                copy.target, in: copy.targetDrive, by: copy.subject,
                makesFolders: copy.makesFolders),
            deadline: loop.now + timeout)
        guard !source.properties.isEmpty else { return folder }
        return try await self.change(
            SetProperties(
                source.properties, of: ItemPath(from: folder.item.number), in: copy.targetDrive,
                by: copy.subject),
            deadline: loop.now + timeout)
    }

    private func copyFile(
        _ copy: Copy, on loop: any EventLoop, stepTimeout: Duration
    ) async throws(DriveError) -> LocatedItem {
        guard copy.sourceDrive != copy.targetDrive else {
            return try await self.change(
                CopyFile(
                    copy.source, to: copy.target, in: copy.sourceDrive, by: copy.subject,
                    missingFolders: copy.makesFolders ? .made : .refused,
                    precondition: copy.precondition),
                deadline: loop.now + stepTimeout)
        }
        let found = try await self.find(
            copy.source, in: copy.sourceDrive, for: copy.subject, withBytes: true,
            deadline: loop.now + stepTimeout)
        guard let object = found.object, let file = found.item.file else {
            throw .refused(.noSuchItem)
        }
        var upload = Upload(to: copy.target, in: copy.targetDrive, by: copy.subject)
        upload.details = file.details
        upload.makesFolders = copy.makesFolders
        upload.precondition = copy.precondition
        return try await self.transfer(
            object, from: copy.sourceDrive, as: upload, on: loop, stepTimeout: stepTimeout)
    }

    /// Stores content of one drive in another, whose key differs.
    private func transfer(
        _ object: FoundObject, from drive: BucketName, as upload: Upload, on loop: any EventLoop,
        stepTimeout: Duration
    ) async throws(DriveError) -> LocatedItem {
        var upload = upload
        upload.attributes = object.head.attributes
        upload.stated.sizeBytes = object.head.size
        let body: ObjectBody
        do throws(AccessError) {
            body = ObjectBody(
                try await self.bytes.read(
                    object, in: drive, on: loop, deadline: loop.now + stepTimeout))
        } catch { throw .access(error) }
        do throws(DriveError) {
            return try await self.store(body, upload, on: loop, deadline: loop.now + stepTimeout)
        } catch { throw body.error.map { .access($0) } ?? error }
    }
}
