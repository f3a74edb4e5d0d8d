import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Gives an upload the missing parts that the drive already has, at any position: in the upload's
/// base, among the `AnnouncedParts`, or in the user's unfinished uploads of the same content. Their
/// chunks get another reference, so no data is read, written or taken away.
///
/// Declared hashes are compared only with hashes that an edge computed from those very bytes, and
/// `KeepParts` checks that the subject may read the source.
struct PartReuse {
    /// The maximum number of commands for announced parts, each of which takes them from one file.
    /// Announcing the upload again continues with the others.
    private static let maxSources = 256
    /// The maximum number of unfinished uploads whose blocks are examined.
    private static let maxUnfinishedSources = 4

    private var upload: FileUpload
    private let name: UploadName
    private let subject: Subject
    private let drives: DriveAccess
    /// The numbers of the parts that have yet to be found, by their announced hash.
    private var wanted: [[UInt8]: [PartNumber]] = [:]
    /// The parts of the next command, and the number of their chunks.
    private var batch: [PutPart] = []
    private var batchChunkCount = 0
    /// Whether the group has refused a source, as it does if any of its chunks is damaged.
    private var wasRefused = false

    /// A version or upload that has parts, and the version of the drive's key for them.
    private typealias Source = (base: FileUpload.Base, sealedFor: VersionID)

    init(for upload: FileUpload, _ name: UploadName, by subject: Subject, _ drives: DriveAccess) {
        self.upload = upload
        self.name = name
        self.subject = subject
        self.drives = drives
    }

    private var deadline: Instant { self.drives.objects.callDeadline }

    /// Returns the upload with the parts that were found.
    ///
    /// - Throws: `AccessError` if the cluster fails.
    mutating func run(
        partHashes: [[UInt8]]?, blockHashes: [[UInt8]]?, on loop: any EventLoop
    ) async throws -> FileUpload {
        guard !self.upload.isComplete, partHashes != nil || blockHashes != nil else {
            return self.upload
        }
        for (index, hash) in (partHashes ?? []).enumerated() {
            guard let number = PartNumber(index + 1), !self.upload.received.contains(number)
            else { continue }
            self.wanted[hash, default: []].append(number)
        }
        if self.upload.plan.sizeBytes >= FileUploads.minPartBytes,
            let base = try await UploadBase(
                of: self.upload, self.name, for: self.subject, self.drives, on: loop)
        {
            let source: Source = (base.base, base.reader.head.sealedFor)
            try await self.keepParts(of: base, source)
            // Every API records blocks, so these are found however the base was uploaded.
            let areBlocks = self.upload.plan.partBytes == CatalogLimits.blockBytes
            if let hashes = blockHashes ?? (areBlocks ? partHashes : nil) {
                try await self.keepBlocks(hashes, of: FileBlocks(base.reader), source)
            }
        }
        // The index would lead to older versions of a damaged base, which share its chunks.
        if !self.wasRefused { try await self.keepAnnouncedParts() }
        // With a single block, another upload has either nothing or the whole file.
        if let blockHashes, blockHashes.count > 1, !self.upload.isComplete {
            try await self.keepUnfinishedBlocks(blockHashes, on: loop)
        }
        return self.upload
    }

    // MARK: Parts

    /// Stores each missing part that the base has too.
    private mutating func keepParts(of base: UploadBase, _ source: Source) async throws {
        var next: PartNumber? = .min
        var moved: [[UInt8]: ManifestPart] = [:]
        while let first = next, !self.wanted.isEmpty {
            let page = try await self.parts(of: base.reader.head.manifest, from: first)
            next = page.next?.next
            for part in page where base.hasTrustedHashes || !part.mayHaveUnboundHash {
                // Of equal parts, only the one at the same position has a digest that holds here.
                try await self.keep(part, from: source, onlyInPlace: true)
                guard let hash = part.sha256, self.wanted[hash] != nil else { continue }
                if moved[hash] == nil { moved[hash] = part }
            }
        }
        for part in moved.values.sorted(by: { $0.number < $1.number }) {
            try await self.keep(part, from: source)
        }
        try await self.flush(from: source)
    }

    /// Stores each missing part that an earlier upload has announced and delivered.
    private mutating func keepAnnouncedParts() async throws {
        let missing = self.wanted.filter { !$0.value.allSatisfy(self.upload.received.contains) }
        var rest = ArraySlice(missing.sorted { $0.value[0] < $1.value[0] }.map(\.key))
        var sourcesLeft = Self.maxSources
        while !rest.isEmpty, sourcesLeft > 0 {
            let query = AnnouncedPartsQuery(
                Array(rest.prefix(AnnouncedPartsQuery.maxHashes)), in: self.name.bucket,
                for: self.subject)
            let found = try await self.drives.objects.metadata.query(query, deadline: self.deadline)
            guard let found = found.found else { return }
            rest = rest.dropFirst(max(1, found.examinedCount))
            let byVersion = Dictionary(grouping: found.matches, by: \.base.version)
            for (_, matches) in byVersion.sorted(by: { $0.key < $1.key }).prefix(sourcesLeft) {
                let drive = try await self.drives.open(self.name.bucket, deadline: self.deadline)
                let source: Source = (matches[0].base, drive.bucket.version)
                for match in matches { try await self.keep(match.part, from: source) }
                try await self.flush(from: source)
                sourcesLeft -= 1
            }
        }
    }

    /// Adds a part of the source to the batch, wherever the upload has announced its hash.
    ///
    /// - Parameter onlyInPlace: Whether to add it only under its own number.
    private mutating func keep(
        _ part: ManifestPart, from source: Source, onlyInPlace: Bool = false
    ) async throws {
        guard let hash = part.sha256, var numbers = self.wanted.removeValue(forKey: hash) else {
            return
        }
        if onlyInPlace {
            // A sparse disk image has thousands of equal parts, so don't copy their list for each.
            let place = numbers.firstIndex(of: part.number)
            if let place { numbers.remove(at: place) }
            if !numbers.isEmpty { self.wanted[hash] = numbers }
            guard place != nil else { return }
            numbers = [part.number]
        }
        let chunks = try await self.chunks(of: part)
        // Some are missing if the part has more than fit into a row.
        guard chunks.reduce(0, { $0 + UInt64($1.plainLength) }) == part.size else { return }
        for number in numbers {
            try await self.keep(
                chunks, as: number, etag: part.etag, sha256: hash, checksums: part.checksums,
                from: source)
        }
    }

    private func parts(
        of manifest: ManifestID, from first: PartNumber
    ) async throws -> Page<ManifestPart, PartNumber> {
        let query = ManifestPartsQuery(
            manifest, in: self.name.bucket, from: first, limit: CatalogLimits.partRowsPerPage)
        return try await self.drives.query(query, deadline: self.deadline)
    }

    /// Returns a part's chunks as another file may reference them.
    private func chunks(of part: ManifestPart) async throws -> [ChunkReference] {
        var chunks = ManifestRow.part(part).chunks
        // A part that arrived slowly was committed in several short rows.
        if case .manifest(let nested) = part.content {
            let rows = try await self.parts(of: nested, from: .min)
            chunks = rows.flatMap { ManifestRow.part($0).chunks }
        }
        // Clients are given such a digest, and in the new file it may follow other chunks.
        for index in chunks.indices
        where chunks[index].hasUnboundDigest && !PlantedBug.trustUnboundDigests.isPlanted {
            chunks[index].block = nil
        }
        return chunks
    }

    // MARK: Blocks

    /// Stores each missing part whose blocks the user has sent to another destination, as they have
    /// if a file is moved while it is being uploaded.
    ///
    /// The other upload stays as it is. It may belong to a second file with equal content, whose
    /// client is still sending, and only the client knows.
    private mutating func keepUnfinishedBlocks(
        _ hashes: [[UInt8]], on loop: any EventLoop
    ) async throws {
        let (uploads, drive, own) = (FileUploads(self.drives), self.name.bucket, self.upload)
        let all: [FileUpload] = try await self.drives.all(
            FileUploadsQuery(of: self.subject.user, in: drive), limit: CatalogLimits.claimsPerDrive,
            deadline: self.deadline)
        let others = all.filter {
            $0.id != own.id && $0.plan.resumeKey == own.plan.resumeKey && $0.received.count > 0
        }
        for other in others.sorted(by: { $0.id > $1.id }).prefix(Self.maxUnfinishedSources) {
            let name = UploadName(bucket: drive, id: other.id)
            guard !self.upload.isComplete,
                var parts = try await uploads.parts(of: name, deadline: self.deadline)
            else { continue }
            // A part of which only a range has arrived would shift the blocks that follow it.
            parts.keep(only: parts.kept.map(\.number).filter(other.received.contains))
            do {
                let reader = try await parts.read(from: self.drives.objects, on: loop)
                let base = FileUpload.Base(other.item, version: other.id.version)
                try await self.keepBlocks(
                    hashes, of: FileBlocks(reader), (base, reader.head.sealedFor))
            } catch {
                // If it was canceled meanwhile, the client sends those parts.
                guard try await uploads.parts(of: name, deadline: self.deadline) == nil else {
                    throw error
                }
                (self.batch, self.batchChunkCount) = ([], 0)
            }
        }
    }

    /// Stores each missing part that consists of blocks of a file.
    private mutating func keepBlocks(
        _ hashes: [[UInt8]], of file: FileBlocks, _ source: Source
    ) async throws {
        let plan = self.upload.plan
        guard plan.partBytes.isMultiple(of: CatalogLimits.blockBytes), plan.mode != .uneven else {
            return
        }
        let wanted = Set(hashes)
        var known: [[UInt8]: FileBlocks.Block] = [:]
        try await file.forEachRecorded { block in
            if wanted.contains(block.digest.sha256) { known[block.digest.sha256] = block }
        }
        let blocksPerPart = Int(plan.partBytes / CatalogLimits.blockBytes)
        for first in stride(from: 0, to: hashes.count, by: blocksPerPart) {
            let blocks = hashes[first...].prefix(blocksPerPart).compactMap { known[$0] }
            guard let number = PartNumber(first / blocksPerPart + 1), !blocks.isEmpty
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
        guard !self.upload.received.contains(number),
            self.upload.plan.sizes(of: number)?.contains(size) == true,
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
        let drive = try await self.drives.open(self.name.bucket, deadline: self.deadline).bucket
        try await self.drives.objects.bodies.admit(reusedParts: self.batch.count, to: drive)
        let keep = KeepParts(self.batch, of: self.name, from: source.base, by: self.subject)
        self.batch = []
        self.batchChunkCount = 0
        switch try await self.drives.submit(keep, deadline: self.deadline) {
        case .fileUploadOpened(let upload): self.upload = upload
        case .driveRefused: self.wasRefused = true
        }
    }
}
