import Catalog
import ChunkProtocol
import ClusterClient
import Cryptography
import DriveAccess
import FileClient
import IORuntime
import MetaNode
import ObjectAccess
import Primitives

/// Copies the current files below a path of a backup into a new folder of a running cluster.
///
/// The folder is called `NAME (unfinished)` until it is complete, and another run continues there.
package struct FolderRestore: Sendable {
    /// A drive, and a path in it.
    package struct Place: Sendable {
        let text: String
        let drive: BucketName
        let names: [ItemName]

        package init?(_ text: String) {
            let words = text.splitBytes(separator: "/").map { String($0) }
            let names = words.dropFirst().compactMap { ItemName($0) }
            guard let drive = words.first.flatMap({ BucketName($0) }),
                names.count == words.count - 1, names.count <= CatalogLimits.itemDepth
            else { return nil }
            self.text = words.joined(separator: "/")
            self.drive = drive
            self.names = names
        }
    }

    /// Called with each file's path, and with the reason if the backup lacks it.
    package typealias Report = (_ path: String, _ damage: String?) -> Void

    /// Each needs three times a chunk's size in memory.
    private static let concurrentFiles = 8

    private let reader: BackupReader
    private let target: RestoreTarget
    private let source: Place
    private let key: SymmetricKey
    private let top: Item

    /// - Throws: `RestoreRefusal.path` if the backup has no such drive, folder or file.
    package init(
        _ source: Place, of reader: BackupReader, into cluster: ClusterClient,
        environment: any Environment
    ) async throws {
        let drive = source.drive
        var top = try await reader.item(.root, in: drive)
        for name in source.names {
            guard let folder = top?.number else { break }
            top = try await reader.all(FileRows.child(name, of: folder, in: drive)).first
        }
        guard let top, let bucket = try await reader.all(FileRows.bucket(drive)).first else {
            throw Self.refusal(
                source,
                "backup \(reader.backup.name) has no such drive or path. "
                    + "For a bucket, use `holdfast export --only`")
        }
        self.reader = reader
        self.source = source
        self.top = top
        self.key = try reader.backup.masterKeys.key(of: bucket)
        self.target = RestoreTarget(cluster, from: reader.backup, environment)
    }

    /// - Throws: `BackupError.restoreRefused` before any change, or a `DriveRefusal` or an error of
    ///   the cluster or the repository.
    package func run(to place: Place, report: Report) async throws {
        let (target, path) = (self.target, ItemPath(place.names))
        try await target.cluster.refreshTables(by: target.deadline)
        let bucket = try await target.drives.open(place.drive, deadline: target.deadline).bucket
        guard try await self.find(path, in: bucket) == nil,
            let name = place.names.last.flatMap({ ItemName("\($0) (unfinished)") })
        else { throw Self.refusal(place, "it exists, or is too long; name a new folder") }
        let (drive, draft) = (target.drive(bucket), ItemPath(place.names.dropLast() + [name]))
        let earlier = try await self.find(draft, in: bucket)
        // Continue only in a folder that a restore has left. A user's folder of that name would
        // have its files overwritten, and be renamed at the end.
        guard earlier?.updatedBy ?? target.user == target.user else {
            throw Self.refusal(place, "'\(name)' is in the way; name another folder")
        }
        let sizeBytes = self.top.bytes - min(self.top.bytes, earlier?.bytes ?? 0)
        guard try await drive.usage().freeBytes ?? .max >= sizeBytes else {
            throw Self.refusal(place, "\(sizeBytes) more bytes exceed the drive's quota; raise it")
        }
        var space = await RestoreSpace(of: target.cluster)
        space.copiedBytes = sizeBytes
        try space.check()

        // The restore reads the source drive's files, possibly into somebody else's drive. So it is
        // recorded in the source's audit log, where the owner sees it.
        let read = AuditEntry(
            .read, by: target.user, from: target.origin, at: target.drives.clusterTime,
            item: self.top.number, name: self.source.names.last?.description ?? self.source.text)
        _ = try await target.drives.submit(
            RecordAudit([read], in: self.source.drive), deadline: target.deadline)
        let folder = try await drive.createFolder(draft, createsParents: true).item.number
        if self.top.isFolder {
            try await self.copy(folder: self.top, at: self.source.text, to: folder, bucket, report)
        } else {
            _ = try await self.create(self.top, in: folder, bucket)
            report(self.source.text, nil)
        }
        _ = try await drive.move(ItemPath(from: folder), to: path)
    }

    private static func refusal(_ place: Place, _ reason: String) -> BackupError {
        .restoreRefused(.path(place.text, reason: reason))
    }

    private func find(_ path: ItemPath, in bucket: Bucket) async throws -> Item? {
        do { return try await self.target.drive(bucket).find(path).item } catch DriveRefusal
            .noSuchItem
        {
            return nil
        }
    }

    private func copy(
        folder: Item, at path: String, to copy: ItemNumber, _ bucket: Bucket, _ report: Report
    ) async throws {
        let children = FileRows.children(of: folder.number, in: self.source.drive)
        try await self.reader.forPages(of: children) { page in
            for items in page.batches(of: Self.concurrentFiles) {
                let results = await items.concurrentResults {
                    try await self.create($0, in: copy, bucket)
                }
                for (item, result) in zip(items, results) {
                    let path = "\(path)/\(item.name)"
                    switch result {
                    case .success(let copy) where item.isFolder:
                        try await self.copy(folder: item, at: path, to: copy, bucket, report)
                    case .success: report(path, nil)
                    case .failure(BackupError.damaged(let reason)): report(path, reason)
                    case .failure(let error): throw BackupError.storage("\(path): \(error)")
                    }
                }
            }
        }
    }

    /// Creates a file or an empty folder, unless an earlier run has.
    private func create(
        _ item: Item, in folder: ItemNumber, _ bucket: Bucket
    ) async throws -> ItemNumber {
        let (target, path) = (self.target, ItemPath(from: folder, [item.name]))
        guard let file = item.file else {
            return try await target.drive(bucket).createFolder(path, createsParents: true).item
                .number
        }
        // An editor of the folder may have put a forged file there, which has only the right hash.
        if let hash = file.details.contentHash, let earlier = try await self.find(path, in: bucket),
            earlier.file?.details.contentHash == hash, earlier.file?.hasTrustedHashes == true
        {
            return earlier.number
        }
        var upload = DriveAccess.Upload(to: path, in: bucket.name, by: target.subject(in: bucket))
        upload.attributes = file.head.attributes
        upload.details = file.details
        upload.details.modifiedNanoseconds =
            file.details.modifiedNanoseconds ?? file.head.modified.milliseconds &* 1_000_000
        upload.declared.sizeBytes = file.head.size
        upload.recordsMD5 = !file.head.etag.isFromSHA256
        let body = try await SavedBody(file.head, in: self.source.drive, self.reader, key: self.key)
        return try await target.drives.store(
            body, upload, on: target.cluster.loop, deadline: target.deadline
        ).item.number
    }
}

/// Decrypts a file of a backup, one chunk at a time.
private final class SavedBody: BodySource {
    private let reader: BackupReader
    private let key: SymmetricKey
    private var chunks: ArraySlice<ChunkReference>
    private var plain: ArraySlice<UInt8> = []

    init(_ head: ObjectHead, in drive: BucketName, _ reader: BackupReader, key: SymmetricKey)
        async throws
    {
        let content = try await reader.content(head.manifest, in: drive)
        self.reader = reader
        self.key = key
        self.chunks = content.chunks[...]
        self.plain = try content.open(sizeBytes: head.size, key: key)[...]
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        if self.plain.isEmpty, let chunk = self.chunks.popFirst() {
            let blob = try await self.reader.chunk(chunk.name, checksum: chunk.checksum)
            let copy = StoredCopy(chunk.name, frames: blob.frames, body: blob.bytes)
            var decryptor = ChunkDecryptor(chunk, key: self.key)
            self.plain = []
            decryptor?.add(copy) { frame, _ in self.plain += frame }
            guard decryptor?.missingBytes == 0 else {
                throw BackupError.damaged("chunk \(chunk.name) fails authentication")
            }
        }
        defer { self.plain = self.plain.dropFirst(limit) }
        return Array(self.plain.prefix(limit))
    }
}

extension MasterKeyRing {
    /// Unwraps the key with which a bucket's content is encrypted.
    ///
    /// - Throws: `UnwrapError` if the ring lacks the master key, or the wrapped key is damaged.
    package func key(of bucket: Bucket) throws(UnwrapError) -> SymmetricKey {
        let context = MetaSecrets.Context.bucket(bucket.name)
        let bytes = try self.unwrap(bucket.wrappedKey, context: context)
        guard let key = SymmetricKey(bytes: bytes) else { throw .damaged }
        return key
    }
}
