import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Applies entries to the groups' states, and flushes the states so that logs can be truncated.
extension MetaNode {
    // MARK: Applying

    func applyIfIdle(_ group: GroupID) {
        guard let driver = self.groups[group], !driver.isApplying else { return }
        self.snapshotSender.copyIfWanted(driver, on: self)
        guard !driver.copying.isBlockingApply, !driver.toApply.isEmpty,
            driver.evaluator.allowsApplying(before: driver.replica.nextPosition)
        else { return }
        let entries = driver.toApply
        driver.toApply = []
        driver.applyingSince = self.environment.now
        let state = driver.state
        let applied = driver.applied
        self.startStoreWork(onStateOf: group) { () throws(StoreError) in
            let run = state.apply(entries, after: applied)
            if let error = run.error { throw error }
            return .applied(group, run)
        }
    }

    /// Runs work on a group's state in the blocking pool. The pool's thread posts the result, so
    /// that no task has to wait for it on Raft's loop. An error ends the process.
    nonisolated func startStoreWork(
        onStateOf group: GroupID, _ work: @escaping @Sendable () throws(StoreError) -> Work
    ) {
        self.environment.startBlocking(.metadata, orOn: self.loop) {
            Result(catching: work)
        } then: { result in
            switch result {
            case .success(let done): self.post(done)
            case .failure(let error):
                self.loop.spawn {
                    await self.end(.writeFailed("the state of group \(group)", error))
                }
            }
        }
    }

    func finishApplying(_ run: AppliedRun, in group: GroupID) {
        guard let driver = self.groups[group] else { return }
        driver.applyingSince = nil
        driver.applied = run.through
        if let time = run.time { driver.logClock.observe(time, at: self.environment.now) }
        driver.flushing.unflushedBytes += run.batchBytes
        self.disk.wrote(run.batchBytes)
        driver.flushing.lastApplied = self.environment.now
        self.counters.batches.applied.add()
        self.counters.entriesApplied.add(UInt64(run.outcomes.count))
        for pin in run.pins {
            driver.rows.pins.add(pin.view, at: pin.index, now: self.environment.now)
        }
        for outcome in run.outcomes {
            driver.waiters.decide(outcome, leader: driver.replica.leader)
            self.comparison.applied(outcome, driver, on: self)
            self.logQueue.boundaries += driver.boundaries(at: outcome.index)
        }
        driver.waiters.answerReads(applied: driver.applied)
        self.step(group, .applied(through: run.through))
    }

    /// Flushes every state after `stop`, so that the next start, perhaps of another release, has
    /// nothing to replay. If a flush fails, the entries are still in the log.
    package func flushStates() async {
        for group in self.groupOrder {
            guard let driver = self.groups[group], !driver.isHalted,
                !driver.metadata.isStateRejected
            else { continue }
            let state = driver.state
            do throws(StoreError) {
                try await self.environment.blocking(
                    .metadata, throwing: { () throws(StoreError) in try state.store.flush() })
            } catch {
                self.logger.warning(
                    "cannot flush the state", ["group": "\(group)", "reason": "\(error)"])
            }
        }
    }

    // MARK: Keeping the log short

    func flushIfDue(_ group: GroupID, at now: Instant) {
        // Unflushed entries can be replayed from the log, so a flush can wait for disk space.
        guard self.disk.space != .exhausted, let driver = self.groups[group],
            // A halted group's state may be about to be removed.
            !driver.isHalted, !driver.metadata.isStateRejected,
            driver.flushing.isDue(by: self.settings.log, self.disk.space, at: now)
        else { return }
        let flushedBytes = driver.flushing.begin()
        self.logQueue.reclaimableBytes += flushedBytes
        let applied = driver.applied
        let bounds = self.truncationBounds(of: driver)
        let state = driver.state
        let tables = self.tables
        self.loop.spawn {
            do throws(RaftLogTables.Failure) {
                let anchor = try await self.environment.blocking(.metadata) {
                    () throws(RaftLogTables.Failure) in
                    try state.makeDurable(applied: applied, bounds, tables)
                }
                self.post(.flushed(group, truncate: anchor))
            } catch {
                switch error {
                case .store(.full): await self.postponeFlush(of: group, flushedBytes)
                case .store(let error):
                    await self.end(.writeFailed("the state of group \(group)", error))
                case .damaged: await self.end(.damaged("\(error)"))
                }
            }
        }
    }

    /// A log may drop all but a few of the entries that every voter holds. Once it is too long, it
    /// also drops entries that a slow voter lacks, which then needs a snapshot. Entries after a
    /// held snapshot are always kept.
    private func truncationBounds(of driver: GroupDriver) -> TruncationBounds {
        let log = self.settings.log
        return TruncationBounds(
            heldByAll: driver.heldByAll, entriesKept: log.entriesKept,
            entriesKeptForSlow: log.entriesKeptForSlow,
            sizeBound: driver.logSizes.index(keeping: log.bytesKeptForSlow),
            pin: driver.copying.pin)
    }

    private static let flushPause = Duration.seconds(1)

    /// Retries a flush later after a full disk. Nothing is lost, since the log is intact.
    private func postponeFlush(of group: GroupID, _ bytes: Int) {
        guard let driver = self.groups[group] else { return }
        self.logger.warning("disk full; postponing the state flush", ["group": "\(group)"])
        driver.flushing.postpone(bytes, until: self.environment.now + Self.flushPause)
    }

    /// Reclaims the disk space of truncated entries, when all groups are idle or space is low.
    func reclaimIfDue(at now: Instant) {
        guard !self.logQueue.isReclaiming, self.disk.space != .exhausted,
            self.logQueue.reclaimableBytes >= self.settings.log.reclaimBytes,
            self.disk.space != .ample
                || self.groups.values.allSatisfy({
                    !$0.flushing.isInProgress && $0.flushing.isIdle(by: self.settings.log, at: now)
                })
        else { return }
        self.logQueue.isReclaiming = true
        self.logQueue.reclaimableBytes = 0
        let store = self.tables.store
        self.loop.spawn {
            do throws(StoreError) {
                try await self.environment.blocking(.metadata) { () throws(StoreError) in
                    try store.reclaim()
                }
            } catch { await self.end(.writeFailed("the Raft log", error)) }
            await self.reclaimed()
        }
    }

    private func reclaimed() { self.logQueue.isReclaiming = false }

    func finishFlush(_ group: GroupID, truncate anchor: LogAnchor?) {
        guard let driver = self.groups[group] else { return }
        driver.flushing.isInProgress = false
        guard let anchor, anchor.index > driver.metadata.truncated.index else { return }
        self.logQueue.truncations.append((group, anchor))
        self.counters.truncations.add()
        self.step(group, .truncated(through: anchor))
    }
}
