import Catalog
import ClusterClient
import IORuntime
import Primitives
import Telemetry

extension BodyWriter {
    package typealias BufferedBody = (bytes: [UInt8], declared: DeclaredBody)
    private typealias SealedBody = (SealedChunk, BodyDigests.Finished, BlockDigest?)

    /// The size up to which a body gains from being in a batch.
    package static let largestBatchedBytes = 256 << 10

    /// Like `write` for each body, but the small ones share one call per store. Together they must
    /// fit into a `PutChunksRequest`.
    ///
    /// - Throws: If the sender may not upload or gets no memory, or if lost copies can't be
    ///   replaced. Other errors fail only one body.
    package func write(
        all bodies: [BufferedBody], for destination: BodyDestination, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> [Result<WrittenBody, any Error>] {
        let limit = min(Self.largestBatchedBytes, self.settings.chunkBytes)
        func isSmall(_ size: Int) -> Bool { size > self.inlineBytes && size <= limit }
        let small = bodies.filter { isSmall($0.bytes.count) }
        // `results` starts with the small bodies, in order. Inserting the others by ascending index
        // puts every result at the position of its body.
        var results = try await self.write(small: small, in: destination.bucket, loop, deadline)
        for (index, body) in bodies.enumerated() where !isSmall(body.bytes.count) {
            do {
                let written = try await self.write(
                    BytesSource(body.bytes), body.declared, for: destination, on: loop,
                    deadline: deadline)
                results.insert(.success(written), at: index)
            } catch { results.insert(.failure(error), at: index) }
        }
        // On a slow network, the first chunks were stored minutes ago.
        var rows: [(index: Int, body: WrittenBody, row: BodyRow)] = []
        for case (let index, .success(let body)) in results.enumerated() {
            if case .row(let row) = body.content { rows.append((index, body, row)) }
        }
        let secured = try await self.secured(rows.map(\.row), in: destination.bucket, on: loop)
        for (old, row) in zip(rows, secured) {
            var body = old.body
            body.content = .row(row)
            results[old.index] = .success(body)
        }
        return results
    }

    /// Stores each body as one chunk. A body with a wrong checksum reaches no store.
    func write(
        small bodies: [BufferedBody], in open: OpenBucket, _ loop: any EventLoop,
        _ deadline: Instant
    ) async throws -> [Result<WrittenBody, any Error>] {
        guard !bodies.isEmpty else { return [] }
        let (bucket, size) = (open.bucket, bodies.reduce(0) { $0 + $1.bytes.count })
        try await self.admit(DeclaredBody(sizeBytes: UInt64(size)), to: bucket)
        let permit = try await self.takeMemory(size, on: loop, by: deadline)
        defer { self.budget.release(permit) }
        let names = bodies.map { _ in self.cluster.makeChunkName() }
        let sealed = await self.environment.blocking(.compute) {
            () -> [Result<SealedBody, any Error>] in
            zip(bodies, names).map { body, name -> Result<SealedBody, any Error> in
                var draft = ChunkDraft(body.bytes)
                var digests = BodyDigests(for: body.declared, hasBlocks: bucket.hasBlockDigests)
                let chunk = draft.seal(
                    name, bucketKey: open.key, isCompressing: self.settings.isCompressing,
                    hash: { digests.update($0) })
                return Result { (chunk, try digests.finish(body.declared), digests.lastBlock) }
            }
        }
        var chunks: [SealedChunk] = []
        for case .success(let body) in sealed { chunks.append(body.0) }
        let slot = bucket.name.slot
        var stored = await self.store(all: chunks, in: slot, on: loop, by: self.callDeadline)[...]
        return sealed.map { result in
            result.flatMap { body -> Result<WrittenBody, any Error> in
                let (chunk, digests, block) = body
                let outcome = stored.removeFirst()
                self.counters.bytesSaved.add(UInt64(chunk.savedBytes))
                if case .success = outcome { self.charge(Int(digests.sizeBytes), to: bucket) }
                return outcome.map {
                    self.written(.row(.chunks([$0.ending(block)])), digests, [], deadline: deadline)
                }
            }
        }
    }
}
