import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import Placement
import Primitives

extension BodyWriter {
    private static let maxConcurrentReads = 16

    /// Stores an edited body of at most one block as chunks, and reuses those of its predecessor
    /// that it still contains. Only the others count towards the sender's upload volume.
    ///
    /// If the command's outcome names a marked chunk, write the body again without a predecessor.
    ///
    /// - Parameter previous: The predecessor, which is held in memory meanwhile. Nothing of it
    ///   reaches the sender, so its verdict doesn't matter.
    package func write(
        _ bytes: [UInt8], revising previous: FoundObject?, in bucket: OpenBucket,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> (body: WrittenBody, row: BodyRow) {
        invariant(bytes.count <= CatalogLimits.blockBytes, "a revision has one block digest")
        let mayReuse = bytes.count >= 2 * RevisionPiece.minBytes
        let old = await self.readChunks(of: mayReuse ? previous : nil, in: bucket, on: loop)
        let declared = DeclaredBody(sizeBytes: UInt64(bytes.count), wantsMD5: false)
        let (pieces, digests) = await self.environment.blocking(.compute) {
            () -> ([RevisionPiece], BodyDigests) in
            var digests = BodyDigests(for: declared, hasBlocks: bucket.bucket.hasBlockDigests)
            digests.update(bytes)
            return (RevisionPiece.all(of: bytes, reusing: old.map { $0.plain }), digests)
        }
        let changed: [BufferedBody] = pieces.filter { $0.reused == nil }.map {
            (bytes: Array(bytes[$0.range]), declared: DeclaredBody(wantsMD5: false))
        }
        var stored = try await self.write(small: changed, in: bucket, loop, deadline)[...]
        var chunks: [StoredChunk] = []
        for piece in pieces {
            if let index = piece.reused {
                chunks.append(
                    StoredChunk(
                        reference: old[index].reference, placedBy: .none,
                        sealed: self.cluster.clock.time, since: loop.now, isReused: true))
            } else if case .row(.chunks(let own)) = try stored.removeFirst().get().content {
                chunks += own
            }
        }
        var block = digests.lastBlock
        block?.chunkNames = BlockDigest.hash(ofNames: chunks.map(\.reference.name))
        let row = BodyRow.chunks(
            chunks.indices.map { chunks[$0].ending($0 == chunks.count - 1 ? block : nil) })
        let finished = try digests.finish(declared)
        return (self.written(.row(row), finished, [], deadline: deadline), row)
    }

    /// Returns all chunks of a version with their plaintext, or none unless all are read promptly.
    private func readChunks(
        of version: FoundObject?, in bucket: OpenBucket, on loop: any EventLoop
    ) async -> [(reference: ChunkReference, plain: [UInt8])] {
        guard let version, version.head.size <= CatalogLimits.blockBytes,
            version.head.sealedFor == bucket.bucket.version,
            case .chunks(let references)? = version.ignoringVerdict.manifest
        else { return [] }
        let deadline = loop.now + self.cluster.settings.attemptTimeout
        let results = await references.concurrentResults(limit: Self.maxConcurrentReads) {
            (chunk) async throws -> [UInt8] in
            try await self.read(chunk, of: bucket, on: loop, deadline: deadline)
        }
        var chunks: [(reference: ChunkReference, plain: [UInt8])] = []
        for (reference, result) in zip(references, results) {
            guard case .success(let plain) = result else { return [] }
            chunks.append((reference, plain))
        }
        return chunks
    }
}
