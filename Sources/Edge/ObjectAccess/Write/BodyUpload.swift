import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Placement
import Primitives
import Telemetry

/// Stores one body: splits it into chunks, and seals and sends each while the next is read. A
/// large body is committed row by row, so the edge tracks at most one row of chunks.
struct BodyUpload {
    private let writer: BodyWriter
    private let destination: BodyDestination
    private let declared: DeclaredBody
    private let loop: any EventLoop
    private var intake: BodyIntake
    private var digests: BodyDigests
    /// Delivers the next value of `digests`, while a chunk is being sealed.
    private var pendingDigests: OneShot<BodyDigests>?
    private var chunks = StoredChunks()
    private var rows: ImplicitUpload?
    /// The chunks of the block that is arriving, or `nil` if the bucket has no block digests.
    ///
    /// The names keep the digest from being trusted in a file that reuses only some of these
    /// chunks: see `FileBlocks`.
    private var blockChunks: [ChunkName]?

    init(
        _ writer: BodyWriter, _ destination: BodyDestination, _ declared: DeclaredBody,
        on loop: any EventLoop
    ) {
        self.writer = writer
        self.destination = destination
        self.declared = declared
        self.loop = loop
        self.intake = BodyIntake(writer, declared, quotaBytes: destination.quotaBytes, on: loop)
        self.digests = BodyDigests(
            for: declared, hasBlocks: destination.bucket.bucket.hasBlockDigests,
            at: destination.position)
        self.blockChunks = destination.bucket.bucket.hasBlockDigests ? [] : nil
    }

    private var bucket: OpenBucket { self.destination.bucket }

    /// Stores the body, and returns once it is durable on enough stores.
    ///
    /// - Parameter deadline: When to stop waiting for the first memory.
    mutating func run(
        _ source: any BodySource, waitingUntil deadline: Instant
    ) async throws -> (WrittenBody.Content, BodyDigests.Finished) {
        let first = try await self.nextChunk(from: source, waitingUntil: deadline)
        let isSmall = first.isLast && first.plainBytes <= self.writer.settings.inlineBytes
        let mayBeInline = self.destination.allowsInline
        if isSmall, mayBeInline || first.plainBytes == 0 {
            defer { self.writer.budget.release(first.permit) }
            let bytes = first.draft.take().joined
            self.digests.update(bytes)
            let finished = try self.digests.finish(self.declared)
            let row =
                mayBeInline
                ? BodyRow.inline(self.writer.sealInline(bytes, for: self.bucket)) : .chunks([])
            return (.row(row), finished)
        }
        do {
            try await self.sendChunks(first, source)
            let finished = try self.digests.finish(self.declared)
            return (try await self.content(), finished)
        } catch {
            // Nothing will reference the chunks outside committed rows, but they take space until
            // they are collected. The tenant is charged for them.
            let inRows = self.rows?.parts.sizeBytes ?? 0
            self.writer.discard(
                max(self.intake.receivedBytes, inRows) - inRows, sentTo: self.bucket.bucket)
            if let rows = self.rows { self.writer.abandon(rows, on: self.loop) }
            throw error
        }
    }

    private mutating func nextChunk(
        from source: any BodySource, waitingUntil deadline: Instant
    ) async throws -> BodyIntake.Arrived {
        let inBlock = self.digests.bytesToEndOfBlock(from: self.intake.receivedBytes)
        self.intake.chunkBytes = min(self.writer.settings.chunkBytes, inBlock)
        return try await self.intake.nextChunk(from: source, waitingUntil: deadline)
    }

    // MARK: Chunks

    private typealias Sent = (position: Int, StoredChunk)

    private mutating func sendChunks(
        _ first: BodyIntake.Arrived, _ source: any BodySource
    ) async throws {
        // A lone chunk has nothing to overlap with, and so needs no task.
        if first.isLast {
            let (position, chunk) = try await self.prepare(first, at: 0)()
            self.chunks.stored(chunk, at: position)
            return try await self.awaitDigests()
        }
        var failure: (any Error)?
        // A chunk that is read but not yet sealed. It still holds its reservation.
        var waiting: BodyIntake.Arrived? = first
        var position = 0
        await withThrowingTaskGroup(of: Sent.self) { group in
            var inFlight = 0
            while failure == nil, let arrived = waiting {
                if inFlight == self.writer.settings.chunksInFlight,
                    let sent = await group.nextResult()
                {
                    inFlight -= 1
                    self.take(sent, &failure)
                    continue
                }
                waiting = nil
                do {
                    try await self.writeFullRow(before: arrived)
                    let work = self.prepare(arrived, at: position)
                    group.addTask { try await work() }
                    inFlight += 1
                    position += 1
                    if arrived.isLast { break }
                    if !self.mayReadAhead { try await self.awaitDigests() }
                    let next = try await self.nextChunk(
                        from: source,
                        waitingUntil: self.loop.now + self.writer.settings.intakeTimeout)
                    // A body without a declared length may end with an empty chunk.
                    if next.plainBytes > 0 { waiting = next }
                    try await self.awaitDigests()
                } catch { failure = failure ?? error }
            }
            if let waiting { self.writer.budget.release(waiting.permit) }
            if failure != nil { group.cancelAll() }
            while let sent = await group.nextResult() { self.take(sent, &failure) }
        }
        if let failure { throw failure }
        invariant(self.chunks.count == position, "a successful upload has stored every chunk")
        try await self.awaitDigests()
    }

    private mutating func take(_ sent: Result<Sent, any Error>, _ failure: inout (any Error)?) {
        switch sent {
        case .success(let (position, chunk)): self.chunks.stored(chunk, at: position)
        case .failure(let error): failure = failure ?? error
        }
    }

    /// Returns the work that hashes, seals and stores a chunk, which must run exactly once. It
    /// never waits for the client, so the chunk's memory is released even if the next one stalls.
    private mutating func prepare(
        _ arrived: BodyIntake.Arrived, at position: Int
    ) -> @Sendable () async throws -> Sent {
        invariant(self.pendingDigests == nil, "chunks are hashed in order")
        let (writer, loop, target) = (self.writer, self.loop, self.destination)
        let name = writer.cluster.makeChunkName()
        let (key, isCompressing) = (self.bucket.key, writer.settings.isCompressing)
        let isAligned = writer.chunkWriter.prefersAlignedBodies
        let (before, pending) = (self.digests, OneShot<BodyDigests>())
        self.pendingDigests = pending
        if self.digests.isAtEndOfBlock { self.blockChunks?.removeAll() }
        self.blockChunks?.append(name)
        let names = self.blockChunks ?? []
        return {
            defer { writer.budget.release(arrived.permit) }
            let (sealed, after) = await writer.sealing(arrived.plainBytes) {
                () -> (SealedChunk, BodyDigests) in
                var plain = arrived.draft.take()
                var digests = before
                let chunk = plain.seal(
                    name, bucketKey: key, isCompressing: isCompressing, isAligned: isAligned
                ) {
                    digests.update($0)
                }
                return (chunk, digests)
            }
            var block = arrived.isLast || after.isAtEndOfBlock ? after.lastBlock : nil
            block?.chunkNames = BlockDigest.hash(ofNames: names)
            pending.send(after)
            writer.counters.bytesSaved.add(UInt64(sealed.savedBytes))
            let bucket = target.bucket.bucket
            let stored = try await writer.store(
                sealed, in: bucket.name.slot, on: loop, deadline: writer.callDeadline)
            writer.charge(arrived.plainBytes, to: bucket, creditBytes: target.creditBytes)
            return (position, stored.ending(block))
        }
    }

    /// Whether to read a chunk while the previous one is sealed. Many uploads keep the processors
    /// busy anyway, and would only run out of memory and cut their chunks short.
    private var mayReadAhead: Bool {
        self.writer.heldBytes <= self.writer.settings.intakeBudgetBytes / 3
    }

    /// Waits until `digests` includes every chunk that was started.
    private mutating func awaitDigests() async throws {
        guard let pending = self.pendingDigests.take() else { return }
        let deadline = self.loop.now + self.writer.settings.uploadLifetime
        guard let digests = await pending.receive(on: self.loop, by: deadline) else {
            throw AccessError.unavailable("the upload was interrupted")
        }
        self.digests = digests
    }

    // MARK: Rows

    /// Commits a row if it is full or has timed out. More of the body follows.
    private mutating func writeFullRow(before arrived: BodyIntake.Arrived) async throws {
        let bound = self.loop.now - self.writer.settings.rowTimeout
        guard let row = self.chunks.takeRow(waitingSince: bound) else { return }
        do { try await self.write(row) } catch {
            self.writer.budget.release(arrived.permit)
            throw error
        }
    }

    private mutating func write(_ row: [StoredChunk]) async throws {
        try self.checkAge(row)
        var rows: ImplicitUpload
        if let opened = self.rows {
            rows = opened
        } else {
            rows = try await self.writer.openImplicitUpload(for: self.destination)
            self.rows = rows
        }
        try await rows.write(row, of: self.bucket, through: self.writer, on: self.loop)
        self.rows = rows
    }

    /// Commits the remaining rows of a large body, once all chunks are stored.
    private mutating func content() async throws -> WrittenBody.Content {
        if self.rows == nil, self.chunks.fitsOneRow, let row = self.chunks.takeRow() {
            try self.checkAge(row)
            return .row(.chunks(row))
        }
        while let row = self.chunks.takeRow() { try await self.write(row) }
        guard let rows = self.rows else { throw AccessError.broken("a chunked body has no chunks") }
        return .upload(rows)
    }

    /// Throws if a chunk has been uncommitted for so long that stores may delete it as an orphan.
    private func checkAge(_ row: [StoredChunk]) throws {
        let bound = self.loop.now - self.writer.settings.uploadLifetime
        guard row.allSatisfy({ $0.since > bound }) else {
            self.writer.counters.uploadsOverdue.add()
            throw AccessError.unavailable("the upload took too long to commit")
        }
    }
}

extension FairBudget {
    /// Releases the permit if there is one. An empty chunk has none.
    fileprivate func release(_ permit: Permit?) { if let permit { self.release(permit) } }
}
