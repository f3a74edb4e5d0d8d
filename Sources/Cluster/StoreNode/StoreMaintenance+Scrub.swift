import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// The scrub, which finds corrupt chunks before a reader does, and reports them for repair.
/// It reads all disks at once, each from its first segment to its last.
extension StoreMaintenance {
    /// The longest that the scrub sleeps, and so the delay of an operator's request.
    private static let scrubPollInterval: Duration = .seconds(1)
    private static let chunksPerScrubPage = 32

    package var scrubStatus: ScrubStatus { self.scrubs.withLock { $0 } }

    /// Returns the status, after starting a scrub for an operator if `starting` is set.
    func scrubStatus(starting: Bool) async -> ScrubStatus {
        if starting {
            let chunks = await self.store.status().chunks
            self.scrubs.withLock { $0.request(totalChunks: chunks, at: self.cluster.clock.time) }
        }
        return self.scrubStatus
    }

    /// Runs scrubs until it is cancelled.
    func scrub() async {
        let loaded: ScrubStatus? = await self.progress(of: "scrub")
        self.scrubs.withLock {
            ($0.current, $0.last) = ($0.current ?? loaded?.current, loaded?.last)
        }
        var (saved, savedAt) = (self.scrubStatus, self.environment.now)
        var notBefore: [String: Instant] = [:]
        while !Task.isCancelled {
            let next = self.environment.now + Self.scrubPollInterval
            if !self.cluster.isWaitingForUpgrade, let pass = await self.currentScrub() {
                notBefore = await withTaskGroup(of: (String, Instant).self) { group in
                    for disk in self.store.onlineDisks where !pass[disk.id].isFinished {
                        let start = max(
                            self.environment.now, notBefore[disk.id] ?? self.environment.now)
                        group.addTask {
                            let time = await self.scrub(disk, pass, from: start, until: next)
                            return (disk.id, time)
                        }
                    }
                    return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
                }
                let resumes = notBefore.values.max()
                self.activity.withLock { $0.scrubResumes = resumes }
                self.finishScrubIfComplete()
            }
            let status = self.scrubStatus
            if status.current?.started != saved.current?.started || status.last != saved.last
                || status != saved && self.environment.now - savedAt >= Self.saveInterval
            {
                await self.save(status, of: "scrub")
                (saved, savedAt) = (status, self.environment.now)
            }
            guard await self.wait(until: next) else { break }
        }
        if self.scrubStatus != saved { await self.save(self.scrubStatus, of: "scrub") }
    }

    /// Returns the scrub in progress, after starting one if it is due.
    private func currentScrub() async -> ScrubStatus.Pass? {
        let now = self.cluster.clock.time
        if self.scrubStatus.isDue(every: self.settings.scrubPeriod, at: now),
            self.store.awaitedDisk == nil
        {
            let chunks = await self.store.status().chunks
            let pass = ScrubStatus.Pass(started: now, isRequested: false, totalChunks: chunks)
            self.scrubs.withLock { $0.current = $0.current ?? pass }
        }
        return self.scrubStatus.current
    }

    /// Verifies a disk's next chunks until `end`. After an error, the same chunk is next.
    ///
    /// - Returns: The time until which they have used up the rate.
    private func scrub(
        _ disk: ChunkDisk, _ pass: ScrubStatus.Pass, from start: Instant, until end: Instant
    ) async -> Instant {
        var (cursor, next) = (pass[disk.id], start)
        guard let chunks = await disk.run({ await $0.status().chunks }) else { return next }
        // A scheduled scrub may take half its period, which leaves a busy disk to its clients.
        let spread = self.settings.scrubPeriod / 2 / max(1, Int(clamping: chunks))
        let interval = pass.isRequested ? .zero : min(spread, Self.scrubPollInterval)
        let rate = Int(self.rates.withLock { $0.scrub })
        var page: ArraySlice<InventoryRow> = []
        do {
            while !cursor.isFinished, max(next, self.environment.now) < end,
                await self.wait(until: next)
            {
                if page.isEmpty {
                    let last = ChunkIndex.Position(segment: cursor.segment, offset: cursor.offset)
                    page = try await disk.attempt { store throws(ChunkStoreError) in
                        try await store.inventory(following: last, limit: Self.chunksPerScrubPage)
                    }[...]
                }
                var isBad: Bool?
                cursor.isFinished = page.isEmpty
                if let row = page.popFirst() {
                    if !pass.skips(storedAt: row.storedAt, now: self.cluster.clock.time) {
                        isBad = try await self.isBad(row, on: disk)
                        next =
                            next + max(interval, Duration.seconds(1) * Int(row.sealedBytes) / rate)
                    }
                    (cursor.segment, cursor.offset) = (row.position.segment, row.position.offset)
                }
                self.scrubs.withLock { $0.advance(pass, to: cursor, isBad: isBad) }
            }
        } catch { self.failed("scrub postponed", "\(error)") }
        return next
    }

    /// Verifies a chunk, and returns whether it was reported for repair.
    private func isBad(_ row: InventoryRow, on disk: ChunkDisk) async throws -> Bool {
        let check = try await disk.attempt { await $0.check(row.name) }
        self.counters.scrubbed.add()
        let problem: String? =
            switch check {
            case .intact, .missing: nil
            case .bad(let frames): "\(frames.count) corrupt frames"
            case .device(let reason): reason
            }
        guard let problem else { return false }
        // Repair does nothing if another disk has the chunk intact.
        disk.deleteIfDuplicate(row)
        let key = ChunkKey(slot: row.slot, name: row.name)
        let isInUse = try await self.isInUse(key)
        if isInUse { try await self.reportBadCopy(key) }
        self.counters.corrupt.add()
        self.logger.warning(
            "the scrub found a bad chunk",
            ["chunk": "\(row.name)", "reason": problem, "in_use": "\(isInUse)", "disk": disk.path])
        return isInUse
    }

    /// Returns whether the catalog relies on this store's copy. Any other copy is not repaired but
    /// deleted, hours later, and would fail every scrub until then.
    private func isInUse(_ chunk: ChunkKey) async throws -> Bool {
        guard let group = self.cluster.group(owning: chunk.slot) else { return true }
        return switch try await self.query(ChunkStatesQuery([chunk]), in: group).first {
        case .present(let row):
            row.isLive
                && row.locations.contains(
                    RecordLocation(node: self.node, fragment: chunk.name.fragment))
        case .absent: false
        case .slotNotOwned, nil: true
        }
    }

    /// Ends the scrub once only lost disks are left.
    private func finishScrubIfComplete() {
        let finished = self.scrubs.withLock { status -> ScrubStatus.Pass? in
            guard var pass = status.current else { return nil }
            let left = self.store.disks.filter { !pass[$0.id].isFinished }
            guard left.isEmpty || self.store.awaitedDisk == nil && !left.contains(where: \.isOnline)
            else { return nil }
            (pass.finished, pass.skippedDisks) = (self.cluster.clock.time, UInt32(left.count))
            (status.current, status.last) = (nil, pass)
            return pass
        }
        guard let pass = finished, pass.checkedChunks > 0 else { return }
        self.logger.info("scrub finished", ["chunks": pass.checkedChunks, "bad": pass.badChunks])
    }
}
