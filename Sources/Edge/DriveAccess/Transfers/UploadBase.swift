import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Placement
import Primitives

/// The version of a file from which an upload takes unchanged data, opened for the uploading user.
///
/// Methods throw `AccessError` if the cluster fails.
package struct UploadBase {
    package let reader: ObjectReader
    private let base: FileUpload.Base
    private let upload: FileUpload
    private let name: UploadName
    private let subject: Subject
    private let drives: DriveAccess

    /// Returns `nil` if the upload has no base, it is deleted, or the subject may not read it.
    package init?(
        of upload: FileUpload, _ name: UploadName, for subject: Subject, _ drives: DriveAccess,
        on loop: any EventLoop
    ) async throws {
        guard let base = upload.base else { return nil }
        let deadline = drives.objects.callDeadline
        let found: FoundItem
        do {
            found = try await drives.find(
                ItemPath(from: base.item), version: base.version, in: name.bucket, for: subject,
                withBytes: true, deadline: deadline)
        } catch is DriveRefusal {
            return nil
        }
        guard found.located.isPresent, let object = found.object else { return nil }
        self.reader = try await drives.objects.read(
            object, in: name.bucket, on: loop, deadline: deadline)
        self.base = base
        self.upload = upload
        self.name = name
        self.subject = subject
        self.drives = drives
    }

    // MARK: Keeping unchanged blocks

    /// Stores each missing chunk of the upload whose blocks the base has, at any position. No data
    /// is read or written.
    ///
    /// - Parameter hashes: The SHA-256 of each block of the new file.
    /// - Returns: The upload with these chunks.
    package func keepBlocks(_ hashes: [[UInt8]]) async throws -> FileUpload {
        guard self.upload.plan.chunkBytes.isMultiple(of: CatalogLimits.blockBytes) else {
            return self.upload
        }
        let wanted = Set(hashes)
        var known: [[UInt8]: FileBlocks.Block] = [:]
        try await FileBlocks(self.reader).forEachRecorded { block in
            if wanted.contains(block.digest.sha256) { known[block.digest.sha256] = block }
        }
        let blocksPerChunk = Int(self.upload.plan.chunkBytes / CatalogLimits.blockBytes)
        var upload = self.upload
        var parts: [PutPart] = []
        var chunkCount = 0
        for first in stride(from: 0, to: hashes.count, by: blocksPerChunk) {
            let blocks = hashes[first...].prefix(blocksPerChunk).compactMap { known[$0] }
            let chunks = blocks.flatMap(\.chunks)
            guard let number = PartNumber(first / blocksPerChunk + 1),
                !upload.received.contains(number), let part = self.part(number, blocks, chunks)
            else { continue }
            if chunkCount + chunks.count > KeepParts.maxChunks {
                guard let kept = try await self.keep(parts) else { return upload }
                (upload, parts, chunkCount) = (kept, [], 0)
            }
            parts.append(part)
            chunkCount += chunks.count
        }
        return parts.isEmpty ? upload : try await self.keep(parts) ?? upload
    }

    /// Returns the part that these blocks make, or `nil` if some are missing or it exceeds a row.
    private func part(
        _ number: PartNumber, _ blocks: [FileBlocks.Block], _ chunks: [ChunkReference]
    ) -> PutPart? {
        let size = blocks.reduce(0) { $0 + UInt64($1.digest.sizeBytes) }
        // No MD5 was recorded. A part's ETag only has to follow from its content.
        let etag = ObjectETag(digest: MD5.hash(blocks.flatMap(\.digest.sha256)))
        guard size == self.upload.plan.size(of: number), chunks.count <= CatalogLimits.chunksPerRow
        else { return nil }
        let crcs = blocks.map { block in
            (
                withUnsafeBytes(of: block.digest.crc32.bigEndian) { Array($0) },
                UInt64(block.digest.sizeBytes)
            )
        }
        var deduplication = Deduplication.none
        deduplication.shared = chunks.indices.map { UInt16($0) }
        let content = ObjectContent(
            .chunks(chunks), placedBy: .none, sealedFor: self.reader.head.sealedFor,
            deduplication: deduplication)
        return PutPart(
            upload: self.name, number: number, size: size, etag: etag,
            sha256: blocks.count == 1 ? blocks[0].digest.sha256 : nil,
            checksums: CombinedChecksum.whole(of: crcs, .crc32).map { [$0] } ?? [],
            source: .content(content))
    }

    /// Returns the upload with these parts, or `nil` if the base or the upload is gone.
    private func keep(_ parts: [PutPart]) async throws -> FileUpload? {
        let keep = KeepParts(parts, of: self.name, from: self.base, by: self.subject)
        switch try await self.drives.submit(keep, deadline: self.drives.objects.callDeadline) {
        case .fileUploadOpened(let upload): return upload
        case .driveRefused: return nil
        }
    }

    // MARK: Charging the old version

    /// Counts the base's bytes whose chunks the new file has too. What was kept earlier doesn't
    /// tell, because a client may replace a kept chunk, or keep one block many times.
    func bytesShared(with file: FileBlocks) async throws -> CompleteFileUpload.SharedBytes {
        var names: Set<ChunkName> = []
        var count: UInt64 = 0
        // A block's chunks are shared together, so the first stands for all.
        try await file.forEachRecorded { names.insert($0.chunks[0].name) }
        try await FileBlocks(self.reader).forEachRecorded { block in
            if names.contains(block.chunks[0].name) { count += UInt64(block.digest.sizeBytes) }
        }
        return .init(count, of: self.base.version)
    }
}
