import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// The groups' states: how entries are applied to them, and when they are made durable so that the
/// logs stay short.
extension MetaNode {
    // MARK: Applying

    func applyIfIdle(_ group: GroupID) {
        guard let driver = self.groups[group], !driver.isApplying else { return }
        self.snapshotSender.copyIfWanted(driver, on: self)
        guard !driver.copying.isHoldingUp, !driver.toApply.isEmpty else { return }
        let entries = driver.toApply
        driver.toApply = []
        driver.isApplying = true
        let state = driver.state
        let applied = driver.applied
        self.loop.spawn {
            let run = await self.environment.blocking(.metadata) {
                state.apply(entries, after: applied)
            }
            if let error = run.error {
                await self.end(.unwritten("the state of group \(group)", error))
            }
            self.post(.applied(group, run))
        }
    }

    func finishApplying(_ run: AppliedRun, in group: GroupID) {
        guard let driver = self.groups[group] else { return }
        driver.isApplying = false
        driver.applied = run.through
        driver.flushing.unflushedBytes += run.batchBytes
        self.disk.wrote(run.batchBytes)
        driver.flushing.lastApplied = self.environment.now
        self.counters.entriesApplied.add(UInt64(run.outcomes.count))
        self.counters.sessionHits.add(UInt64(run.sessionHits))
        for outcome in run.outcomes {
            driver.waiters.decide(outcome, leader: driver.replica.leader)
            self.comparison.applied(outcome, driver, on: self)
        }
        driver.waiters.answerReads(applied: driver.applied)
        self.step(group, .applied(through: run.through))
    }

    /// Makes every group's state durable after `stop`, so that the next start, perhaps of another
    /// release, has no commands to replay. If that fails, they are still in the log.
    package func flushStates() async {
        for group in self.groupOrder {
            guard let driver = self.groups[group], !driver.isHalted, !driver.standing.isStateRefused
            else { continue }
            let state = driver.state
            do throws(StoreError) {
                try await self.environment.blocking(
                    .metadata, throwing: { () throws(StoreError) in try state.store.flush() })
            } catch {
                self.logger.warning(
                    "state not flushed", ["group": "\(group)", "reason": "\(error)"])
            }
        }
    }

    // MARK: Keeping the log short

    func flushIfDue(_ group: GroupID, at now: Instant) {
        // Entries whose effects are not durable are replayed from the log, so a flush can wait
        // until an exhausted disk has room.
        guard self.disk.space != .exhausted, let driver = self.groups[group],
            // The state of a halted group may be about to be removed.
            !driver.isHalted, !driver.standing.isStateRefused,
            driver.flushing.isDue(by: self.settings.log, self.disk.space, at: now)
        else { return }
        let flushedBytes = driver.flushing.begin()
        self.logQueue.reclaimableBytes += flushedBytes
        let applied = driver.applied
        let bounds = self.truncationBounds(of: driver)
        let state = driver.state
        let tables = self.tables
        self.loop.spawn {
            let outcome = await self.environment.blocking(.metadata) {
                state.makeDurable(applied: applied, bounds, tables)
            }
            switch outcome {
            case .success(let anchor):
                self.post(.flushed(group, truncate: anchor))
            case .failure(.store(.full)):
                await self.postponeFlush(of: group, flushedBytes)
            case .failure(.store(let error)):
                await self.end(.unwritten("the state of group \(group)", error))
            case .failure(.damaged(let group, let reason)):
                await self.end(
                    MetaEnding(
                        status: MetaSettings.damagedStatus,
                        reason: "group \(group): \(reason); the next start recovers it from the "
                            + "other nodes"))
            }
        }
    }

    /// A log may drop the entries that every voter holds, except a few. Once the log exceeds its
    /// bounds it may also drop entries that a slow or absent voter lacks, which then gets a
    /// snapshot. All entries after a snapshot that this node holds stay.
    private func truncationBounds(of driver: GroupDriver) -> TruncationBounds {
        let log = self.settings.log
        return TruncationBounds(
            heldByAll: driver.heldByAll, entriesKept: log.entriesKept,
            entriesKeptForSlow: log.entriesKeptForSlow,
            sizeBound: driver.logSizes.index(keeping: log.bytesKeptForSlow),
            pin: driver.copying.pin)
    }

    private static let flushPause = Duration.seconds(1)

    /// The disk had no room for the state's tables. Nothing is lost, because the log is still
    /// there.
    private func postponeFlush(of group: GroupID, _ bytes: Int) {
        guard let driver = self.groups[group] else { return }
        self.logger.warning("no room to make the state durable", ["group": "\(group)"])
        driver.flushing.postpone(bytes, until: self.environment.now + Self.flushPause)
    }

    /// Reclaims the disk space of entries that have ended, once all groups are idle.
    func reclaimIfDue(at now: Instant) {
        guard !self.logQueue.isReclaiming, self.disk.space != .exhausted,
            self.logQueue.reclaimableBytes >= self.settings.log.reclaimBytes,
            self.disk.space != .ample
                || self.groups.values.allSatisfy({
                    !$0.flushing.isUnderWay && $0.flushing.isIdle(by: self.settings.log, at: now)
                })
        else { return }
        self.logQueue.isReclaiming = true
        self.logQueue.reclaimableBytes = 0
        let store = self.tables.store
        self.loop.spawn {
            let failure = await self.environment.blocking(.metadata) { () -> StoreError? in
                do throws(StoreError) {
                    try store.reclaim()
                    return nil
                } catch { return error }
            }
            if let failure { await self.end(.unwritten("the Raft log", failure)) }
            await self.reclaimed()
        }
    }

    private func reclaimed() { self.logQueue.isReclaiming = false }

    func finishFlush(_ group: GroupID, truncate anchor: LogAnchor?) {
        guard let driver = self.groups[group] else { return }
        driver.flushing.isUnderWay = false
        guard let anchor, anchor.index > driver.standing.truncated.index else { return }
        self.logQueue.truncations.append((group, anchor))
        self.counters.truncations.add()
        self.step(group, .truncated(through: anchor))
    }
}
