import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import Placement
import Primitives
import Telemetry

/// Stores bodies, and submits the commands that name them.
///
/// Storing a body is the same for every kind of object: `write` returns when enough stores hold it.
/// Then the caller submits its own command through `submit`, and that makes the body visible.
package final class BodyWriter: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    let settings: ObjectAccessSettings
    let counters: WriteCounters
    /// The memory for bodies on their way to stores.
    let budget: ByteBudget
    let buckets: Buckets
    private let chunkWriter: ChunkWriter
    private let chunkReader: ChunkReader

    init(
        _ settings: ObjectAccessSettings, environment: any Environment, buckets: Buckets,
        chunkReader: ChunkReader, counters: ObjectAccessCounters
    ) {
        self.environment = environment
        self.cluster = buckets.metadata.cluster
        self.settings = settings
        self.counters = counters.writes
        self.budget = ByteBudget(limitBytes: settings.intakeBudgetBytes)
        self.buckets = buckets
        self.chunkWriter = ChunkWriter(
            environment: environment, cluster: buckets.metadata.cluster, counters: counters.stores)
        self.chunkReader = chunkReader
    }

    var metadata: Metadata { self.buckets.metadata }

    /// The deadline of a call that begins now.
    var callDeadline: Instant { self.environment.now + self.cluster.settings.callTimeout }

    /// The size up to which a command carries the bytes of a body.
    package var inlineBytes: Int { self.settings.inlineBytes }

    /// Bytes of bodies in flight over all uploads.
    package var heldBytes: Int { self.budget.heldBytes }

    // MARK: Bodies

    /// Throws if the stated size is too large, so that the client learns it before it sends.
    package func checkSize(_ stated: StatedBody) throws(AccessError) {
        if let stated = stated.sizeBytes, stated > self.settings.largestBodyBytes {
            throw .bodyTooLarge(limitBytes: self.settings.largestBodyBytes)
        }
    }

    /// Stores a body. Returns when enough stores hold every chunk durably. The caller must then
    /// submit a command that names the body; stores delete chunks that stay unnamed.
    ///
    /// - Parameters:
    ///   - loop: the caller's.
    ///   - deadline: until when to wait for memory to begin with.
    func write(
        _ source: any BodySource, _ stated: StatedBody, for purpose: BodyPurpose,
        on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> WrittenBody {
        var upload = BodyUpload(self, purpose, stated, on: loop)
        let (content, digests) = try await upload.run(source, waitingUntil: deadline)
        return WrittenBody(
            content: content, sizeBytes: digests.sizeBytes, sha256: digests.sha256,
            etag: digests.etag,
            checksums: digests.checksums + source.verifiedChecksums,
            commitDeadline: max(deadline, self.callDeadline))
    }

    /// Seals bytes that a row of metadata will contain, at most `CatalogLimits.inlineBytes`.
    package func sealInline(
        _ bytes: [UInt8], for bucket: OpenBucket
    ) throws(AccessError) -> ObjectContent {
        let name = try self.makeChunkName()
        let sealed = FrameCodec(chunk: name, bucketKey: bucket.key)
            .sealWhole(bytes, isCompressing: self.settings.isCompressing)
        self.counters.bytesSaved.add(UInt64(bytes.count + FrameCodec.tagBytes - sealed.count))
        return ObjectContent(
            .inline(name: name, sealed: sealed), placedBy: self.cluster.layout?.version ?? .none,
            sealedFor: bucket.bucket.version)
    }

    // MARK: Commands that name a row

    /// Submits a command that names stored bytes. If it shares a chunk that was condemned
    /// meanwhile, stores the chunk's bytes again and submits the command again. Those bytes still
    /// exist for hours.
    ///
    /// - Parameter command: makes the command; called again for each attempt.
    package func submit<Asked: Command>(
        naming row: BodyRow, in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant,
        _ command: (ObjectContent) -> Asked
    ) async throws(AccessError) -> Asked.Outcome where Asked.Outcome: ChunkNamingOutcome {
        var chunks: [StoredChunk]
        switch row {
        case .inline(let content):
            return try await self.metadata.submit(command(content), deadline: deadline)
        case .chunks(let stored): chunks = stored
        }
        while true {
            let content = ObjectContent(chunks, sealedFor: bucket.bucket.version)
            let outcome = try await self.metadata.submit(command(content), deadline: deadline)
            guard let name = outcome.condemnedChunk,
                let place = chunks.firstIndex(where: {
                    $0.reference.name == name && $0.origin == .shared
                })
            else { return outcome }
            self.counters.sharedChunksCondemned.add()
            chunks[place] = try await self.storeAnew(
                chunks[place], of: bucket, on: loop, deadline: deadline)
        }
    }

    /// The fault of a command that named a condemned chunk, which was not shared. Its store gave it
    /// up as abandoned, because clocks were wrong or this edge was paused. Nothing was committed.
    package func commitCondemned() -> AccessError {
        self.counters.commitsCondemned.add()
        return .unavailable("the body came too slowly")
    }

    /// Stores the bytes of a chunk as another one.
    private func storeAnew(
        _ chunk: StoredChunk, of bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> StoredChunk {
        let size = Int(chunk.reference.plainLength)
        guard let layout = SealedLayout(plainBytes: size) else {
            throw .broken("chunk \(chunk.reference.name) has no bytes")
        }
        guard let ticket = await self.budget.take(size, on: loop, by: deadline) else {
            throw .overloaded
        }
        defer { self.budget.release(ticket) }
        let slot = bucket.bucket.name.slot
        let plain = try await self.chunkReader.read(
            .init(
                frames: 0..<layout.frameCount, chunk: chunk.reference, slot: slot,
                bucketKey: bucket.key),
            on: loop, deadline: deadline)
        let name = try self.makeChunkName()
        let (key, isCompressing) = (bucket.key, self.settings.isCompressing)
        let sealed = await self.environment.blocking(.compute) {
            var draft = ChunkDraft(plain)
            return draft.seal(name, bucketKey: key, isCompressing: isCompressing)
        }
        return try await self.store(
            sealed, chunk.fingerprint, in: slot, on: loop, deadline: deadline)
    }

    // MARK: Chunks

    func makeChunkName() throws(AccessError) -> ChunkName {
        do throws(ClusterError) { return try self.cluster.makeChunkName() } catch {
            throw AccessError(error)
        }
    }

    /// Sends a sealed chunk to its stores.
    func store(
        _ chunk: SealedChunk, _ fingerprint: ChunkFingerprint?, in slot: Slot,
        on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> StoredChunk {
        let (since, sealed) = (loop.now, self.cluster.clock.time)
        let (reference, layout) = try await self.chunkWriter.write(
            chunk, slot: slot, on: loop, deadline: deadline)
        return StoredChunk(
            reference: reference, origin: .stored(placedBy: layout, sealed: sealed),
            fingerprint: fingerprint, since: since)
    }
}
