import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Gives an upload the missing chunks that its base or the user's other unfinished uploads have, at
/// any position. Stored chunks get another reference, so no data is read, written or taken away.
///
/// Declared hashes are compared only with hashes that an edge computed, and `KeepParts` checks that
/// the subject may read the source.
struct ChunkReuse {
    /// The maximum number of other uploads whose chunks are examined.
    private static let maxOtherUploads = 4

    private var upload: FileUpload
    private let name: UploadName
    private let subject: Subject
    private let drives: DriveAccess
    /// The parts of the next command, and the number of their stored chunks.
    private var batch: [PutPart] = []
    private var batchChunkCount = 0

    /// A version or upload that has chunks, and the version of the drive's key for them.
    private typealias Source = (base: FileUpload.Base, sealedFor: VersionID)

    init(for upload: FileUpload, _ name: UploadName, by subject: Subject, _ drives: DriveAccess) {
        self.upload = upload
        self.name = name
        self.subject = subject
        self.drives = drives
    }

    private var deadline: Instant { self.drives.objects.callDeadline }

    /// Returns the upload with the chunks that were found.
    ///
    /// - Throws: `AccessError` if the cluster fails.
    mutating func run(
        chunkHashes: [[UInt8]]?, blockHashes: [[UInt8]]?, on loop: any EventLoop
    ) async throws -> FileUpload {
        guard !self.upload.isComplete, chunkHashes != nil || blockHashes != nil else {
            return self.upload
        }
        if let base = try await UploadBase(
            of: self.upload, self.name, for: self.subject, self.drives, on: loop)
        {
            let source: Source = (base.base, base.reader.head.sealedFor)
            if let chunkHashes {
                try await self.keepParts(chunkHashes, of: base.reader.head.manifest, source)
            }
            // Every API records blocks, so these are found however the base was uploaded.
            let areBlocks = self.upload.plan.chunkBytes == CatalogLimits.blockBytes
            if let hashes = blockHashes ?? (areBlocks ? chunkHashes : nil) {
                try await self.keepBlocks(hashes, of: FileBlocks(base.reader), source)
            }
        }
        guard let chunkHashes, !self.upload.isComplete else { return self.upload }
        for other in try await self.otherUploads() {
            let drive = try await self.drives.open(self.name.bucket, deadline: self.deadline)
            let base = FileUpload.Base(other.item, version: other.id.version)
            try await self.keepParts(
                chunkHashes, of: other.id.manifest, (base, drive.bucket.version))
        }
        return self.upload
    }

    /// Returns the uploads with the same chunk size that the subject could resume, the most similar
    /// first, and among equals the one with the most chunks.
    private func otherUploads() async throws -> [FileUpload] {
        // Those who use a link all act as its creator.
        guard self.subject.link == nil else { return [] }
        let (own, drive) = (self.upload, self.name.bucket)
        func rank(_ other: FileUpload) -> (Int, Int) {
            let matches: [Bool] = [
                other.plan.fingerprint == own.plan.fingerprint, other.name == own.name,
                other.plan.sizeBytes == own.plan.sizeBytes,
            ]
            return (matches.count { $0 }, other.received.count)
        }
        let all = try await self.drives.drive(drive, for: self.subject, deadline: self.deadline)
            .uploads()
        let candidates = all.filter { other -> Bool in
            guard other.id != own.id, other.plan.details.sender == nil else { return false }
            return other.plan.chunkBytes == own.plan.chunkBytes && other.received.count > 0
        }
        var found: [FileUpload] = []
        for other in candidates.sorted(by: { rank($0) > rank($1) })
        where found.count < Self.maxOtherUploads {
            // An upload outside the session's scope must not count, or the limit would reveal it.
            do {
                let visible = try await FileUploads(self.drives).upload(
                    UploadName(bucket: drive, id: other.id), of: self.subject,
                    deadline: self.deadline)
                found.append(visible)
            } catch is DriveRefusal { continue }
        }
        return found
    }

    // MARK: Parts

    /// Stores each missing chunk that is a part of a manifest.
    private mutating func keepParts(
        _ hashes: [[UInt8]], of manifest: ManifestID, _ source: Source
    ) async throws {
        var wanted: [[UInt8]: [PartNumber]] = [:]
        for (index, hash) in hashes.enumerated() {
            guard let number = PartNumber(index + 1), !self.upload.received.contains(number)
            else { continue }
            wanted[hash, default: []].append(number)
        }
        var next: PartNumber? = .min
        while let first = next, !wanted.isEmpty {
            let page = try await self.parts(of: manifest, from: first)
            next = page.next?.next
            for part in page {
                guard let hash = part.sha256, let numbers = wanted.removeValue(forKey: hash)
                else { continue }
                let chunks = try await self.chunks(of: part)
                for number in numbers {
                    try await self.keep(
                        chunks, as: number, etag: part.etag, sha256: hash,
                        checksums: part.checksums, from: source)
                }
            }
        }
        try await self.flush(from: source)
    }

    private func parts(
        of manifest: ManifestID, from first: PartNumber
    ) async throws -> Page<ManifestPart, PartNumber> {
        let query = ManifestPartsQuery(
            manifest, in: self.name.bucket, from: first, limit: CatalogLimits.partRowsPerPage)
        return try await self.drives.query(query, deadline: self.deadline)
    }

    /// Returns a part's stored chunks as another file may reference them. Some may be missing if
    /// they exceed a row.
    private func chunks(of part: ManifestPart) async throws -> [ChunkReference] {
        var chunks = ManifestRow.part(part).chunks
        // A part that arrived slowly was committed in several short rows.
        if case .manifest(let nested) = part.content {
            let rows = try await self.parts(of: nested, from: .min)
            chunks = rows.flatMap { ManifestRow.part($0).chunks }
        }
        var end = 0
        for index in chunks.indices {
            end += Int(chunks[index].plainLength)
            // A block that begins in an earlier part may have other content in the new file, so
            // its digest would make the file's content hash wrong.
            guard let block = chunks[index].block else { continue }
            if Int(block.sizeBytes) + Int(block.trailingBytes) > end { chunks[index].block = nil }
        }
        return chunks
    }

    // MARK: Blocks

    /// Stores each missing chunk that consists of blocks of a file.
    private mutating func keepBlocks(
        _ hashes: [[UInt8]], of file: FileBlocks, _ source: Source
    ) async throws {
        guard self.upload.plan.chunkBytes.isMultiple(of: CatalogLimits.blockBytes) else { return }
        let wanted = Set(hashes)
        var known: [[UInt8]: FileBlocks.Block] = [:]
        try await file.forEachRecorded { block in
            if wanted.contains(block.digest.sha256) { known[block.digest.sha256] = block }
        }
        let blocksPerChunk = Int(self.upload.plan.chunkBytes / CatalogLimits.blockBytes)
        for first in stride(from: 0, to: hashes.count, by: blocksPerChunk) {
            let blocks = hashes[first...].prefix(blocksPerChunk).compactMap { known[$0] }
            guard let number = PartNumber(first / blocksPerChunk + 1), !blocks.isEmpty
            else { continue }
            // No MD5 was recorded. A part's ETag only has to follow from its content.
            let etag = ObjectETag(digest: MD5.hash(blocks.flatMap(\.digest.sha256)))
            let crcs = blocks.map { block in
                (
                    withUnsafeBytes(of: block.digest.crc32.bigEndian) { Array($0) },
                    UInt64(block.digest.sizeBytes)
                )
            }
            try await self.keep(
                blocks.flatMap(\.chunks), as: number, etag: etag,
                sha256: blocks.count == 1 ? blocks[0].digest.sha256 : nil,
                checksums: CombinedChecksum.whole(of: crcs, .crc32).map { [$0] } ?? [],
                from: source)
        }
        try await self.flush(from: source)
    }

    // MARK: Committing

    /// Adds a part to the batch if the upload lacks it, and the chunks fill it and fit into a row.
    private mutating func keep(
        _ chunks: [ChunkReference], as number: PartNumber, etag: ObjectETag, sha256: [UInt8]?,
        checksums: [ObjectChecksum], from source: Source
    ) async throws {
        let size: UInt64 = chunks.reduce(0) { $0 + UInt64($1.plainLength) }
        guard !self.upload.received.contains(number), size == self.upload.plan.size(of: number),
            chunks.count <= CatalogLimits.chunksPerRow
        else { return }
        if self.batchChunkCount + chunks.count > KeepParts.maxChunks {
            try await self.flush(from: source)
        }
        let content = ObjectContent(sharing: chunks, sealedFor: source.sealedFor)
        self.batch.append(
            PutPart(
                upload: self.name, number: number, size: size, etag: etag, sha256: sha256,
                checksums: checksums, source: .content(content)))
        self.batchChunkCount += chunks.count
    }

    /// Commits the batch. If the source is gone or unreadable, its parts stay missing.
    private mutating func flush(from source: Source) async throws {
        guard !self.batch.isEmpty else { return }
        let keep = KeepParts(self.batch, of: self.name, from: source.base, by: self.subject)
        self.batch = []
        self.batchChunkCount = 0
        switch try await self.drives.submit(keep, deadline: self.deadline) {
        case .fileUploadOpened(let upload): self.upload = upload
        case .driveRefused: break
        }
    }
}
