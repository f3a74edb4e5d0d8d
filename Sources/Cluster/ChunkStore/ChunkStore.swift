// ChunkStore keeps a node's encrypted chunks in append-only segment files, with an index that can
// be rebuilt from them. It knows nothing of the cluster; `StoreNode` connects it.
//
// Start with `DiskSet`, the interface, which has a `ChunkStore` for each disk. `SegmentWriter`
// commits changes, `ChunkIndex` locates records, `SegmentScan` recovers after a crash, and
// `StoreVerification` checks a store offline.

import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Stores one disk's encrypted chunks in append-only segment files.
///
/// A single writer orders records. Chunks that arrive during a sync share the next one (group
/// commit), and a put is acknowledged only after its sync. A failed sync stops all writes, because
/// the disk's contents are then unknown.
package actor ChunkStore {
    nonisolated let loop: any EventLoop
    package nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }

    /// A job for the writer and its waiting caller.
    private struct QueuedJob {
        let job: SegmentWriter.Job
        let answer: UnsafeContinuation<SegmentWriter.Answer, Never>
    }

    let environment: any Environment
    let settings: ChunkStoreSettings
    let files: SegmentFiles
    let index: ChunkIndex
    let openRecords = OpenRecords()
    let unread = UnreadRecords()
    /// `nil` once the store is closed.
    private var lock: (any File)?
    let lane: DiskLane
    let findings: SegmentScan.Findings
    private let failed: @Sendable (String?) async -> Void
    /// The error after which the store must be closed, and opened with `bypassesPageCache`.
    package private(set) var failure: String?
    private let clock: @Sendable () -> Timestamp

    private var waiting: [QueuedJob] = []
    /// The total size of the chunks that are queued or being committed.
    private var waitingBytes = 0
    private let intake: IntakeBudget
    private var isCommitting = false
    private(set) var isClosing = false
    /// The callers of `close` that wait for the last commit.
    private var closers: [UnsafeContinuation<Void, Never>] = []
    private(set) var writer: SegmentWriter
    var maintenance: Maintenance

    package nonisolated let counters: Counters

    var totals: ChunkIndex.Totals { self.writer.totals }

    /// Opens or creates a store, and indexes any records that the index lacks.
    ///
    /// - Parameters:
    ///   - intake: The budget that it shares with other disks. By default, it has its own.
    ///   - clock: The source of chunk timestamps. Defaults to the wall clock.
    ///   - failed: Called with the `failure`, or with `nil` if the disk has turned read-only.
    ///   - progress: See `SegmentScan.progress`.
    /// - Throws: `ChunkStoreError.inUse` if another process holds the lock; `.file` or `.index`
    ///   after an I/O error.
    package static func open(
        _ settings: ChunkStoreSettings, in environment: any Environment, loop: any EventLoop,
        stores: any StoreFactory, lane: DiskLane? = nil, intake: IntakeBudget? = nil,
        registry: MetricsRegistry = MetricsRegistry(), clock: (@Sendable () -> Timestamp)? = nil,
        failed: @escaping @Sendable (String?) async -> Void = { _ in },
        progress: @escaping @Sendable (Int?) -> Void = { _ in }
    ) async throws(ChunkStoreError) -> ChunkStore {
        let lane = lane ?? DiskLane(0, in: environment)
        let opened = try await environment.blocking(lane.lane) {
            () throws(ChunkStoreError) -> OpenedStore in
            do {
                return try OpenedStore(settings, environment.files, stores, progress: progress)
            } catch {
                throw ChunkStoreError(error)
            }
        }
        let store = ChunkStore(
            opened, settings, environment, loop, lane,
            intake ?? IntakeBudget(capacityBytes: settings.intakeBudgetBytes), failed, registry,
            clock ?? { environment.wallClock })
        // Finish work that a crash or a full disk interrupted.
        await store.scheduleMaintenance()
        return store
    }

    private init(
        _ opened: OpenedStore, _ settings: ChunkStoreSettings, _ environment: any Environment,
        _ loop: any EventLoop, _ lane: DiskLane, _ intake: IntakeBudget,
        _ failed: @escaping @Sendable (String?) async -> Void,
        _ registry: MetricsRegistry,
        _ clock: @escaping @Sendable () -> Timestamp
    ) {
        self.clock = clock
        let counters = Counters(registry)
        self.counters = counters
        self.lane = lane
        self.intake = intake
        self.failed = failed
        self.findings = opened.findings
        self.environment = environment
        self.loop = loop
        self.settings = settings
        self.files = opened.files
        self.index = opened.index
        self.lock = opened.lock
        self.writer = SegmentWriter(
            files: opened.files, index: opened.index, settings: settings, findings: opened.findings,
            counters: counters)
        self.maintenance = Maintenance(
            sparse: opened.findings.sparse.reduce(into: [:]) { $0[$1.segment] = $1 })
        self.counters.recordsRecovered.add(UInt64(opened.findings.records))
        self.counters.recordsTorn.add(UInt64(opened.findings.torn))
        if opened.findings.isRebuild { self.counters.indexRebuilds.add() }
    }

    /// Stores an encrypted chunk, and returns `.stored` once it is durable. Idempotent, since chunk
    /// names are never reused.
    package func put(_ request: PutChunkRequest, _ body: [[UInt8]]) async -> PutChunkResponse {
        await self.put(request, body: .pieces(body))
    }

    /// Like `put(_:_:)`, for a body in either form.
    ///
    /// - Parameter isSealedHere: Whether this process has just computed the checksums from `body`.
    package func put(_ request: PutChunkRequest, body: ChunkBody, isSealedHere: Bool = false) async
        -> PutChunkResponse
    {
        if let failure = self.failure { return .device(failure) }
        let bytes = request.sealedBytes
        guard !self.isClosing, !RarePath.storeOverloaded.isForced,
            self.intake.take(bytes, isQueueEmpty: self.waitingBytes == 0)
        else {
            self.counters.refusedOverloaded.add()
            return .overloaded
        }
        let record = SegmentFormat.Record(
            chunk: request.name, slot: request.slot, storedAt: self.clock(),
            frames: request.frames)
        self.waitingBytes += bytes
        let piece = SegmentWriter.NewRecord(record: record, body: body, isSealedHere: isSealedHere)
        let answer = await self.submit(.put(piece))
        self.waitingBytes -= bytes
        self.intake.release(bytes)
        switch answer {
        case .done:
            self.counters.chunksStored.add()
            self.counters.bytesStored.add(UInt64(bytes))
            self.unread.note(record)
            return .stored
        case .full:
            self.counters.refusedFull.add()
            return .full
        case .checksumMismatch(let frame): return .checksumMismatch(frame: frame)
        case .device(let reason): return .device(reason)
        case .refused: brokenInvariant("the writer never refuses a put")
        }
    }

    /// The maximum number of names in one delete job.
    private static let namesPerJob = 1000

    /// Deletes chunks durably, ignoring unknown names. Disk space is reclaimed in the background.
    ///
    /// - Throws: `ChunkStoreError.full` if no tombstone fits, `.closing` during shutdown, or
    ///   `.file` after an I/O error. Some chunks may have been deleted by then.
    package func delete(_ names: [ChunkName]) async throws(ChunkStoreError) {
        var rest = names[...]
        while !rest.isEmpty {
            guard !self.isClosing else { throw .closing }
            let part = Array(rest.prefix(Self.namesPerJob))
            rest = rest.dropFirst(part.count)
            switch await self.submit(.delete(part, at: self.clock())) {
            case .done: for name in part { self.openRecords.forget(name) }
            case .full: throw .full
            case .device(let reason): throw .file(reason)
            case .checksumMismatch, .refused:
                brokenInvariant("a delete is never refused or checksummed")
            }
            self.scheduleMaintenance()
        }
    }

    /// Queues a job for the writer and waits for its result.
    func submit(_ job: SegmentWriter.Job) async -> SegmentWriter.Answer {
        await withUnsafeContinuation { answer in
            self.waiting.append(QueuedJob(job: job, answer: answer))
            guard !self.isCommitting else { return }
            self.isCommitting = true
            self.loop.spawn { await self.commitWaiting() }
        }
    }

    /// Commits queued jobs in groups until the queue is empty.
    private func commitWaiting() async {
        while !self.waiting.isEmpty {
            let group = self.waiting
            self.waiting = []
            let jobs = group.map(\.job)
            do {
                let (writer, written) = try await self.writeConcurrently(jobs)
                let failure = self.failure
                let result = try await self.lane.run {
                    if let failure { throw ChunkStoreError.file(failure) }
                    return try writer.commit(jobs, written: written)
                }
                let hasEnded = self.writer.current?.number != result.writer.current?.number
                self.writer = result.writer
                for (segment, usage) in result.usages {
                    self.maintenance.sparse[segment] = usage.mayBeSparse ? usage : nil
                }
                self.counters.syncs.add(result.syncs)
                self.counters.chunksDeleted.add(result.tombstones)
                for (intake, answer) in zip(group, result.answers) {
                    intake.answer.resume(returning: answer)
                }
                let hasFailedWrite = written.contains { $0.answer != .done }
                if hasEnded || hasFailedWrite { self.scheduleMaintenance() }
            } catch {
                let reason = ChunkStoreError(error).description
                await self.diskFailed(error)
                for intake in group { intake.answer.resume(returning: .device(reason)) }
            }
        }
        self.isCommitting = false
        for closer in self.closers { closer.resume() }
        self.closers = []
    }

    /// Writes a group's large records on several threads, and waits for all of them. Returns the
    /// writer that must commit the group.
    private func writeConcurrently(
        _ jobs: [SegmentWriter.Job]
    ) async throws -> (SegmentWriter, [SegmentWriter.Written]) {
        let (before, lane, counters) = (self.writer, self.lane, self.counters)
        let puts = before.concurrentPuts(in: jobs)
        guard !puts.isEmpty, self.failure == nil else { return (before, []) }
        let (after, reservations) = try await lane.run {
            () throws -> (SegmentWriter, [SegmentWriter.Reservation]) in
            var writer = before
            let reserved = try writer.reserve(puts)
            return (writer, reserved)
        }
        self.counters.concurrentWrites.add(UInt64(reservations.count))
        let written = await reservations.concurrentMap(limit: SegmentWriter.concurrentWrites) {
            reservation -> SegmentWriter.Written in
            await lane.run { () -> SegmentWriter.Written in reservation.write(counters) }
        }
        return (after, written)
    }

    func diskFailed(_ error: any Error) async {
        guard self.failure == nil else { return }
        // The index has only records that were synced before, so reads can continue.
        if (error as? FileError)?.isReadOnly == true {
            self.files.turnReadOnly()
            return await self.failed(nil)
        }
        let reason = ChunkStoreError(error).description
        (self.failure, self.isClosing) = (reason, true)
        await self.failed(reason)
    }

    /// The space that the current segment has taken from the disk, but not yet filled.
    private var preallocatedBytes: UInt64 {
        guard let current = self.writer.current else { return 0 }
        return current.allocatedBytes - min(current.allocatedBytes, current.offset)
    }

    /// Returns the store's totals and disk space. The disk figures are 0 if they cannot be read.
    package func status() async -> StoreStatus {
        let fileSystem = self.environment.files
        let directory = self.settings.directory
        let files = self.files
        let before = self.preallocatedBytes
        let (disk, segments) = await self.lane.run {
            () -> ((totalBytes: UInt64, freeBytes: UInt64), Int) in
            do throws(FileError) {
                return (try fileSystem.space(directory), files.count)
            } catch { return ((0, 0), 0) }
        }
        // Preallocated space takes chunks while the reserve is intact. A step that was taken during
        // the measurement must not count twice.
        let isUsable = disk.totalBytes > 0 && disk.freeBytes >= self.settings.reserveBytes
        let ahead: UInt64 = isUsable ? min(before, self.preallocatedBytes) : 0
        let totals = self.writer.totals
        return StoreStatus(
            chunks: totals.chunks, sealedBytes: totals.sealedBytes, segments: UInt32(segments),
            freeBytes: disk.freeBytes + ahead, diskBytes: disk.totalBytes)
    }

    /// Refuses new chunks, commits the queued ones, truncates the current segment to its content
    /// and releases the lock.
    package func close() async {
        self.isClosing = true
        await self.stopMaintenance()
        await withUnsafeContinuation { closer in
            if self.isCommitting { self.closers.append(closer) } else { closer.resume() }
        }
        guard let lock = self.lock.take() else { return }
        let (writer, index) = (self.writer, self.index)
        let hasFailed = self.failure != nil
        do {
            try await self.lane.run {
                var writer = writer
                let current = writer.current?.file
                defer {
                    current?.close()
                    writer.files.closeAll()
                    index.store.close()
                    lock.close()
                }
                if !hasFailed { try writer.close() }
            }
        } catch { await self.diskFailed(error) }
    }
}
