import Catalog
import IORuntime
import Primitives

/// The files of one drive as objects, whose keys are their paths.
///
/// Files have numbers, not keys. So BUCKET/KEY from outside names a path in a drive, and every
/// call by key comes here if the bucket is one. Doors authorise requests before. The drive's group decides again what the
/// subject may do.
struct DrivePaths {
    private let drive: BucketName
    private let metadata: Metadata
    private let subject: Subject

    /// How often a delete is tried if the file changes each time.
    private static let maxDeletions = 8

    init(_ drive: BucketName, _ metadata: Metadata, for subject: Subject) {
        self.drive = drive
        self.metadata = metadata
        self.subject = subject
    }

    private static func path(_ key: ObjectKey) throws(AccessError) -> ItemPath {
        guard let path = ItemPath(key: key) else { throw .noSuchKey }
        return path
    }

    static func isFolder(_ key: ObjectKey) -> Bool { key.utf8.last == UInt8(ascii: "/") }

    // MARK: Reading

    /// - Parameter withBytes: whether the answer has the manifest.
    func find(
        _ key: ObjectKey, withBytes: Bool, deadline: Instant
    ) async throws(AccessError) -> FoundObject {
        guard !Self.isFolder(key) else { throw .noSuchKey }
        let query = ItemQuery(
            try Self.path(key), in: self.drive, for: self.subject, withManifest: withBytes)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let found):
            // A client that finds a file by another key takes it for a second one, and deletes the first.
            guard found.place.isPresent, found.place.isSpelled(as: try Self.path(key)),
                let file = found.item.file
            else { throw .noSuchKey }
            return FoundObject(
                (found.object?.head ?? file.head).with(file.details).named(found.item.name),
                found.object?.manifest)
        case .absent: throw .noSuchKey
        case .noSuchBucket: throw .noSuchBucket(self.drive)
        }
    }

    /// An empty folder, as the empty object that clients of S3 make for one.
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
            etag: try ObjectAccess.emptyTag, sha256: nil, checksums: [],
            attributes: ObjectAttributes())
    }

    func list(_ list: ListObjects, deadline: Instant) async throws(AccessError) -> ObjectPage {
        let query = PathsQuery(list, for: self.subject)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let page): return page
        case .absent, .noSuchBucket: throw .noSuchBucket(self.drive)
        }
    }

    // MARK: Changing

    /// Where a file with this key goes. Throws if a drive can't have it.
    func place(for key: ObjectKey) throws(AccessError) -> ItemPath {
        guard !Self.isFolder(key), let path = ItemPath(key: key) else {
            throw .unusablePath(
                "a drive has files and folders: no part of a path may be empty, . or .., or have "
                    + "a control character or more than 255 bytes")
        }
        return path
    }

    /// The command that stores a file, with the folders of its path.
    func put(
        _ file: NewFile, _ content: FileContent, to path: ItemPath,
        _ precondition: ObjectPrecondition
    ) -> PutFile {
        PutFile(
            file.withStatedDetails, content, to: path, in: self.drive, by: self.subject,
            missingFolders: .madeForPath,
            precondition: precondition == .none ? .none : .content(precondition))
    }

    /// Gives a file the bytes of another one.
    func copy(
        _ source: ObjectKey, version: VersionID, to key: ObjectKey,
        _ attributes: ObjectAttributes?, _ precondition: ObjectPrecondition, deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        let command = CopyFile(
            try Self.path(source), version: version, to: try self.place(for: key), in: self.drive,
            by: self.subject, missingFolders: .madeForPath, attributes: attributes,
            precondition: precondition == .none ? .none : .content(precondition))
        let place = try self.place(
            storedBy: try await self.metadata.submit(command, deadline: deadline))
        return try await self.head(of: place, named: key, deadline: deadline)
    }

    /// Deletes a file, with folders that S3 made for it alone. An empty folder has a key as well.
    ///
    /// The key must be the path letter by letter. A client that changed only the case of a name deletes the old
    /// key next, and the file must stay.
    func delete(
        _ key: ObjectKey, _ precondition: ObjectPrecondition, deadline: Instant
    ) async throws(AccessError) {
        guard let path = ItemPath(key: key) else { return }
        for _ in 0..<Self.maxDeletions {
            let query = ItemQuery(path, in: self.drive, for: self.subject)
            let found = try await self.metadata.query(query, deadline: deadline).found
            guard let place = found?.place, place.isPresent, place.isSpelled(as: path),
                place.item.hasKey(ofFolder: Self.isFolder(key))
            else { return }
            let command = DeleteItem(
                ItemPath(from: place.item.number), in: self.drive, by: self.subject,
                takesFolders: true, expected: Self.isFolder(key) ? .emptyFolder : .file,
                precondition: precondition == .none
                    ? .revision(place.item.revision) : .content(precondition))
            switch try await self.metadata.submit(command, deadline: deadline) {
            case .itemChanged, .driveRefused(.noSuchItem): return
            case .driveRefused(.changed) where precondition == .none: continue
            case .driveRefused(let refusal): throw self.error(of: refusal)
            case .bucketReplaced, .chunkCondemned: throw .broken("a delete names no bytes")
            }
        }
        throw .unavailable("the file goes on changing")
    }

    /// Makes an empty folder.
    func makeFolder(_ key: ObjectKey, deadline: Instant) async throws(AccessError) -> Item {
        let command = CreateFolder(
            try Self.path(key), in: self.drive, by: self.subject, makesFolders: true)
        let place = try self.place(
            storedBy: try await self.metadata.submit(command, deadline: deadline))
        try await self.spell(place, as: key, deadline: deadline)
        return place.item
    }

    /// What a command stored, or why it stored nothing.
    func place(storedBy outcome: DriveOutcome) throws(AccessError) -> LocatedItem {
        switch outcome {
        case .itemChanged(let place): return place
        case .driveRefused(let refusal): throw self.error(of: refusal)
        case .bucketReplaced, .chunkCondemned: throw .unavailable("the body came too slowly")
        }
    }

    /// The head of a file that was stored, once it has this key.
    func head(
        of place: LocatedItem, named key: ObjectKey, deadline: Instant
    ) async throws(AccessError) -> ObjectHead {
        guard let file = place.item.file else { throw .broken("a folder was stored as a file") }
        try await self.spell(place, as: key, deadline: deadline)
        return file.head
    }

    /// Gives a file and its folders the letters of a key.
    ///
    /// Names that differ only in case or in the form of accents are one name in a drive, and two in S3. There the
    /// last writer decides, so that the client finds its key in the next listing.
    private func spell(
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
        case .noSuchUpload: .noSuchUpload
        case .quotaExceeded: .unusablePath("its quota has no room for this; delete something")
        case .trashFull:
            .unusablePath("its trash and older versions are full, so delete some of them for good")
        case .wrongKind, .nameTaken:
            .unusablePath(
                "a file is where the path needs a folder, or a folder where it needs a file")
        case .tooDeep:
            .unusablePath("folders can be at most \(CatalogLimits.itemDepth) levels deep")
        case .insideItself, .isRoot, .notDeleted, .isOwner, .limitReached:
            .broken("a drive refused a file: \(refusal)")
        }
    }
}

extension LocatedItem {
    /// The folders and the item, from the root's child down.
    fileprivate var steps: [(number: ItemNumber, name: ItemName)] {
        self.folders.map { ($0.number, $0.name) } + [(self.item.number, self.item.name)]
    }

    /// Whether its path ends with these names, letter by letter.
    ///
    /// A client may know a file by a name that somebody has changed only in upper and lower case since. If it deletes
    /// the old name, it has the file under the new one, and the file must stay.
    package func isSpelled(as path: ItemPath) -> Bool {
        self.steps.suffix(path.names.count).map(\.name.utf8) == path.names.map(\.utf8)
    }

    /// The same, but two forms of one letter with an accent are equal (Unicode Standard Annex #15).
    package func isNamed(as path: ItemPath) -> Bool {
        self.steps.suffix(path.names.count).map(\.name.description) == path.names.map(\.description)
    }
}

extension Item {
    /// Whether S3 knows the item by its path, with a slash at the end or without. Folders with something in them
    /// have no key.
    fileprivate func hasKey(ofFolder isFolder: Bool) -> Bool {
        guard let sums = self.sums else { return !isFolder }
        return isFolder && sums.files == 0 && sums.folders == 0
    }
}
