import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Background work that frees disk space: it punches holes over dead records, compacts sparse
/// segments and recreates the spare file.
///
/// One task runs while there is work. It reads and punches holes itself, but writes through the
/// store's writer in batches of `SegmentCompaction.batchBytes`, which bounds the delay of a put.
///
/// The spare file is space that is allocated in advance for tombstones, so that chunks can be
/// deleted from a completely full disk. See `SegmentWriter.allocate`.
extension ChunkStore {
    struct Maintenance {
        var task: SpawnedTask?
        /// Whether new work may have arrived since the task last checked.
        var isWanted = false
        /// Segments that compaction cannot empty, because a corrupt header hides a record that must
        /// not vanish silently. They are retried after a restart.
        var stuck: Set<UInt64> = []
        /// Segments that compaction failed to read, and when it may try them again.
        var postponed: [UInt64: Instant] = [:]
        /// The candidates for compaction, so that a delete needn't read every segment's usage.
        var sparse: [UInt64: SegmentUsage]
        /// The callers of `maintenanceFinished`.
        var waiters: [UnsafeContinuation<Void, Never>] = []
    }

    /// The maximum number of holes per round. A round syncs each segment once.
    private static let holesPerRound = 256
    private static let roundPause = Duration.milliseconds(20)
    private static let readErrorPause = Duration.seconds(600)

    private var mayMaintain: Bool { !self.isClosing && !self.files.isReadOnly }

    func scheduleMaintenance() {
        self.maintenance.isWanted = true
        guard self.maintenance.task == nil, self.mayMaintain else { return }
        self.maintenance.task = self.loop.spawn { await self.runMaintenance() }
    }

    /// Waits until all possible reclamation and compaction is done.
    package func maintenanceFinished() async {
        await withUnsafeContinuation { waiter in
            guard self.maintenance.task != nil else { return waiter.resume() }
            self.maintenance.waiters.append(waiter)
        }
    }

    func stopMaintenance() async {
        guard let task = self.maintenance.task else { return }
        task.cancel()
        await task.finished()
    }

    private func runMaintenance() async {
        while self.maintenance.isWanted, self.mayMaintain {
            await self.pause(self.settings.maintenanceDelay)
            self.maintenance.isWanted = false
            while self.mayMaintain, await self.reclaimDeadRecords() {
                await self.pause(Self.roundPause)
            }
            while self.mayMaintain, await self.compactSparsest() {}
            if self.mayMaintain { await self.ensureSpare() }
        }
        self.maintenance.task = nil
        for waiter in self.maintenance.waiters { waiter.resume() }
        self.maintenance.waiters = []
    }

    /// Sleeps, but returns early if the store closes.
    private func pause(_ span: Duration) async {
        do { try await self.loop.sleep(for: span) } catch {}
    }

    // MARK: Holes

    /// Punches holes over dead records. Returns `false` if there are none or the disk refused.
    ///
    /// A dead record's row is written only after its tombstone or replacement is synced, and is
    /// removed only after the hole is durable. So a tombstone is never dropped while its record
    /// could reappear.
    private func reclaimDeadRecords() async -> Bool {
        let (files, index) = (self.files, self.index)
        let result = await self.lane.run { () -> HolePunching in
            HolePunching(atMost: Self.holesPerRound, files, index)
        }
        if let failure = result.failure { await self.diskFailed(failure) }
        guard !result.dead.isEmpty else { return false }
        guard await self.submit(.reclaimed(result.dead)) == .done else { return false }
        self.counters.bytesReclaimed.add(
            result.dead.reduce(0) { $0 + UInt64($1.recordBytes) })
        return true
    }

    // MARK: Sparse segments

    /// Compacts and removes the sparsest segment. Returns `false` if there is none, or if
    /// compaction cannot continue now.
    private func compactSparsest() async -> Bool {
        let index = self.index
        let (current, now) = (self.writer.current?.number, self.loop.now)
        self.maintenance.postponed = self.maintenance.postponed.filter { $0.value > now }
        let stuck = self.maintenance.stuck.union(self.maintenance.postponed.keys)
        let hasHoles = self.files.hasHoles
        let candidates = self.maintenance.sparse.values.lazy.filter {
            $0.segment != current && !stuck.contains($0.segment) && $0.isSparse(hasHoles: hasHoles)
        }
        guard let victim = candidates.min(by: { $0.isSparser($1) })?.segment else { return false }
        guard let seen = await self.copyLive(outOf: victim) else { return false }
        switch await self.submit(.beginRemoval(victim)) {
        case .done: break
        case .refused:
            self.maintenance.stuck.insert(victim)
            return true
        case .full, .device, .checksumMismatch: return false
        }
        // Flush the index before removing the file, or a crash could leave rows that point into it.
        let files = self.files
        do {
            let isRemoved = try await self.lane.run {
                guard try index.flush() else { return false }
                try files.remove(victim)
                return true
            }
            guard isRemoved else { return false }
        } catch {
            await self.diskFailed(error)
            return false
        }
        guard await self.submit(.finishRemoval(victim, seen)) == .done else { return false }
        self.maintenance.sparse[victim] = nil
        self.counters.segmentsCompacted.add()
        return true
    }

    /// Rewrites a segment's live records and needed tombstones. Returns all records that the
    /// segment held, or `nil` if it did not finish.
    private func copyLive(outOf segment: UInt64) async -> [ChunkIndex.DeadRecord]? {
        let (files, index) = (self.files, self.index)
        do {
            var compaction = try await self.lane.run {
                try SegmentCompaction(segment, files: files, index: index)
            }
            while self.mayMaintain {
                let (batch, advanced) = try await self.lane.run { [compaction] in
                    var compaction = compaction
                    let batch = try compaction.next()
                    return (batch, compaction)
                }
                compaction = advanced
                if batch.sizeBytes > 0 {
                    guard await self.submit(.move(batch)) == .done else { return nil }
                    self.counters.bytesCompacted.add(UInt64(batch.sizeBytes))
                    let rate = max(self.settings.compactionBytesPerSecond, 1)
                    await self.pause(.seconds(1) * batch.sizeBytes / rate)
                }
                if batch.isLast { return compaction.seen }
            }
        } catch {
            // Every later attempt would meet the same block. Reopening rebuilds the index.
            if case StoreError.corrupt = error { await self.diskFailed(error) }
            self.maintenance.postponed[segment] = self.loop.now + Self.readErrorPause
        }
        return nil
    }

    // MARK: The spare

    /// Creates the spare file if it is missing and fits outside the reserve.
    private func ensureSpare() async {
        let (files, settings) = (self.files, self.settings)
        let needed = settings.reserveBytes + UInt64(settings.spareBytes)
        do {
            try await self.lane.run {
                guard try files.freeBytes() >= needed else { return }
                try files.createSpare(bytes: settings.spareBytes)
            }
        } catch FileError.full {
            // The next round tries again.
        } catch { await self.diskFailed(error) }
    }
}

/// One round of punching holes. Blocking.
private struct HolePunching: Sendable {
    /// The records whose holes are durable.
    private(set) var dead: [ChunkIndex.DeadRecord] = []
    /// An error that leaves the disk's contents uncertain.
    private(set) var failure: (any Error)?

    init(atMost limit: Int, _ files: SegmentFiles, _ index: ChunkIndex) {
        do throws(StoreError) {
            let found = try index.dead(limit: limit)
            // These may lack tombstones, and the disk may be writable again by now.
            guard !files.isReadOnly else { return }
            for segment in Set(found.map(\.position.segment)).sorted() {
                self.punch(found.filter { $0.position.segment == segment }, segment, files)
            }
        } catch { self.failure = error }
    }

    private mutating func punch(
        _ all: [ChunkIndex.DeadRecord], _ segment: UInt64, _ files: SegmentFiles
    ) {
        let file: any File
        do throws(FileError) {
            file = try files.file(segment)
            for one in all { try files.erase(one, in: file) }
        } catch {
            // A missing segment has no records left. After other errors, retry later.
            if case .notFound = error { self.dead += all }
            return
        }
        do throws(FileError) { try files.sync(file) } catch {
            self.failure = error
            return
        }
        self.dead += all
    }
}
