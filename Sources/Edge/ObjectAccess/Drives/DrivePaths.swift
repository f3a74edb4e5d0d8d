import Catalog
import IORuntime
import Primitives

/// Presents the files of one drive as objects whose keys are their paths.
///
/// Files are identified by number, so every operation by key is routed here if the bucket is a
/// drive. The APIs authorize requests first, and the drive's group checks the subject's permissions
/// again.
@Memberwise struct DrivePaths {
    @Label("_") private let drive: BucketName
    @Label("_") private let metadata: Metadata
    @Label("for") private let subject: Subject
    private var onRead: ObjectAccess.ReadObserver?

    /// The maximum number of attempts to delete a file that keeps changing.
    private static let maxDeleteAttempts = 8

    private static func path(_ key: ObjectKey) throws(AccessError) -> ItemPath {
        guard let path = ItemPath(key: key) else { throw .noSuchKey }
        return path
    }

    static func isFolder(_ key: ObjectKey) -> Bool { key.utf8.last == UInt8(ascii: "/") }

    // MARK: Reading

    /// Returns the file at `key`, with its manifest if `withBytes` is set.
    func find(
        _ key: ObjectKey, withBytes: Bool, deadline: Instant
    ) async throws(AccessError) -> FoundObject {
        guard !Self.isFolder(key) else { throw .noSuchKey }
        let query = ItemQuery(
            try Self.path(key), in: self.drive, for: self.subject, withManifest: withBytes)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let found):
            // The spelling must match. A client that finds a file under a second key takes it for
            // another file, and deletes the first.
            guard found.place.isPresent, found.place.isSpelled(as: try Self.path(key)),
                let file = found.item.file
            else { throw .noSuchKey }
            if withBytes { self.onRead?(found.item, self.drive, self.subject) }
            return FoundObject(
                (found.object?.head ?? file.head).with(file.details).named(found.item.name),
                found.object?.manifest)
        case .absent: throw .noSuchKey
        case .noSuchBucket: throw .noSuchBucket(self.drive)
        }
    }

    /// Returns an empty folder as the zero-length marker object that S3 clients expect.
    func findFolder(
        _ key: ObjectKey, sealedFor bucket: VersionID, deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        let query = ItemQuery(try Self.path(key), in: self.drive, for: self.subject)
        guard let place = try await self.metadata.query(query, deadline: deadline).found?.place,
            place.isPresent, place.item.hasKey(ofFolder: true)
        else { throw .noSuchKey }
        return ObjectHead(
            version: place.item.revision, manifest: ManifestID(rawValue: 0), isInline: true,
            sealedFor: bucket, size: 0, modified: place.item.updated,
            etag: try ObjectAccess.emptyETag, sha256: nil, checksums: [],
            attributes: ObjectAttributes())
    }

    func list(_ list: ListObjects, deadline: Instant) async throws(AccessError) -> ObjectPage {
        let query = PathsQuery(list, for: self.subject)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let page): return page
        case .absent, .noSuchBucket: throw .noSuchBucket(self.drive)
        }
    }

    // MARK: Writing

    /// Returns the path for a new file, or throws `.unusablePath` if the key is invalid in a drive.
    func place(for key: ObjectKey) throws(AccessError) -> ItemPath {
        guard !Self.isFolder(key), let path = ItemPath(key: key) else {
            throw .unusablePath(
                "path components must not be empty, . or .., contain control characters, "
                    + "or be longer than 255 bytes")
        }
        return path
    }

    /// Returns the command that stores a file and creates its parent folders.
    func put(
        _ file: NewFile, _ content: FileContent, to path: ItemPath,
        _ precondition: ObjectPrecondition
    ) -> PutFile {
        PutFile(
            file.withStatedDetails, content, to: path, in: self.drive, by: self.subject,
            missingFolders: .implicit,
            precondition: precondition == .none ? .none : .content(precondition))
    }

    /// Copies a version of a file within the drive.
    func copy(
        _ source: ObjectKey, version: VersionID, to key: ObjectKey,
        _ attributes: ObjectAttributes?, _ precondition: ObjectPrecondition, deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        let command = CopyFile(
            try Self.path(source), version: version, to: try self.place(for: key), in: self.drive,
            by: self.subject, missingFolders: .implicit, attributes: attributes,
            precondition: precondition == .none ? .none : .content(precondition))
        let place = try self.place(
            storedBy: try await self.metadata.submit(command, deadline: deadline))
        return try await self.head(of: place, named: key, deadline: deadline)
    }

    /// Deletes a file or an empty folder, and any implicit parent folders that become empty.
    ///
    /// The key must match the path byte for byte. A client that changes only the case of a name
    /// deletes the old key next, and that must not delete the file.
    func delete(
        _ key: ObjectKey, _ precondition: ObjectPrecondition, deadline: Instant
    ) async throws(AccessError) {
        guard let path = ItemPath(key: key) else { return }
        for _ in 0..<Self.maxDeleteAttempts {
            let query = ItemQuery(path, in: self.drive, for: self.subject)
            let found = try await self.metadata.query(query, deadline: deadline).found
            guard let place = found?.place, place.isPresent, place.isSpelled(as: path),
                place.item.hasKey(ofFolder: Self.isFolder(key))
            else { return }
            let command = DeleteItem(
                ItemPath(from: place.item.number), in: self.drive, by: self.subject,
                prunesImplicitParents: true, expected: Self.isFolder(key) ? .emptyFolder : .file,
                precondition: precondition == .none
                    ? .revision(place.item.revision) : .content(precondition))
            switch try await self.metadata.submit(command, deadline: deadline) {
            case .itemChanged, .driveRefused(.noSuchItem): return
            case .driveRefused(.changed) where precondition == .none: continue
            case .driveRefused(let refusal): throw self.error(of: refusal)
            case .bucketReplaced, .chunkMarkedForDeletion:
                throw .broken("unexpected outcome for a delete, which references no chunks")
            }
        }
        throw .unavailable("the file changed during every attempt to delete it")
    }

    /// Creates an empty folder.
    func createFolder(_ key: ObjectKey, deadline: Instant) async throws(AccessError) -> Item {
        let command = CreateFolder(
            try Self.path(key), in: self.drive, by: self.subject, createsParents: true)
        let place = try self.place(
            storedBy: try await self.metadata.submit(command, deadline: deadline))
        try await self.matchSpelling(place, as: key, deadline: deadline)
        return place.item
    }

    /// Returns the item that a command stored, or throws the error for its refusal.
    func place(storedBy outcome: DriveOutcome) throws(AccessError) -> LocatedItem {
        switch outcome {
        case .itemChanged(let place): return place
        case .driveRefused(let refusal): throw self.error(of: refusal)
        case .bucketReplaced, .chunkMarkedForDeletion:
            throw .unavailable("the upload took too long to commit")
        }
    }

    /// Returns the head of a stored file, after making its path match the spelling of `key`.
    func head(
        of place: LocatedItem, named key: ObjectKey, deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        guard let file = place.item.file else { throw .broken("storing a file produced a folder") }
        try await self.matchSpelling(place, as: key, deadline: deadline)
        return file.head
    }

    /// Renames a file and its folders to match the spelling of `key`.
    ///
    /// Names that differ only in case or Unicode normalization are equal in a drive, but distinct
    /// in S3. The last writer's spelling wins, so that the client finds its key in the next
    /// listing.
    private func matchSpelling(
        _ place: LocatedItem, as key: ObjectKey, deadline: Instant
    ) async throws(AccessError) {
        let path = try Self.path(key)
        guard !place.isSpelled(as: path) else { return }
        var folder = ItemNumber.root
        for (item, name) in zip(place.steps, path.names) {
            if item.name.utf8 != name.utf8 {
                let command = MoveItem(
                    ItemPath(from: item.number), to: ItemPath(from: folder, [name]),
                    in: self.drive, by: self.subject)
                _ = try self.place(
                    storedBy: try await self.metadata.submit(command, deadline: deadline))
            }
            folder = item.number
        }
    }

    private func error(of refusal: DriveRefusal) -> AccessError {
        switch refusal {
        case .noSuchDrive: .noSuchBucket(self.drive)
        case .noSuchItem, .folderGone: .noSuchKey
        case .forbidden: .forbidden
        case .changed: .preconditionFailed
        case .locked: .locked
        case .noSuchUpload: .noSuchUpload
        case .quotaExceeded, .trashFull, .wrongKind, .nameTaken, .tooDeep, .mediaTypeTooLong:
            .unusablePath(refusal.description)
        case .insideItself, .isRoot, .notDeleted, .isOwner, .limitReached, .noSuchLock,
            .outsideHistory, .tooManyChanges, .rewindInProgress,
            .contentMismatch, .fenced:
            .broken("unexpected refusal from the drive: \(refusal)")
        }
    }
}

extension LocatedItem {
    /// The ancestors and the item itself, from the top down, without the root.
    fileprivate var steps: [(number: ItemNumber, name: ItemName)] {
        self.folders.map { ($0.number, $0.name) } + [(self.item.number, self.item.name)]
    }

    /// Returns whether the item's path ends with these names, byte for byte.
    ///
    /// A client may know a file by a name whose case has changed since. If it deletes the old name,
    /// it has the file under the new one, so the file must not be deleted.
    package func isSpelled(as path: ItemPath) -> Bool {
        self.steps.suffix(path.names.count).map(\.name.utf8) == path.names.map(\.utf8)
    }

    /// Like `isSpelled(as:)`, but treats canonically equivalent names as equal (Unicode Standard
    /// Annex #15).
    package func isNamed(as path: ItemPath) -> Bool {
        self.steps.suffix(path.names.count).map(\.name.description) == path.names.map(\.description)
    }
}

extension Item {
    /// Returns whether the item has an S3 key with (`isFolder`) or without a trailing slash.
    /// Non-empty folders have no key.
    fileprivate func hasKey(ofFolder isFolder: Bool) -> Bool {
        guard let sums = self.sums else { return !isFolder }
        return isFolder && sums.files == 0 && sums.folders == 0
    }
}
