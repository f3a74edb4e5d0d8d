import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Placement
import Primitives
import Telemetry

/// Stores one body: cuts it into chunks, seals each once, and sends it while the next is read.
/// Commits the chunks of a long body row by row, so that an edge remembers at most a row of any
/// body.
struct BodyUpload {
    private let writer: BodyWriter
    private let purpose: BodyPurpose
    private let stated: StatedBody
    private let loop: any EventLoop
    private var intake: BodyIntake
    private var digests: BodyDigests
    private var chunks = StoredChunks()
    private var rows: ImplicitUpload?
    /// Nil where the client stated no chunks.
    private var statedChunks: StatedChunks?

    init(
        _ writer: BodyWriter, _ purpose: BodyPurpose, _ stated: StatedBody, on loop: any EventLoop
    ) {
        self.writer = writer
        self.purpose = purpose
        self.stated = stated
        self.loop = loop
        self.intake = BodyIntake(writer, stated, on: loop)
        self.digests = BodyDigests(
            for: stated, wantsCRC32: purpose.bucket.bucket.isDrive)
    }

    private var bucket: OpenBucket { self.purpose.bucket }

    /// Returns when enough stores hold the body.
    ///
    /// - Parameter deadline: until when to wait for memory to begin with.
    mutating func run(
        _ source: any BodySource, waitingUntil deadline: Instant
    ) async throws(AccessError) -> (WrittenBody.Content, BodyDigests.Finished) {
        if !self.purpose.chunks.isEmpty {
            self.statedChunks = try await StatedChunks(
                self.purpose.chunks, in: self.bucket, self.writer.metadata, deadline: deadline)
        }
        let first = try await self.nextChunk(from: source, waitingUntil: deadline)
        let isSmall = first.isLast && first.plainBytes <= self.writer.settings.inlineBytes
        let mayBeInline = self.purpose.allowsInline && self.statedChunks == nil
        if isSmall, mayBeInline || first.plainBytes == 0 {
            defer { self.writer.budget.release(first.ticket) }
            let bytes = first.draft.take().joined
            self.digests.update(bytes)
            let finished = try self.finish()
            let row =
                mayBeInline
                ? BodyRow.inline(try self.writer.sealInline(bytes, for: self.bucket)) : .chunks([])
            return (.row(row), finished)
        }
        do throws(AccessError) {
            try await self.sendChunks(first, source)
            let finished = try self.finish()
            return (try await self.content(), finished)
        } catch {
            if let rows = self.rows { self.writer.abandon(rows, on: self.loop) }
            throw error
        }
    }

    private mutating func nextChunk(
        from source: any BodySource, waitingUntil deadline: Instant
    ) async throws(AccessError) -> BodyIntake.Arrived {
        if let room = self.statedChunks?.roomBytes { self.intake.chunkBytes = room }
        return try await self.intake.nextChunk(from: source, waitingUntil: deadline)
    }

    /// The digests of the whole, if all that was stated of it holds.
    private mutating func finish() throws(AccessError) -> BodyDigests.Finished {
        guard self.statedChunks?.isComplete ?? true else { throw .bodyIncomplete }
        return try self.digests.finish(self.stated)
    }

    // MARK: Chunks

    private typealias Sent = Result<(position: Int, StoredChunk), AccessError>

    private mutating func sendChunks(
        _ first: BodyIntake.Arrived, _ source: any BodySource
    ) async throws(AccessError) {
        var failure: AccessError?
        // Read and not yet sealed; it still holds its share of the budget.
        var waiting: BodyIntake.Arrived? = first
        var position = 0
        await withTaskGroup(of: Sent.self) { group in
            var inFlight = 0
            while failure == nil, let arrived = waiting {
                if inFlight == self.writer.settings.chunksInFlight, let sent = await group.next() {
                    inFlight -= 1
                    self.take(sent, &failure)
                    continue
                }
                waiting = nil
                do throws(AccessError) {
                    try await self.writeFullRow(before: arrived)
                    let (writer, loop) = (self.writer, self.loop)
                    let slot = self.bucket.bucket.name.slot
                    let current = position
                    switch try await self.digest(arrived) {
                    case .sealed(let sealed, let fingerprint):
                        group.addTask {
                            defer { writer.budget.release(arrived.ticket) }
                            do throws(AccessError) {
                                let chunk = try await writer.store(
                                    sealed, fingerprint, in: slot, on: loop,
                                    deadline: writer.callDeadline)
                                return .success((current, chunk))
                            } catch { return .failure(error) }
                        }
                        inFlight += 1
                    case .known(let chunk):
                        self.writer.budget.release(arrived.ticket)
                        self.chunks.stored(chunk, at: current)
                    }
                    position += 1
                    if arrived.isLast { break }
                    let next = try await self.nextChunk(
                        from: source,
                        waitingUntil: self.loop.now + self.writer.settings.intakeTimeout)
                    // A body without a stated length may end with nothing.
                    if next.plainBytes > 0 { waiting = next }
                } catch { failure = failure ?? error }
            }
            if let waiting { self.writer.budget.release(waiting.ticket) }
            if failure != nil { group.cancelAll() }
            while let sent = await group.next() { self.take(sent, &failure) }
        }
        if let failure { throw failure }
        invariant(self.chunks.count == position, "every chunk was sent or the upload failed")
    }

    private mutating func take(_ sent: Sent, _ failure: inout AccessError?) {
        switch sent {
        case .success(let (position, chunk)): self.chunks.stored(chunk, at: position)
        case .failure(let error): failure = failure ?? error
        }
    }

    /// A chunk of the body, before any store has got it.
    private enum Digested {
        case sealed(SealedChunk, ChunkFingerprint?)
        case known(StoredChunk)
    }

    /// Updates the digests and seals the chunk, unless the bucket has it already. Releases the
    /// chunk's share of the budget if this fails.
    private mutating func digest(
        _ arrived: BodyIntake.Arrived
    ) async throws(AccessError) -> Digested {
        do throws(AccessError) {
            let stated = self.statedChunks?.arrived(arrived.plainBytes)
            if let known = stated?.known {
                try await self.feed(arrived, stated)
                self.writer.counters.chunksShared.add()
                return .known(
                    StoredChunk(
                        reference: known, origin: .shared, fingerprint: stated?.fingerprint,
                        since: self.loop.now))
            }
            return .sealed(try await self.seal(arrived, stated), stated?.fingerprint)
        } catch {
            self.writer.budget.release(arrived.ticket)
            throw error
        }
    }

    /// Checks bytes that need not be stored.
    private mutating func feed(
        _ arrived: BodyIntake.Arrived, _ stated: StatedChunks.Arrival?
    ) async throws(AccessError) {
        let (draft, before) = (arrived.draft, self.digests)
        let (digest, after) = await self.writer.environment.blocking(.compute) {
            () -> (SHA256Digest?, BodyDigests) in
            let bytes = draft.take().joined
            var digests = before
            digests.update(bytes)
            return (stated?.verify(bytes), digests)
        }
        try self.went(on: digest, after, isStated: stated != nil)
    }

    /// Seals away from the loop: a chunk takes milliseconds.
    private mutating func seal(
        _ arrived: BodyIntake.Arrived, _ stated: StatedChunks.Arrival?
    ) async throws(AccessError) -> SealedChunk {
        let name = try self.writer.makeChunkName()
        let (draft, key, before) = (arrived.draft, self.bucket.key, self.digests)
        let isCompressing = self.writer.settings.isCompressing
        let (sealed, digest, after) = await self.writer.environment.blocking(.compute) {
            () -> (SealedChunk, SHA256Digest?, BodyDigests) in
            var plain = draft.take()
            // A copy of the bytes, made only for clients that state hashes of chunks.
            let digest = stated.flatMap { $0.verify(plain.joined) }
            var digests = before
            let chunk = plain.seal(
                name, bucketKey: key, isCompressing: isCompressing, digests: &digests)
            return (chunk, digest, digests)
        }
        self.writer.counters.bytesSaved.add(UInt64(sealed.savedBytes))
        try self.went(on: digest, after, isStated: stated != nil)
        return sealed
    }

    private mutating func went(
        on chunk: SHA256Digest?, _ body: BodyDigests, isStated: Bool
    ) throws(AccessError) {
        self.digests = body
        guard isStated else { return }
        guard let chunk else { throw .bodyMismatch(.chunk) }
        self.statedChunks?.digest = chunk
    }

    // MARK: Rows

    /// Commits a row if it is full or has waited for long. More of the body follows it.
    private mutating func writeFullRow(
        before arrived: BodyIntake.Arrived
    ) async throws(AccessError) {
        let bound = self.loop.now - self.writer.settings.rowTimeout
        guard let row = self.chunks.takeRow(waitingSince: bound) else { return }
        do throws(AccessError) { try await self.write(row) } catch {
            self.writer.budget.release(arrived.ticket)
            throw error
        }
    }

    private mutating func write(_ row: [StoredChunk]) async throws(AccessError) {
        try self.expectInTime(row)
        var rows: ImplicitUpload
        if let opened = self.rows {
            rows = opened
        } else {
            rows = try await self.writer.openImplicitUpload(for: self.purpose)
            self.rows = rows
        }
        try await rows.write(row, of: self.bucket, through: self.writer, on: self.loop)
        self.rows = rows
    }

    /// Commits the rest of a long body. All chunks are stored.
    private mutating func content() async throws(AccessError) -> WrittenBody.Content {
        if self.rows == nil, self.chunks.fitsOneRow, let row = self.chunks.takeRow() {
            try self.expectInTime(row)
            return .row(.chunks(row))
        }
        while let row = self.chunks.takeRow() { try await self.write(row) }
        guard let rows = self.rows else { throw .broken("a body in chunks has no chunk") }
        return .upload(rows)
    }

    /// Stores delete chunks that no command has named for long. So a body that is this slow must
    /// fail.
    private func expectInTime(_ row: [StoredChunk]) throws(AccessError) {
        let bound = self.loop.now - self.writer.settings.uploadLifetime
        guard row.allSatisfy({ $0.since > bound }) else {
            self.writer.counters.uploadsOverdue.add()
            throw .unavailable("the body came too slowly")
        }
    }
}

extension ByteBudget {
    /// An empty chunk has no ticket.
    fileprivate func release(_ ticket: Ticket?) { if let ticket { self.release(ticket) } }
}
