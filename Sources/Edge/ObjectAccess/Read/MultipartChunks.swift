import Catalog
import Cryptography
import IORuntime
import Primitives
import Synchronization

/// The chunks of a multipart version. Locates a part in the table of sizes, and reads the part rows
/// one page at a time.
///
/// Part rows are immutable while the version exists. They are removed some time after it is
/// deleted, and reads then fail.
@Memberwise final class MultipartChunks: ChunkSource {
    private let metadata: Metadata
    private let stores: ChunkReader
    private let bucket: BucketName
    private let bucketKey: SymmetricKey
    private let manifest: ManifestID
    let parts: PartTable
    /// The offset of this manifest in the object.
    private let start: UInt64
    /// The most recently read part that has a manifest of its own.
    private let inner = Mutex<(number: PartNumber, chunks: MultipartChunks)?>(nil)

    func fetch(
        _ request: FrameRequest, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        try await self.stores.read(request, in: self.bucket.slot, on: loop, deadline: deadline)
    }

    func fetchNow(_ request: FrameRequest) -> [UInt8]? { self.stores.readNow(request) }

    fileprivate func listParts(
        from first: PartNumber, limit: Int, deadline: Instant
    ) async throws -> [ListedPart] {
        var parts: [ListedPart] = []
        var next: PartNumber? = first
        while let number = next, parts.count < limit {
            let rows = try await self.rows(from: number, deadline: deadline)
            // The client may have omitted parts when it completed the upload.
            parts += rows.filter { self.parts.part($0.number) != nil }.map { ListedPart($0) }
            next = rows.last?.number.next
        }
        return Array(parts.prefix(limit))
    }

    func run(at position: UInt64, deadline: Instant) async throws -> ChunkRun {
        guard let extent = self.parts.part(at: position - self.start) else {
            throw AccessError.broken("manifest \(self.manifest) is shorter than its version")
        }
        if let inner = self.inner.withLock({ $0 }), inner.number == extent.number {
            return try await inner.chunks.run(at: position, deadline: deadline)
        }
        let rows = try await self.rows(from: extent.number, deadline: deadline)
        guard let first = rows.first, first.number == extent.number else {
            throw AccessError.unreadable(
                "part \(extent.number) of manifest \(self.manifest) was deleted")
        }
        switch first.content {
        case .chunks: return try self.run(of: rows, from: extent)
        case .manifest(let id):
            let inner = try await self.open(id, at: extent, deadline: deadline)
            self.inner.withLock { $0 = (extent.number, inner) }
            return try await inner.run(at: position, deadline: deadline)
        }
    }

    /// Returns a page of part rows starting at `first`, or none at the end.
    private func rows(from first: PartNumber, deadline: Instant) async throws -> [ManifestPart] {
        let query = ManifestPartsQuery(
            self.manifest, in: self.bucket, from: first, limit: CatalogLimits.partRowsPerPage)
        return try await self.metadata.query(query, deadline: deadline).found?.items ?? []
    }

    /// Returns the chunks of `first` and the parts that directly follow it in the page, up to about
    /// one row of chunks.
    private func run(of rows: [ManifestPart], from first: PartTable.Extent) throws -> ChunkRun {
        var chunks: [ChunkReference] = []
        var extent = first
        for row in rows where chunks.count < CatalogLimits.chunksPerRow {
            // The client may have omitted parts when it completed the upload.
            if row.number < extent.number { continue }
            guard row.number == extent.number, case .chunks(let ofPart) = row.content else { break }
            let size = ofPart.reduce(0) { $0 + UInt64($1.plainLength) }
            guard size == extent.sizeBytes else {
                throw AccessError.broken(
                    "part \(row.number) of manifest \(self.manifest) has the wrong size")
            }
            chunks += ofPart
            guard let next = self.parts.part(at: extent.range.upperBound) else { break }
            extent = next
        }
        return ChunkRun(start: self.start + first.start, chunks: chunks, bucketKey: self.bucketKey)
    }

    private func open(
        _ id: ManifestID, at extent: PartTable.Extent, deadline: Instant
    ) async throws -> MultipartChunks {
        let query = ManifestQuery(id, in: self.bucket)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(.parts(let parts)) where parts.sizeBytes == extent.sizeBytes:
            return MultipartChunks(
                metadata: self.metadata, stores: self.stores, bucket: self.bucket,
                bucketKey: self.bucketKey, manifest: id, parts: parts,
                start: self.start + extent.start)
        case .absent, .noSuchBucket:
            throw AccessError.unreadable(
                "part \(extent.number) of manifest \(self.manifest) was deleted")
        case .found:
            throw AccessError.broken(
                "part \(extent.number) has a manifest of the wrong kind or size")
        }
    }
}

extension ObjectReader {
    private var multipart: MultipartChunks? {
        guard case .chunks(let source) = self.content else { return nil }
        return source as? MultipartChunks
    }

    /// The layout of the version's parts, or `nil` if it was not written in parts. Only an edge
    /// knows it.
    package var parts: PartTable? { self.multipart?.parts }

    /// Returns the version's parts in ascending order, or none if it was not written in parts.
    ///
    /// - Parameters:
    ///   - first: The lowest part number to return.
    ///   - limit: The maximum number of parts to return.
    /// - Throws: `AccessError` if the manifest can't be read.
    package func listParts(
        from first: PartNumber, limit: Int, deadline: Instant
    ) async throws -> [ListedPart] {
        try await self.multipart?.listParts(from: first, limit: limit, deadline: deadline) ?? []
    }
}
