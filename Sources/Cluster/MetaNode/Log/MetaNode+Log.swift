import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Writes and reads the Raft logs.
extension MetaNode {
    /// No row has this key, so deleting it only tests the disk.
    private static let probeKey: [UInt8] = [0xff]

    /// Writes one synced batch for all groups, unless a write is already in flight.
    ///
    /// A sync is slow, so whatever is queued during one write goes into the next. Each group's
    /// token and messages are handed back only after the sync, by `.written`: a vote or an
    /// acknowledgement that was sent earlier could be forgotten in a crash.
    ///
    /// An idle log is written too, to record the commit index (see `addHistory`) and to notice a
    /// disk that has failed.
    func writeIfIdle() {
        let now = self.environment.now
        if self.logQueue.lastSync == nil { self.logQueue.lastSync = now }
        let isDue = self.logQueue.isProbeDue(at: now) {
            self.groups.values.map(\.evaluator.runningSince) + [self.services.queries.waitingSince]
        }
        let recordsCommit =
            self.logQueue.isCommitDue(at: now)
            && self.groups.values.contains(where: \.hasUnrecordedCommit)
        // These writes are optional, so they are left out when the disk is short of space.
        let probes = (isDue || recordsCommit) && self.disk.space == .ample
        guard self.logQueue.writingSince == nil, probes || !self.logQueue.isEmpty else { return }
        var batch = WriteBatch()
        var done: [(group: GroupID, token: WriteToken, messages: [Outgoing])] = []
        var taken = 0
        for (group, write) in self.logQueue.writes {
            if batch.sizeBytes >= self.settings.logBatchBytes { break }
            if taken > 0, RarePath.splitLogBatch.isForced { break }
            taken += 1
            guard let driver = self.groups[group] else { continue }
            if !write.isEmpty {
                RaftLogTables.add(write, of: group, &driver.metadata, to: &batch)
                driver.logSizes.append(write.entries)
            }
            done.append((group, write.token, write.messages))
        }
        self.logQueue.writes.removeFirst(taken)
        self.addTruncations(to: &batch)
        let changes = self.logQueue.rowChanges
        self.logQueue.rowChanges = []
        let isNeeded = !batch.isEmpty || !changes.isEmpty
        if isNeeded || probes { self.addHistory(to: &batch) }
        for change in changes {
            guard let driver = self.groups[change.group] else { continue }
            change.add(to: &batch, &driver.metadata)
        }
        let changed = changes.map(\.done)
        if isNeeded { self.counters.logSyncs.add() }
        if probes { batch.delete(RaftLogTables.hard, Self.probeKey) }
        if !batch.isEmpty { self.logQueue.lastSync = now }
        self.logQueue.writingSince = now
        self.disk.wrote(batch.sizeBytes)
        self.startWriting(batch, then: .written(done), resuming: changed)
    }

    /// Writes and syncs a batch in the blocking pool, whose thread then reports that.
    private func startWriting(
        _ batch: WriteBatch, then written: Work, resuming callers: [UnsafeContinuation<Bool, Never>]
    ) {
        let finish: @Sendable (Result<Void, StoreError>) -> Void = { result in
            // A failure stops the node, because the replicas have already moved on in memory.
            if case .failure(let error) = result {
                self.loop.spawn { await self.end(.writeFailed("the Raft log", error)) }
                return
            }
            self.post(written)
            for caller in callers { caller.resume(returning: true) }
        }
        // With nothing to write, the messages can go at once: all earlier batches are synced.
        guard !batch.isEmpty else {
            self.loop.spawn { finish(.success(())) }
            return
        }
        let store = self.tables.store
        let write: @Sendable () throws(StoreError) -> Void = { () throws(StoreError) in
            try store.write(batch, PlantedBug.unsyncedLog.isPlanted ? .buffered : .synced)
        }
        self.environment.startBlocking(
            .log, orOn: self.loop, { Result(catching: write) }, then: finish)
    }

    private func addTruncations(to batch: inout WriteBatch) {
        for (group, anchor) in self.logQueue.truncations {
            guard let driver = self.groups[group] else { continue }
            RaftLogTables.addTruncation(through: anchor, of: group, &driver.metadata, to: &batch)
            driver.logSizes.truncate(through: anchor.index)
        }
        self.logQueue.truncations = []
    }

    /// Records what was committed. Raft doesn't need that, but a replica that loses power would
    /// take its last write for an unacknowledged one. If the others have forgotten it meanwhile,
    /// their next leader would overwrite it, and nobody would notice.
    private func addHistory(to batch: inout WriteBatch) {
        for boundary in self.logQueue.boundaries { boundary.add(to: &batch) }
        self.logQueue.boundaries = []
        for group in self.groupOrder {
            guard let driver = self.groups[group], driver.hasUnrecordedCommit else { continue }
            let former = driver.metadata.hardState
            driver.metadata.hardState = HardState(
                term: former.term, vote: former.vote, commit: driver.applied,
                recoveryTarget: former.recoveryTarget)
            RaftLogTables.put(driver.metadata, of: group, to: &batch)
        }
    }

    /// Reads entries from the disk for a follower, and posts the result to the group.
    func load(_ request: LoadRequest, _ driver: GroupDriver) {
        let tables = self.tables
        let group = driver.group
        driver.loadsInFlight += 1
        self.loop.spawn {
            do throws(RaftLogTables.Failure) {
                let entries = try await self.environment.blocking(.metadata) {
                    () throws(RaftLogTables.Failure) in try tables.load(request, of: group)
                }
                self.post(.loaded(group, entries))
            } catch {
                switch error {
                case .damaged(_, let reason), .store(.corrupt(let reason)):
                    // A retry would fail too, and the follower would never catch up.
                    await self.stop(for: .damaged("group \(group): \(reason)"))
                case .store(let failure):
                    self.logger.warning(
                        "cannot read the Raft log", ["group": "\(group)", "reason": "\(failure)"])
                    let failed = LoadedEntries(
                        peer: request.peer, from: request.from, outcome: .failed)
                    self.post(.loaded(group, failed))
                }
            }
        }
    }

    // MARK: Recovery

    /// Updates the recovery gauge, and logs when a replica has recovered its lost entries.
    func noteRecovery(of driver: GroupDriver) {
        let isRecovering = driver.replica.isRecovering
        guard isRecovering != driver.wasRecovering else { return }
        driver.wasRecovering = isRecovering
        self.countRecovering()
        guard !isRecovering else {
            return self.logger.warning(
                "the Raft log has lost entries, as after restoring a snapshot; recovering them",
                ["group": driver.group])
        }
        self.counters.logsRecovered.add()
        self.logger.info(
            "Raft log recovered",
            ["group": driver.group, "last": driver.replica.status.last.description])
    }

    func countRecovering() {
        let count = self.groups.values.count { $0.replica.isRecovering }
        self.counters.logsRecovering.set(Int64(count))
    }
}
