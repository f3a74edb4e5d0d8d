import Catalog
import Primitives
import Synchronization

/// The chunks of a version in parts. Finds a part by the table of sizes, and reads the parts' rows
/// page by page.
///
/// Part rows do not change while the version exists. Some time after it was deleted its rows are
/// deleted too, and then reading fails here.
final class PartedChunks: ChunkSource {
    private let metadata: Metadata
    private let bucket: BucketName
    private let manifest: ManifestID
    private let parts: PartTable
    /// Where in the object the manifest begins.
    private let start: UInt64
    /// The last part that was read of those with a manifest of their own.
    private let inner = Mutex<(number: PartNumber, chunks: PartedChunks)?>(nil)

    init(
        _ manifest: ManifestID, _ parts: PartTable, in bucket: BucketName, startingAt start: UInt64,
        metadata: Metadata
    ) {
        self.manifest = manifest
        self.parts = parts
        self.bucket = bucket
        self.start = start
        self.metadata = metadata
    }

    func run(at position: UInt64, deadline: Instant) async throws(AccessError) -> ChunkRun {
        guard let place = self.parts.part(at: position - self.start) else {
            throw .broken("manifest \(self.manifest) is shorter than its version")
        }
        if let inner = self.inner.withLock({ $0 }), inner.number == place.number {
            return try await inner.chunks.run(at: position, deadline: deadline)
        }
        let rows = try await self.metadata.parts(
            of: self.manifest, in: self.bucket, from: place.number, deadline: deadline)
        guard let first = rows.first, first.number == place.number else {
            throw .unreadable("part \(place.number) of manifest \(self.manifest) has gone")
        }
        switch first.content {
        case .chunks: return try self.run(of: rows, from: place)
        case .manifest(let id):
            let inner = try await self.open(id, at: place, deadline: deadline)
            self.inner.withLock { $0 = (place.number, inner) }
            return try await inner.run(at: position, deadline: deadline)
        }
    }

    /// The chunks of `first` and of the parts that follow it, as far as the page has them without a
    /// gap, and about a row of chunks at most.
    private func run(
        of rows: [ManifestPart], from first: PartTable.Place
    ) throws(AccessError) -> ChunkRun {
        var chunks: [ChunkReference] = []
        var place = first
        for row in rows where chunks.count < CatalogLimits.chunksPerRow {
            // The client may have left parts out of the object.
            if row.number < place.number { continue }
            guard row.number == place.number, case .chunks(let ofPart) = row.content else { break }
            let size = ofPart.reduce(0) { $0 + UInt64($1.plainLength) }
            guard size == place.sizeBytes else {
                throw .broken("part \(row.number) of manifest \(self.manifest) has another size")
            }
            chunks += ofPart
            guard let next = self.parts.part(at: place.range.upperBound) else { break }
            place = next
        }
        return ChunkRun(start: self.start + first.start, chunks: chunks)
    }

    private func open(
        _ id: ManifestID, at place: PartTable.Place, deadline: Instant
    ) async throws(AccessError) -> PartedChunks {
        let query = ManifestQuery(id, in: self.bucket)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(.parts(let parts)) where parts.sizeBytes == place.sizeBytes:
            return PartedChunks(
                id, parts, in: self.bucket, startingAt: self.start + place.start,
                metadata: self.metadata)
        case .absent, .noSuchBucket:
            throw .unreadable("part \(place.number) of manifest \(self.manifest) has gone")
        case .found: throw .broken("part \(place.number) has a manifest of another kind or size")
        }
    }
}

extension Metadata {
    /// A page of the rows of a manifest's parts, from a number on; none at the end.
    func parts(
        of manifest: ManifestID, in bucket: BucketName, from first: PartNumber, deadline: Instant
    ) async throws(AccessError) -> [ManifestPart] {
        let query = ManifestPartsQuery(
            manifest, in: bucket, from: first, limit: CatalogLimits.partRowsPerPage)
        switch try await self.query(query, deadline: deadline) {
        case .found(let rows): return rows
        case .absent, .noSuchBucket: return []
        }
    }
}
