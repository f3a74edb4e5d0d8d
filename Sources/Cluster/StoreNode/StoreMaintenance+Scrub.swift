import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Wire

/// The scrub, which finds corrupt chunks before a reader does, and reports them for repair.
extension StoreMaintenance {
    /// The longest that the scrub sleeps, and so the delay of an operator's request.
    private static let scrubPollInterval: Duration = .seconds(1)
    /// The most progress that a crash loses.
    private static let scrubSaveInterval: Duration = .seconds(60)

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
        await self.loadScrubStatus()
        var (saved, savedAt) = (self.scrubStatus, self.environment.now)
        var page: ArraySlice<InventoryRow> = []
        var expected: ScrubStatus.Pass?
        while !Task.isCancelled {
            var next = self.environment.now + Self.scrubPollInterval
            if let before = await self.currentScrub() {
                // An operator has started another scrub.
                if before != expected { page = [] }
                var pass = before
                do throws(MaintenanceError) {
                    next = try await self.advance(&pass, through: &page)
                    self.record(pass, after: before)
                } catch { self.failed("scrub postponed", "\(error)") }
                expected = pass
            }
            let status = self.scrubStatus
            if status.current?.started != saved.current?.started || status.last != saved.last
                || status != saved && self.environment.now - savedAt >= Self.scrubSaveInterval
            {
                await self.save(status)
                (saved, savedAt) = (status, self.environment.now)
            }
            do { try await self.loop.sleep(for: max(.zero, next - self.environment.now)) } catch {
                break
            }
        }
        if self.scrubStatus != saved { await self.save(self.scrubStatus) }
    }

    /// Returns the scrub in progress, after starting one if it is due.
    private func currentScrub() async -> ScrubStatus.Pass? {
        let now = self.cluster.clock.time
        if self.scrubStatus.isDue(every: self.settings.scrubPeriod, at: now) {
            let chunks = await self.store.status().chunks
            let pass = ScrubStatus.Pass(started: now, isRequested: false, totalChunks: chunks)
            self.scrubs.withLock { $0.current = $0.current ?? pass }
        }
        return self.scrubStatus.current
    }

    /// Verifies the next chunk, or finishes the pass. After an error, the same chunk is next.
    ///
    /// - Returns: When to continue.
    private func advance(
        _ pass: inout ScrubStatus.Pass, through page: inout ArraySlice<InventoryRow>
    ) async throws(MaintenanceError) -> Instant {
        let began = self.environment.now
        if page.isEmpty { page = try await self.inventory(after: pass.position)[...] }
        let now = self.cluster.clock.time
        if page.isEmpty { pass.finished = now }
        while let row = page.first, pass.skips(storedAt: row.storedAt, now: now) {
            pass.position = page.removeFirst().name
        }
        guard let row = page.first else { return began }
        let problem: String? =
            switch await self.store.check(row.name) {
            case .intact, .missing: nil
            case .bad(let frames): "\(frames.count) corrupt frames"
            case .device(let reason): reason
            }
        if let problem {
            let key = ChunkKey(slot: row.slot, name: row.name)
            let isInUse = try await self.isInUse(key)
            if isInUse {
                try await self.reportBadCopy(key)
                pass.badChunks &+= 1
            }
            self.counters.corrupt.add()
            self.logger.warning(
                "the scrub found a bad chunk",
                ["chunk": "\(row.name)", "reason": problem, "in_use": "\(isInUse)"])
        }
        self.counters.scrubbed.add()
        pass.checkedChunks &+= 1
        pass.position = page.removeFirst().name
        let share = Duration.seconds(1) * Int(row.sealedBytes) / self.settings.copyBytesPerSecond
        guard !pass.isRequested else { return began + share }
        // A scheduled scrub may take half its period, which leaves a busy disk to its clients.
        let spread = self.settings.scrubPeriod / 2 / max(1, Int(clamping: pass.totalChunks))
        return began + max(share, min(spread, Self.scrubPollInterval))
    }

    /// Returns whether the catalog relies on this store's copy. Any other copy is not repaired but
    /// deleted, hours later, and would fail every scrub until then.
    private func isInUse(_ chunk: ChunkKey) async throws(MaintenanceError) -> Bool {
        guard let group = self.cluster.group(owning: chunk.slot) else { return true }
        return switch try await self.query(ChunkStatesQuery([chunk]), in: group).first {
        case .present(let row): row.isLive && row.nodes.contains(self.node)
        case .absent: false
        case .slotNotOwned, nil: true
        }
    }

    /// Publishes a step's progress, unless an operator has replaced its scrub meanwhile.
    private func record(_ pass: ScrubStatus.Pass, after before: ScrubStatus.Pass) {
        let isFinished = self.scrubs.withLock { status in
            guard status.current == before else { return false }
            status.current = pass.finished == nil ? pass : nil
            if pass.finished != nil { status.last = pass }
            return pass.finished != nil
        }
        guard isFinished, pass.checkedChunks > 0 else { return }
        self.logger.info("scrub finished", ["chunks": pass.checkedChunks, "bad": pass.badChunks])
    }

    // MARK: The file, which is the encoded status and its CRC-32C

    private var scrubPath: String { self.store.directory + "/scrub" }

    private static func contents(for encoded: [UInt8]) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeRaw(encoded)
        writer.write(CRC32C.of(encoded))
        return writer.bytes
    }

    /// A missing or damaged file only makes a scrub due.
    private func loadScrubStatus() async {
        let (files, path) = (self.environment.files, self.scrubPath)
        let loaded = await self.environment.blocking(.disk) { () -> ScrubStatus? in
            do {
                let bytes = try files.contents(of: path, limit: 4_096)
                let encoded = Array(bytes.dropLast(4))
                return bytes == Self.contents(for: encoded) ? try .init(decoding: encoded) : nil
            } catch { return nil }
        }
        self.scrubs.withLock {
            ($0.current, $0.last) = ($0.current ?? loaded?.current, loaded?.last)
        }
    }

    private func save(_ status: ScrubStatus) async {
        let (files, path) = (self.environment.files, self.scrubPath)
        do throws(FileError) {
            try await self.environment.blocking(.disk) { () throws(FileError) in
                try files.replace(path, with: Self.contents(for: status.encoded))
            }
        } catch {
            self.logger.warning("cannot save the scrub's progress", ["reason": "\(error)"])
        }
    }
}
