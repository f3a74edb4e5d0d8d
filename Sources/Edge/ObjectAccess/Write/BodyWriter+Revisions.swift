import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import Placement
import Primitives

/// The version that an edited body replaces, with the plaintext of its chunks.
package struct Predecessor: Sendable {
    /// Either all of the version's chunks, or none.
    fileprivate var chunks: [(reference: ChunkReference, plain: [UInt8])] = []

    /// The version's content, or `nil` if it wasn't read.
    package var bytes: [UInt8]? {
        self.chunks.isEmpty ? nil : self.chunks.reduce(into: []) { $0 += $1.plain }
    }
}

extension BodyWriter {
    private static let maxConcurrentReads = 16

    /// Stores an edited body of at most one block as chunks, and reuses those of its predecessor
    /// that it still contains. Only the others count towards the sender's upload volume.
    ///
    /// If the command's outcome names a marked chunk, write the body again without a predecessor.
    package func write(
        _ bytes: [UInt8], revising previous: Predecessor?, in bucket: OpenBucket,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> (body: WrittenBody, row: BodyRow) {
        invariant(bytes.count <= CatalogLimits.blockBytes, "a revision has one block digest")
        let old = previous?.chunks ?? []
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

    /// Reads the chunks of a version that an edit replaces, whatever its verdict.
    ///
    /// - Parameter newBytes: The size of the edited body.
    /// - Returns: No chunks if none could be reused, or unless all are read promptly.
    package func predecessor(
        _ version: FoundObject?, ofBodyWith newBytes: Int, in bucket: OpenBucket,
        on loop: any EventLoop
    ) async -> Predecessor {
        guard newBytes >= 2 * RevisionPiece.minBytes, let version,
            version.head.size <= CatalogLimits.blockBytes,
            version.head.sealedFor == bucket.bucket.version,
            case .chunks(let references)? = version.ignoringVerdict.manifest
        else { return Predecessor() }
        let deadline = loop.now + self.cluster.settings.attemptTimeout
        let results = await references.concurrentResults(limit: Self.maxConcurrentReads) {
            (chunk) async throws -> [UInt8] in
            try await self.read(chunk, of: bucket, on: loop, deadline: deadline)
        }
        var chunks: [(reference: ChunkReference, plain: [UInt8])] = []
        for (reference, result) in zip(references, results) {
            guard case .success(let plain) = result else { return Predecessor() }
            chunks.append((reference, plain))
        }
        return Predecessor(chunks: chunks)
    }
}
