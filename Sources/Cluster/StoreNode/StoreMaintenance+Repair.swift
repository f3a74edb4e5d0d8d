import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Wire

/// Repair. The store verifies the pending copies that it has, fetches the others from their
/// holders, and confirms a copy only after reading it back.
extension StoreMaintenance {
    /// The longest that finished copies wait for their confirmation while others are running.
    private static let confirmationDelay = Duration.seconds(1)
    /// The longest that a round waits for group 0, without which repair must go on.
    private static let layoutTimeout = Duration.seconds(1)

    private typealias Finished = (batch: RepairPass.Batch, attempt: Attempt, latency: Duration)

    /// The result of repairing copies.
    private struct Attempt {
        var made: [ChunkKey] = []
        var evidence: [ChunkKey: CodingEvidence] = [:]
        /// The bytes read or fetched, even if the attempt failed.
        var bytes = 0
        var silent: Set<NodeID> = []
    }

    /// Continues a pass, or starts one over `groups`. It stops after `repairRoundDuration`, which
    /// keeps deletions from waiting long, and returns whether the next round should follow at once.
    func makeCopies(
        for groups: [GroupID], _ pass: inout RepairPass, _ window: inout RepairWindow
    ) async -> Bool {
        // The first adopted disk to open would be filled with the chunks that the others have.
        guard !self.store.isIndexingNewDisk else { return false }
        let environment = self.environment
        let end = environment.now + self.settings.repairRoundDuration
        if !pass.hasRepairs || pass.end <= environment.now {
            pass = RepairPass(
                over: groups, until: environment.now + self.settings.repairPassDuration,
                scope: pass.scope)
        }
        // If searches started over, lost chunks could use up every pass.
        defer {
            if pass.scope == .searches {
                pass.end = environment.now + self.settings.repairPassDuration
            }
        }
        window.limit(
            disks: self.store.onlineDisks.count { !$0.isDraining },
            bytesPerSecondEach: Int(self.rates.withLock { $0.repair }))
        return await withTaskGroup(of: Finished.self) { running in
            var finished: [Finished] = []
            var made: [ChunkKey] = []
            var (confirmedAt, confirmed) = (environment.now, 0)
            while true {
                let isOpen = environment.now < end && !Task.isCancelled
                let next = isOpen && pass.batches.isEmpty ? pass.next : nil
                if next != nil || environment.now - confirmedAt >= Self.confirmationDelay {
                    confirmed += await self.confirm(finished)
                    (finished, confirmedAt) = ([], environment.now)
                }
                if let next {
                    await self.list(next.group, after: next.after, &pass)
                } else if isOpen, let batch = pass.batches.first, window.admit(cost: batch.cost) {
                    pass.batches.removeFirst()
                    await self.rest(until: window.notBefore)
                    let (silent, urgent, begun) = (pass.silent, pass.urgent, environment.now)
                    running.addTask {
                        let attempt = await self.make(batch, urgent: urgent, avoiding: silent)
                        return (batch, attempt, environment.now - begun)
                    }
                } else if let done = await running.next() {
                    window.finished(
                        cost: done.batch.cost, bytes: done.attempt.bytes, after: done.latency,
                        at: environment.now)
                    pass.silent.formUnion(done.attempt.silent)
                    finished.append(done)
                    made += done.attempt.made
                } else {
                    confirmed += await self.confirm(finished)
                    if await self.reportCancelled(among: made) { pass.batches = [] }
                    // Without a pause, a full store would list its backlog at the leader's speed.
                    return confirmed > 0 || !isOpen && !made.isEmpty
                }
            }
        }
    }

    private func list(_ group: GroupID, after: PendingCopyCursor, _ pass: inout RepairPass) async {
        // A stale list is harmless: existing copies are only verified, and the group ignores
        // confirmations of unwanted ones.
        let list = PendingCopiesQuery(
            node: self.node, after: after, limit: self.settings.copiesPerPage)
        do {
            let page = try await self.query(list, in: group, .leaderLocal)
            let mayBeUrgent = RepairPass.mayLackMargin(after: after, through: page.copies.next)
            pass.urgent = try await self.urgent(
                among: mayBeUrgent ? page.copies.items : [], in: group)
            pass.listed(page, of: group, isLive: self.cluster.isLive)
        } catch {
            pass.passed(group, through: nil)
            self.failed("repair postponed", "\(error)")
        }
    }

    /// Returns the chunks without any margin, or none if no store is short of space.
    private func urgent(
        among copies: [PendingCopy], in group: GroupID
    ) async throws -> Set<ChunkKey> {
        let bytes = copies.reduce(UInt64(0)) { $0 + UInt64($1.sealedLength) }
        let fits = await self.store.hasSpareSpace(forBytes: bytes)
        guard !copies.isEmpty, !fits || HealthMonitor(self.cluster).isNearlyFull else { return [] }
        let keys = copies.map(\.key)
        let states = try await self.query(ChunkStatesQuery(keys), in: group, .leaderLocal)
        var urgent: Set<ChunkKey> = []
        for case (let key, .present(let row)) in zip(keys, states) where row.margin <= 0 {
            urgent.insert(key)
        }
        return urgent
    }

    /// Hands the new copies that the layout no longer wants here to the orphan scan, and returns
    /// whether there are any. If a drain is cancelled while they are made, no row lists them, and
    /// they would take space for hours.
    private func reportCancelled(among made: [ChunkKey]) async -> Bool {
        guard !made.isEmpty else { return false }
        do {
            try await self.cluster.refreshTables(by: self.environment.now + Self.layoutTimeout)
            // Their chunks are committed, so they don't need the grace period of an upload. Like
            // any surplus copy, they go on their holders' word: reading each would stall the pull.
            let rows = made.filter { !self.isAwaited($0.name) }.map {
                InventoryRow(undated: $0.name, slot: $0.slot)
            }
            let step = self.settings.chunksPerStep
            for start in stride(from: 0, to: rows.count, by: step) {
                _ = try await self.examine(Array(rows[start...].prefix(step)), readsHolders: false)
            }
            return !rows.isEmpty
        } catch {
            self.failed("cancelled copies are left to the scan", "\(error)")
            return false
        }
    }

    /// Confirms copies with as few commands as possible, and returns how many were accepted.
    ///
    /// A command names one group and one `asOf`, so only batches that agree in both can share it.
    private func confirm(_ finished: [Finished]) async -> Int {
        var rest = finished.filter { !$0.attempt.made.isEmpty }
        var count = 0
        while let page = rest.first?.batch {
            var (chunks, evidence) = ([ChunkKey](), [ChunkKey: CodingEvidence]())
            rest = rest.filter { done in
                guard done.batch.group == page.group, done.batch.asOf == page.asOf,
                    chunks.count + done.attempt.made.count <= CatalogLimits.chunksPerSweep
                else { return true }
                chunks += done.attempt.made
                evidence.merge(done.attempt.evidence) { $1 }
                return false
            }
            do {
                let confirm = ConfirmCopies(
                    node: self.node, asOf: page.asOf, chunks: chunks.sorted(), evidence: evidence)
                let verdicts = try await self.propose(confirm, in: page.group).verdicts
                count += verdicts.count { $0 == .done }
                for case (let key, .disputed) in zip(confirm.chunks, verdicts) {
                    self.counters.disputes.add()
                    self.logger.error(
                        "stores disagree about a chunk's fragments; check their memory and disks",
                        ["chunk": "\(key.with(nil))"])
                }
            } catch { self.failed("repair postponed", "\(error)") }
        }
        return count
    }

    /// Repairs a batch. Whatever its source doesn't supply intact is repaired chunk by chunk.
    private func make(
        _ batch: RepairPass.Batch, urgent: Set<ChunkKey>, avoiding silent: Set<NodeID>
    ) async -> Attempt {
        let stored = await self.storedTimes(of: batch.copies.map(\.key.name))
        let absent = batch.copies.filter { $0.coded == nil && stored[$0.key.name] == nil }
        var fetch = ChunkFetch(self.cluster, timeout: self.settings.callTimeout, avoiding: silent)
        var fetched: [StoredRecord] = []
        if absent.count > 1, let source = batch.source,
            self.store.awaitedDisk == nil || absent.contains(where: { $0.heldUntil == nil }),
            await self.store.hasSpareSpace(forBytes: UInt64(batch.bytes))
        {
            fetched = await fetch.copies(of: absent.map(\.key.name), from: source)
        }
        var total = Attempt(bytes: fetch.sizeBytes, silent: fetch.silent)
        return await withTaskGroup(of: Attempt.self) { group in
            for copy in batch.copies {
                let (found, silent) = (fetched.first { $0.name == copy.key.name }, total.silent)
                group.addTask {
                    var repair = RecordRepair(copy, for: self, avoiding: silent)
                    let isMade = await repair.run(
                        storedAt: stored[copy.key.name], fetched: found,
                        isUrgent: urgent.contains(copy.key))
                    var attempt = Attempt(
                        bytes: repair.readBytes + repair.fetch.sizeBytes,
                        silent: repair.fetch.silent)
                    if isMade {
                        attempt.made = [copy.key]
                        attempt.evidence[copy.key] = repair.evidence
                    }
                    return attempt
                }
            }
            for await attempt in group {
                total.made += attempt.made
                total.evidence.merge(attempt.evidence) { $1 }
                total.bytes += attempt.bytes
                total.silent.formUnion(attempt.silent)
            }
            return total
        }
    }

    /// Returns when the chunks that the disks have were written. It reads only the indexes.
    func storedTimes(of names: [ChunkName]) async -> [ChunkName: Timestamp] {
        var times: [ChunkName: Timestamp] = [:]
        for disk in self.store.onlineDisks {
            do throws(ChunkStoreError) {
                let rows = try await disk.attempt { store throws(ChunkStoreError) in
                    try await store.inventory(among: names)
                }
                times.merge(rows.map { ($0.name, $0.storedAt) }) { max($0, $1) }
            } catch { self.failed("cannot look up copies", "\(error)") }
        }
        return times
    }
}
