import Catalog
import ChunkProtocol
import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Placement
import Primitives
import Telemetry

/// Stores bodies, and submits the commands that reference them.
///
/// Every kind of object is stored the same way: `write` returns once the body is durable on enough
/// stores. The caller then passes its own command to `submit`, which makes the body visible. A
/// *row* is the list of at most 64 chunks in one such command. To *seal* is to compress and
/// encrypt.
///
/// The danger lies between those two steps. The metadata doesn't know the chunks yet, so repair
/// doesn't replace a lost copy, and a *drain*, which empties a store before its removal, doesn't
/// move them. Committing the holders that once acknowledged a chunk could thus report success for a
/// file whose copies are gone, or soon will be.
///
/// Invariants:
///
/// - Bytes are durable before a command names them. A crash in between leaves only *orphans*,
///   chunks without a reference, which the stores delete after 6 hours.
/// - No new chunk is committed on a *retired* store, one that is removed or being drained. The
///   bucket's group enforces that with its `HolderRule`, in the order of its log: a commit either
///   precedes the rule, and the drain finds its chunks, or it is refused.
/// - The holders of a chunk that was stored over 5 s ago are asked whether they still have it.
/// - A chunk that fails these tests is replaced by one with a new name and the same content.
///
/// For example, ada's upload stores chunk A on the stores 1, 2 and 3 under layout 7. The operator
/// drains store 3, which makes layout 8, and the group learns it before this edge does. So it
/// refuses the command. `agreeOnLayout` fetches layout 8, and `misplaced` now finds A. `storeAgain`
/// reads A and writes it as B to the stores 1, 2 and 4. The second command names B and succeeds. A
/// is an orphan, and ada notices only a delay.
package struct BodyWriter: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    package let settings: ObjectAccessSettings
    let counters: WriteCounters
    /// The memory budget for bodies in flight.
    let budget: FairBudget
    let meter: UploadMeter
    var buckets: Buckets
    let chunkWriter: ChunkWriter
    let chunkReader: ChunkReader

    /// How many changes of the layout one commit can always follow, before it may fail.
    private static let maxLayoutChanges = 4
    private static let rulePollInterval: Duration = .milliseconds(500)

    init(
        _ settings: ObjectAccessSettings, environment: any Environment, buckets: Buckets,
        chunkReader: ChunkReader, counters: ObjectAccessCounters
    ) {
        self.environment = environment
        self.cluster = buckets.metadata.cluster
        self.settings = settings
        self.counters = counters.writes
        self.budget = FairBudget(
            .uploadMemory, capacity: settings.intakeBudgetBytes,
            reserve: settings.intakeBudgetBytes / 3)
        self.buckets = buckets
        self.meter = UploadMeter(cluster: buckets.metadata.cluster, environment: environment)
        self.chunkWriter = ChunkWriter(
            environment: environment, cluster: buckets.metadata.cluster, counters: counters.stores)
        self.chunkReader = chunkReader
    }

    var metadata: Metadata { self.buckets.metadata }

    /// The deadline for a call that starts now.
    var callDeadline: Instant { self.environment.now + self.cluster.settings.callTimeout }

    /// Whether writes are waiting for a network that is slow but works.
    package var hasSlowNetwork: Bool { self.chunkWriter.hasSlowNetwork }

    /// Returns a request's deadline, or a later one if a slow network may have used up its time.
    package func allowingForSlowNetwork(_ deadline: Instant) -> Instant {
        self.hasSlowNetwork ? max(deadline, self.callDeadline) : deadline
    }

    /// The maximum size of a body that is stored inline.
    package var inlineBytes: Int { self.settings.inlineBytes }

    /// The memory currently held by all uploads.
    package var heldBytes: Int { self.budget.held }

    /// Returns whether others wait for memory because of a tenant's bodies.
    package func blocksOthers(_ tenant: Tenant) -> Bool { self.budget.blocks(tenant) }

    /// Waits for upload memory. While the network is slow, it waits past the deadline.
    func takeMemory(_ size: Int, on loop: any EventLoop, by deadline: Instant) async throws
        -> FairBudget.Permit
    {
        let limit = loop.now + PeerLimits.maxTransferTime
        var end = deadline
        while true {
            if let permit = await self.budget.take(size, on: loop, by: end) { return permit }
            // On a slow network, the uploads that hold the memory need minutes to release it.
            guard loop.now >= end, loop.now < limit, self.hasSlowNetwork else { break }
            end = loop.now + self.settings.intakeTimeout
        }
        self.counters.uploadsRefusedForMemory.add()
        throw OverloadError(.uploadMemory)
    }

    // MARK: Bodies

    /// Throws `.bodyTooLarge` if the declared size exceeds the limit, so that the client is refused
    /// before it sends the body.
    package func checkSize(_ declared: DeclaredBody) throws {
        if let declared = declared.sizeBytes, declared > self.settings.maxBodyBytes {
            throw AccessError.bodyTooLarge(limitBytes: self.settings.maxBodyBytes)
        }
    }

    /// Stores a body, and returns once every chunk is durable on enough stores. The caller must
    /// then submit a command that references it, or the stores delete its chunks as orphans.
    ///
    /// - Parameter deadline: When to stop waiting for the first memory.
    package func write(
        _ source: any BodySource, _ declared: DeclaredBody, for destination: BodyDestination,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> WrittenBody {
        try await self.admit(
            declared, to: destination.bucket.bucket, allowsInline: destination.allowsInline)
        var upload = BodyUpload(self, destination, declared, on: loop)
        let (content, digests) = try await upload.run(source, waitingUntil: deadline)
        return self.written(content, digests, source.verifiedChecksums, deadline: deadline)
    }

    /// Describes a stored body. Its commit gets time for a call even if the transfer has used up
    /// the request's deadline, or a long upload would fail at its last step.
    func written(
        _ content: WrittenBody.Content, _ digests: BodyDigests.Finished,
        _ verified: [ObjectChecksum], deadline: Instant
    ) -> WrittenBody {
        self.counters.bytesHashed.add(digests.hashedBytes)
        return WrittenBody(
            content: content, sizeBytes: digests.sizeBytes, sha256: digests.sha256,
            etag: digests.etag, checksums: digests.checksums + verified,
            contentHash: digests.contentHash, commitDeadline: max(deadline, self.callDeadline))
    }

    /// Stores each array as a chunk of its own. As with a body, a command must then reference them.
    package func write(
        chunks: [[UInt8]], in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectContent {
        var stored: [StoredChunk] = []
        for plain in chunks {
            stored.append(
                try await self.store(plain: plain, in: bucket, on: loop, deadline: deadline))
        }
        return ObjectContent(stored, sealedFor: bucket.bucket.version)
    }

    /// Seals at most `CatalogLimits.inlineBytes` for storage in a metadata row.
    func sealInline(_ bytes: [UInt8], for bucket: OpenBucket) -> ObjectContent {
        let name = self.cluster.makeChunkName()
        let sealed = FrameCodec(chunk: name, bucketKey: bucket.key)
            .sealWhole(bytes, isCompressing: self.settings.isCompressing)
        self.counters.bytesSaved.add(UInt64(bytes.count + FrameCodec.tagBytes - sealed.count))
        return ObjectContent(
            .inline(name: name, sealed: sealed), placedBy: self.cluster.layout?.version ?? .none,
            sealedFor: bucket.bucket.version)
    }

    // MARK: Commits

    /// Submits a command that references a stored body. If a chunk has lost a copy or breaks the
    /// `HolderRule`, stores it again and retries.
    ///
    /// - Parameter command: Builds the command. It is called once per attempt.
    /// - Throws: `AccessError` if the command can't be committed or a chunk can't be stored.
    package func submit<C: Command>(
        referencing row: BodyRow, in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant,
        _ command: (ObjectContent) -> C
    ) async throws -> C.Outcome where C.Outcome: ChunkCommitOutcome {
        var chunks: [StoredChunk]
        switch row {
        case .inline(let content):
            // The bytes are in the command itself, so there are no holders to lose.
            return try await self.metadata.submit(command(content), deadline: deadline)
        case .chunks(let stored): chunks = stored
        }
        // Bytes that were sent but not committed take up the stores' space without being in any
        // quota, so `discard` reports them to the upload meter. It deletes nothing: after an
        // unknown outcome, the chunks may belong to an object.
        var isStored = false
        defer {
            let bytes = chunks.reduce(0) { $0 + UInt64($1.isReused ? 0 : $1.reference.plainLength) }
            if !isStored { self.discard(bytes, sentTo: bucket.bucket) }
        }
        var deadline = deadline
        for _ in 0...Self.maxLayoutChanges {
            try await self.secure(&chunks, in: bucket, on: loop, extending: &deadline)
            let content = ObjectContent(chunks, sealedFor: bucket.bucket.version)
            let outcome = try await self.metadata.submit(command(content), deadline: deadline)
            // If this stays false, the meter counts the bytes as the sender's discarded uploads.
            // These have their own, lower limit, beyond which it refuses the sender's uploads.
            isStored = outcome.isStored
            // Only the refusal of a chunk is retried, since then nothing was committed. It names
            // just the first such chunk, so all are tested again with the new layout.
            guard let refused = outcome.markedChunk else { return outcome }
            try await self.agreeOnLayout(for: bucket.bucket.name, on: loop, by: deadline)
            // Only the caller can replace a reused chunk, or one of another body.
            guard chunks.contains(where: { $0.reference.name == refused && !$0.isReused }) else {
                return outcome
            }
        }
        throw self.lateCommit()
    }

    /// Returns rows whose chunks have passed the tests of `submit`, for a command that references
    /// several bodies. Call it after the last of them is written.
    package func secured(
        _ rows: [BodyRow], in bucket: OpenBucket, on loop: any EventLoop
    ) async throws -> [BodyRow] {
        var (all, deadline) = ([StoredChunk](), self.callDeadline)
        for case .chunks(let chunks) in rows { all += chunks }
        try await self.secure(&all, in: bucket, on: loop, extending: &deadline)
        var rest = all[...]
        return rows.map { row -> BodyRow in
            guard case .chunks(let old) = row else { return row }
            return .chunks(old.map { _ in rest.removeFirst() })
        }
    }

    /// Replaces the chunks that have lost a copy or break the `HolderRule`.
    private func secure(
        _ chunks: inout [StoredChunk], in bucket: OpenBucket, on loop: any EventLoop,
        extending deadline: inout Instant
    ) async throws {
        // The edge applies the rule too. That saves a refused command.
        var misplaced = self.misplaced(chunks)
        // On a slow network the new copies take minutes, in which other holders can fail. So the
        // last step is always a test that finds nothing.
        for _ in 0...Self.maxLayoutChanges {
            // The group can't know that a holder has lost its disk since it acknowledged a chunk.
            let degraded = try await self.degraded(chunks, in: bucket.bucket.name.slot, on: loop)
            let places = Set(exchange(&misplaced, with: []) + degraded).sorted()
            if places.isEmpty { return }
            for place in places {
                let old = chunks[place]
                // The content is the same, so the hashes of the block that it ends carry over.
                chunks[place] = try await self.storeAgain(
                    old, of: bucket, on: loop, deadline: deadline
                ).ending(old.reference.block)
                // A whole row takes longer to copy than one call may.
                deadline = max(deadline, self.callDeadline)
            }
        }
        throw self.lateCommit()
    }

    /// The rule that follows from this edge's tables. A group's may be older or newer.
    package var holderRule: HolderRule {
        self.cluster.layout.map { HolderRule($0, nodes: self.cluster.nodes) } ?? HolderRule()
    }

    /// Returns the positions of the chunks that break `holderRule`.
    private func misplaced(_ chunks: [StoredChunk]) -> [Int] {
        let rule = self.holderRule
        return chunks.indices.filter { place in
            !chunks[place].isReused
                && !rule.accepts(chunks[place].reference.holders, placedBy: chunks[place].placedBy)
        }
    }

    /// Prepares a retry after a bucket's group has refused a new chunk. The group may have learned
    /// of a drain first, so this fetches the layout. Or it may not know yet that a drain was
    /// cancelled, so this waits until it does.
    ///
    /// - Throws: `AccessError` or `ClusterError` if that takes until the deadline.
    package func agreeOnLayout(
        for bucket: BucketName, on loop: any EventLoop, by deadline: Instant
    ) async throws {
        do { try await self.cluster.refreshTables(by: deadline) } catch { throw AccessError(error) }
        let own = self.holderRule
        while let group = self.cluster.group(owning: bucket.slot) {
            let rule = try await self.cluster.query(
                RepairLedgerQuery(), in: group, freshness: .linearizable, deadline: deadline
            ).found?.holderRule
            // Wait only while the group is behind this edge, and still refuses a store that is in
            // use again. Until it catches up, it could refuse each attempt for that store.
            guard let rule, rule.layout < own.layout, !rule.draining.allSatisfy(own.isRetired)
            else { return }
            guard loop.now + Self.rulePollInterval < deadline else { throw self.lateCommit() }
            try await loop.sleep(for: Self.rulePollInterval)
        }
    }

    /// Returns the error for a command that was refused because of a newly stored chunk. Either its
    /// holders are retired or gone, or its store took it for an orphan, because of clock skew or
    /// because this edge was suspended. Nothing was committed.
    package func lateCommit() -> AccessError {
        self.counters.lateCommits.add()
        return .unavailable("the upload took too long to commit")
    }

    /// Reads a chunk and stores its content under a new name.
    ///
    /// The edge no longer has the bytes, so they come from a remaining holder. A chunk's key
    /// derives from its name, and so the content is decrypted and sealed again.
    private func storeAgain(
        _ chunk: StoredChunk, of bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredChunk {
        let size = Int(chunk.reference.plainLength)
        let permit = try await self.takeMemory(size, on: loop, by: deadline)
        defer { self.budget.release(permit) }
        let plain: [UInt8]
        do {
            plain = try await self.read(chunk.reference, of: bucket, on: loop, deadline: deadline)
        } catch AccessError.unreadable {
            // Nothing was acknowledged, so this isn't damage: the client still has the content.
            throw AccessError.unavailable("the stores with a part of this upload are gone")
        }
        return try await self.store(plain: plain, in: bucket, on: loop, deadline: deadline)
    }

    /// Returns the plaintext of a whole chunk, from its stores and not from a cache.
    func read(
        _ chunk: ChunkReference, of bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws -> [UInt8] {
        let key = FrameSealing.key(of: chunk.name, bucketKey: bucket.key)
        guard let layout = SealedLayout(plainBytes: Int(chunk.plainLength)),
            var request = FrameRequest(0..<layout.frameCount, of: chunk, key: key)
        else { throw AccessError.broken("chunk \(chunk.name) is empty") }
        request.needsSealed = false
        let slot = bucket.bucket.name.slot
        return try await self.chunkReader.read(request, in: slot, on: loop, deadline: deadline)
            .plain
    }

    private func store(
        plain: [UInt8], in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredChunk {
        let name = self.cluster.makeChunkName()
        let (key, isCompressing) = (bucket.key, self.settings.isCompressing)
        let sealed = await self.sealing(plain.count) {
            SealedChunk(plain, name: name, bucketKey: key, isCompressing: isCompressing)
        }
        // The transfer before this one may have taken longer than the request had.
        return try await self.store(
            sealed, in: bucket.bucket.name.slot, on: loop,
            deadline: max(deadline, self.callDeadline))
    }

    // MARK: Chunks

    /// Runs work that hashes and seals so many bytes. One frame isn't worth two thread switches, so
    /// it stays on the loop, where the tenant pays for it too. More would delay other clients.
    func sealing<Value: Sendable>(
        _ plainBytes: Int, _ work: @escaping @Sendable () -> Value
    ) async -> Value {
        guard plainBytes > SealedLayout.frameBytes else { return work() }
        return await self.environment.blocking(.compute, work)
    }

    /// Sends a sealed chunk to its stores.
    func store(
        _ chunk: SealedChunk, in slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredChunk {
        try await self.store(all: [chunk], in: slot, on: loop, by: deadline)[0].get()
    }

    /// Sends sealed chunks to their stores, with one call per store.
    func store(
        all chunks: [SealedChunk], in slot: Slot, on loop: any EventLoop, by deadline: Instant
    ) async -> [Result<StoredChunk, any Error>] {
        // Read the clocks before sending. A store's copy ages from its arrival, so a later time
        // would make the chunk seem further from deletion as an orphan than it is.
        let (since, sealed) = (loop.now, self.cluster.clock.time)
        let payloads = chunks.map { chunk -> ChunkWriter.Payload in
            (PutChunkRequest(name: chunk.name, slot: slot, frames: chunk.frames), chunk.body)
        }
        let results = await self.chunkWriter.store(all: payloads, on: loop, deadline: deadline)
        return zip(chunks, results).map { chunk, result in
            result.map { placed -> StoredChunk in
                let reference = ChunkReference(
                    name: chunk.name, plainLength: UInt32(chunk.plainBytes),
                    sealedLength: UInt32(chunk.sealedBytes), checksum: chunk.frames.checksum,
                    holders: placed.holders)
                return StoredChunk(
                    reference: reference, placedBy: placed.placedBy, sealed: sealed, since: since)
            }
        }
    }
}
