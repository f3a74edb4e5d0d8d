import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Telemetry

/// Presents the files of drives as objects whose keys are their paths, on behalf of one user.
///
/// It only translates keys and errors. `DriveAccess` does the work, as for every other API.
package struct DriveObjects: ObjectStore {
    private let drives: DriveAccess
    private let caller: LiveSubject

    /// The maximum number of attempts to delete a file that keeps changing.
    private static let maxDeleteAttempts = 8

    package init(_ drives: DriveAccess, for subject: Subject) {
        self.drives = drives
        self.caller = LiveSubject(subject, drives)
    }

    private var objects: ObjectAccess { self.drives.objects }

    /// Runs an operation with the caller's current teams, and translates the drive's refusal.
    private func withDrive<Value>(
        _ name: BucketName, _ deadline: Instant, _ operation: (DriveHandle) async throws -> Value
    ) async throws -> Value {
        do {
            let subject = try await self.caller.current(deadline: deadline)
            return try await operation(self.drives.drive(name, for: subject, deadline: deadline))
        } catch let refusal as DriveRefusal { throw refusal.objectError(in: name) }
    }

    // MARK: Reading

    package func head(
        _ object: HashedObject, version: VersionName?, age: ReadAge, on loop: (any EventLoop)?,
        deadline: Instant
    ) async throws -> ObjectHead {
        guard version == nil else { throw AccessError.noSuchVersion }
        return try await self.withDrive(object.name.bucket, deadline) { drive in
            try await self.head(of: drive.find(key: object.name.key), in: drive)
        }
    }

    package func read(
        _ object: HashedObject, version: VersionName?, age: ReadAge, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> ObjectReader {
        guard version == nil else { throw AccessError.noSuchVersion }
        return try await self.withDrive(object.name.bucket, deadline) { drive in
            let key = object.name.key
            let found = try await drive.find(key: key, withBytes: !key.isFolder)
            let head = try await self.head(of: found, in: drive)
            guard !key.isFolder else {
                return ObjectReader(
                    head: head, content: .inline([]), slices: self.objects.slices, loop: loop)
            }
            self.drives.reads.note(found.item, in: drive.name, by: drive.subject, on: loop)
            let reader = try await drive.read(
                FoundObject(head, found.object?.manifest), of: found.item, on: loop)
            reader.useCacheIfRepeated()
            return reader
        }
    }

    /// Returns a file's head, or for a folder the zero-length marker that S3 clients expect.
    private func head(of found: FoundItem, in drive: DriveHandle) async throws -> ObjectHead {
        if let file = found.item.file {
            return (found.object?.head ?? file.head).with(file.details).named(found.item.name)
        }
        let bucket = try await self.objects.buckets.cachedBucket(
            drive.name, deadline: drive.deadline())
        return ObjectHead(
            version: found.item.revision, manifest: ManifestID(rawValue: 0), isInline: true,
            sealedFor: bucket.version, size: 0, modified: found.item.updated,
            etag: .empty, sha256: nil, checksums: [],
            attributes: ObjectAttributes())
    }

    package func list(_ list: ListObjects, deadline: Instant) async throws -> ObjectPage {
        try await self.withDrive(list.bucket, deadline) { drive in
            let query = PathsQuery(list, for: drive.subject)
            let page = try await self.objects.metadata.query(query, deadline: deadline).found
            guard let page else { throw DriveRefusal.noSuchDrive }
            return page
        }
    }

    // MARK: Writing

    /// Stores a file and creates its parent folders. An empty body at a key that ends with a slash
    /// creates a folder.
    package func put(
        _ key: ObjectKey, in bucket: BucketName, _ source: any BodySource, _ options: PutOptions,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredObject {
        try Self.check(options.attributes)
        return try await self.withDrive(bucket, deadline) { drive in
            if key.isFolder, options.declared.sizeBytes == 0 {
                let path = try key.path().requiring(.exact, of: self.drives)
                let folder = try await drive.createFolder(path, createsParents: true)
                try await self.matchSpelling(folder, as: key, in: drive)
                return StoredObject(
                    version: folder.item.revision, modified: folder.item.updated,
                    etag: .empty, sha256: SHA256.hash([UInt8]()),
                    checksums: [], sizeBytes: 0)
            }
            var upload = DriveAccess.Upload(
                to: try self.newFilePath(key), in: bucket, by: drive.subject)
            (upload.declared, upload.recordsMD5) = (options.declared, true)
            upload.attributes = options.attributes
            upload.details.read(options.attributes.metadata)
            upload.missingFolders = .implicit
            upload.precondition = options.precondition.onItem
            let located = try await self.drives.store(source, upload, on: loop, deadline: deadline)
            let file = try await self.object(stored: located, as: key, in: drive)
            self.objects.counters.writes.objectsPut.add()
            self.objects.counters.writes.bytesPut.add(file.sizeBytes)
            return file
        }
    }

    package func copy(
        _ head: ObjectHead, of source: ObjectKey, to target: ObjectName, _ options: CopyOptions,
        deadline: Instant
    ) async throws -> StoredObject? {
        if let attributes = options.attributes { try Self.check(attributes) }
        return try await self.withDrive(target.bucket, deadline) { drive in
            let copy = CopyFile(
                try source.path(), version: head.version, to: try self.newFilePath(target.key),
                in: drive.name, by: drive.subject, missingFolders: .implicit,
                attributes: options.attributes, precondition: options.precondition.onItem)
            return try await self.object(stored: drive.change(copy), as: target.key, in: drive)
        }
    }

    /// Deletes a file or an empty folder, and any implicit parent folders that become empty.
    ///
    /// The key must match the path byte for byte. A client that changes only the case of a name
    /// deletes the old key next, and that must not delete the file.
    package func delete(
        _ key: ObjectKey, in bucket: BucketName, precondition: ObjectPrecondition, deadline: Instant
    ) async throws -> Deletion {
        try await self.withDrive(bucket, deadline) { drive in
            for _ in 0..<Self.maxDeleteAttempts {
                do {
                    let located = try await drive.find(key: key).located
                    guard located.isSpelled(as: try key.path()) else { return .gone }
                    let delete = DeleteItem(
                        ItemPath(from: located.item.number), in: bucket, by: drive.subject,
                        prunesImplicitParents: true, expected: key.isFolder ? .emptyFolder : .file,
                        precondition: precondition == .none
                            ? .revision(located.item.revision) : .content(precondition))
                    _ = try await drive.change(delete)
                    return .gone
                } catch DriveRefusal.noSuchItem {
                    return .gone
                } catch DriveRefusal.changed where precondition == .none { continue }
            }
            throw AccessError.unavailable("the file changed during every attempt to delete it")
        }
    }

    /// Refuses, before any body is sent, what a drive doesn't accept: a long media type, or a
    /// content coding, whose bytes sync clients and archives would mistake for the file.
    private static func check(_ attributes: ObjectAttributes) throws {
        let coding = attributes.headers.first { $0.name == "content-encoding" }
        if let coding, ObjectAttributes.isEncoding(coding.value) {
            throw DriveObjectError.encodedContent
        }
        if !attributes.fitsDrive {
            throw DriveObjectError.unusablePath(DriveRefusal.mediaTypeTooLong.description)
        }
    }

    // MARK: Multipart uploads

    package func openUpload(
        of key: ObjectKey, in bucket: BucketName, attributes: ObjectAttributes,
        checksum: UploadChecksum?, deadline: Instant
    ) async throws -> UploadID {
        try Self.check(attributes)
        if key == OpenFileUpload.key { throw DriveObjectError.unusablePath("the key is reserved") }
        return try await self.objects.openUpload(
            of: key, in: bucket, attributes: attributes, checksum: checksum,
            by: self.caller.current(deadline: deadline).user,
            deadline: deadline)
    }

    package func putPart(
        _ number: PartNumber, of id: UploadID, of object: ObjectName, _ source: any BodySource,
        _ options: PutOptions, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredPart {
        try Self.check(options.attributes)
        return try await self.withDrive(object.bucket, deadline) { drive in
            let usage = try await self.drives.usage(of: drive.name, deadline: deadline)
            var credit: UInt64 = 0
            if let usage, usage.freeBytes != nil {
                let query = ItemQuery(try object.key.path(), in: drive.name, for: drive.subject)
                let replaced = try await self.objects.metadata.query(query, deadline: deadline)
                credit = usage.creditBytes(replacing: replaced.found?.item.file?.head.size ?? 0)
            }
            return try await self.objects.putPart(
                number, of: id, of: object.key, in: drive.name, source, declared: options.declared,
                freeBytes: usage?.freeBytes, creditBytes: credit,
                on: loop, deadline: deadline)
        }
    }

    package func commit(
        _ complete: CompleteUpload, of contents: UploadContents, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> StoredObject? {
        let parts = UploadParts(
            name: complete.upload, revision: complete.revision,
            kept: contents.parts.filter { !complete.leftOut.contains($0.number) },
            leftOut: complete.leftOut)
        return try await self.withDrive(complete.upload.bucket, deadline) { drive in
            var upload = DriveAccess.Upload(
                to: try self.newFilePath(complete.key), in: drive.name, by: drive.subject)
            upload.attributes = contents.upload.attributes
            upload.details.read(upload.attributes.metadata)
            upload.missingFolders = .implicit
            upload.precondition = complete.precondition.onItem
            let item = try await FileUploads(self.drives).complete(
                parts, as: upload, checksums: complete.checksums, on: loop)
            return try await self.object(stored: item, as: complete.key, in: drive)
        }
    }

    // MARK: Spelling

    private func newFilePath(_ key: ObjectKey) throws -> ItemPath {
        guard key.utf8.count(where: { $0 == UInt8(ascii: "/") }) < CatalogLimits.itemDepth else {
            throw DriveObjectError.unusablePath(DriveRefusal.tooDeep.description)
        }
        guard !key.isFolder, let path = ItemPath(key: key) else {
            throw DriveObjectError.unusablePath(
                "path components must not be empty, . or .., contain control characters, "
                    + "or be longer than 255 bytes")
        }
        return path.requiring(.exactUnlessSameContent, of: self.drives)
    }

    /// Describes a stored file, after making its path match the spelling of `key`.
    private func object(
        stored located: LocatedItem, as key: ObjectKey, in drive: DriveHandle
    ) async throws -> StoredObject {
        guard let head = located.item.file?.head else { throw DriveRefusal.wrongKind }
        try await self.matchSpelling(located, as: key, in: drive)
        return StoredObject(
            version: head.version, modified: head.modified, etag: head.etag, sha256: head.sha256,
            checksums: head.checksums, sizeBytes: head.size)
    }

    /// Renames a file to match the spelling of `key`, so that the client finds its key in the next
    /// listing. See `Spelling`. Its folders can differ too while a node can't check that.
    private func matchSpelling(
        _ located: LocatedItem, as key: ObjectKey, in drive: DriveHandle
    ) async throws {
        let path = try key.path()
        guard !located.isSpelled(as: path) else { return }
        // Receiving the body took its own time.
        let drive = self.drives.drive(
            drive.name, for: drive.subject, deadline: self.objects.callDeadline)
        var folder = ItemNumber.root
        do {
            for (item, name) in zip(located.steps, path.names) {
                if item.name.utf8 != name.utf8 {
                    try await drive.move(
                        ItemPath(from: item.number), to: ItemPath(from: folder, [name]))
                }
                folder = item.number
            }
        } catch DriveRefusal.noSuchItem {
            // The write succeeded, and someone has deleted the item since.
        }
    }
}

extension DriveHandle {
    /// Looks up the file or the empty folder that has a key.
    fileprivate func find(key: ObjectKey, withBytes: Bool = false) async throws -> FoundItem {
        let path = try key.path()
        let found = try await self.find(path, withBytes: withBytes)
        // The spelling must match. A client that finds a file under a second key takes it for
        // another file, and deletes the first.
        guard found.located.isPresent, found.item.hasKey(ofFolder: key.isFolder),
            key.isFolder || found.located.isSpelled(as: path)
        else { throw DriveRefusal.noSuchItem }
        return found
    }
}

extension ObjectKey {
    fileprivate var isFolder: Bool { self.utf8.last == UInt8(ascii: "/") }

    fileprivate func path() throws -> ItemPath {
        guard let path = ItemPath(key: self) else { throw DriveRefusal.noSuchItem }
        return path
    }
}

extension ItemPath {
    /// Returns the path for a write that must keep its spelling, once all nodes can check that.
    package func requiring(_ spelling: Spelling, of drives: DriveAccess) -> ItemPath {
        var path = self
        if drives.objects.metadata.cluster.isSupportedByAllNodes(.release04) {
            path.spelling = spelling
        }
        return path
    }
}

extension ObjectPrecondition {
    fileprivate var onItem: ItemPrecondition { self == .none ? .none : .content(self) }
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

/// Why a drive refuses what a plain bucket would accept.
package enum DriveObjectError: Error {
    case locked
    /// The key is not a valid path, for the given reason.
    case unusablePath(String)
    /// The upload has a `Content-Encoding`. Drives store files as they are.
    case encodedContent
}

extension DriveRefusal {
    fileprivate func objectError(in drive: BucketName) -> any Error {
        switch self {
        case .noSuchDrive: AccessError.noSuchBucket(drive)
        case .noSuchItem, .folderGone: AccessError.noSuchKey
        case .forbidden: Denial.role
        case .changed: AccessError.preconditionFailed
        case .locked: DriveObjectError.locked
        case .spelledDifferently: self
        case .noSuchUpload: AccessError.noSuchUpload
        case .quotaExceeded, .trashFull: AccessError.quotaExceeded
        case .tooManyFiles, .changeQuotaExceeded: AccessError.itemQuotaExceeded(self.description)
        case .wrongKind, .nameTaken, .tooDeep, .mediaTypeTooLong:
            DriveObjectError.unusablePath(self.description)
        case .insideItself, .isRoot, .notDeleted, .isOwner, .limitReached, .noSuchLock,
            .outsideHistory, .tooManyChanges, .rewindInProgress,
            .contentMismatch, .fenced, .tooManyGrants, .tooManyLinks, .tooManyUploads,
            .tooManyLocks, .tooManyHolders, .tooManyJobs, .readersAdded, .readersLost,
            .readersAddedAndLost, .shared:
            AccessError.broken("unexpected refusal from the drive: \(self)")
        }
    }
}
