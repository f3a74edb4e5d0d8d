import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// The holdings check, which finds chunks that this store should have but has lost.
///
/// **The problem.** A disk can lose a segment together with its index rows: fsck moves it aside, or
/// a volume is restored from last week. The store then looks consistent, and a scrub finds nothing.
/// The groups still list it as a holder, so nothing is repaired until a read fails, and an operator
/// may remove another store in the belief that this one has a copy. Only a comparison with the
/// groups' rows shows the loss. There are two ways to make it:
///
/// - After each start, and then daily, the store asks the leaders for a *scan*. A leader reads its
///   rows once for all stores, and sends each the names of its chunks in batches (`check`).
/// - After a known loss, the store doesn't wait for that, but reads the rows itself
///   (`reportLosses`). The disks count such events in `store.losses`.
///
/// **Invariants.**
///
/// - After a start or a known loss, the store doesn't count as reliable until every group has been
///   checked without gaps, and the results have had time to reach the cluster's status.
/// - A batch counts as checked only after its missing chunks have been reported to the group.
/// - A false alarm is harmless: the group asks the store to verify its copy, which succeeds.
///
/// **Example.** Store 2 starts from last week's volume, and lacks 5,000 chunks. The first batch
/// from group 1 names 300 of them. That is at least `massLoss`, so the store notes a loss, and
/// `reportLosses` pages through all groups and reports the 5,000. The groups stop counting those
/// copies, and order repairs. A new scan is due 15 s after the report, for uploads that had written
/// to the store but not committed yet. Only when it ends is the store reliable again.
extension StoreMaintenance {
    /// The number of missing chunks in one batch that counts as the loss of a disk.
    private static let massLoss = 64
    /// How long a reported loss may take to reach the cluster's status.
    private static let statusLag = Duration.seconds(10)

    /// Whether the check after a start or a loss is unfinished, so the groups' counts may be high.
    package var isCheckingHoldings: Bool {
        guard self.cluster.isStarted else { return true }
        let (groups, now) = (self.cluster.dataGroups, self.environment.now)
        return self.holdings.withLock { $0.isChecking(groups, at: now) }
    }

    /// Asks every group for a new scan at the next poll.
    package func checkHoldingsSoon() {
        self.holdings.withLock { $0.restart(at: self.environment.now) }
    }

    /// Reports the missing chunks of a leader's batch, and returns whether that succeeded.
    func check(_ batch: HoldingsBatch) async -> Bool {
        do {
            let lost = try await self.missing(among: batch.chunks)
            // `reportLosses` is at work, and restarts the scans when it has finished.
            if self.store.hasUnreportedLosses { return false }
            // Other groups have probably lost copies too, and shouldn't wait for their scans.
            guard lost.count < Self.massLoss else {
                self.store.noteLoss()
                return false
            }
            try await self.report(lost: lost, in: batch.group)
            self.log(lost: lost.count)
        } catch {
            self.failed("holdings check postponed", "\(error)")
            return false
        }
        let due = self.holdings.withLock {
            $0.nextDue(after: self.environment.now, period: self.settings.holdingsCheckPeriod)
        }
        if self.holdings.withLock({ $0.checked(batch, nextDue: due) }) {
            self.counters.holdingsChecks.add()
        }
        return true
    }

    /// Whenever a disk's chunks are lost, tells the groups without pausing, because until then they
    /// count those copies. A group that fails doesn't delay the others, and keeps its place.
    func reportLosses() async {
        // `rest` has the groups that aren't finished, and where to continue. `losses` and `table`
        // are from the start of this pass.
        var rest: [(group: GroupID, after: ChunkKey?)] = []
        var (losses, count) = (0, 0)
        var table: GroupTable?
        while await self.wait(until: self.environment.now + .seconds(1)) {
            guard self.cluster.isStarted, self.store.hasUnreportedLosses else { continue }
            // A further loss may affect rows that were already checked, so the pass starts over.
            if losses != self.store.losses {
                table = self.cluster.groupTable
                (losses, rest) = (self.store.losses, self.cluster.dataGroups.map { ($0, nil) })
            }
            let groups = rest
            rest = []
            for (group, start) in groups {
                var after = start
                do {
                    repeat {
                        if Task.isCancelled { return }
                        let list = HoldingsQuery(
                            node: self.node, after: after, limit: CatalogLimits.chunksPerSweep)
                        let page = try await self.query(list, in: group)
                        let lost = try await self.missing(among: page.items)
                        try await self.report(lost: lost, in: group)
                        (count, after) = (count + lost.count, page.next)
                        self.activity.withLock { $0.holdingsPages += 1 }
                    } while after != nil
                } catch {
                    self.failed("report of lost chunks postponed", "\(error)")
                    rest.append((group, after))
                }
            }
            guard rest.isEmpty else { continue }
            self.log(lost: count)
            // Status must not look healthy before the leaders have published their new counts.
            let lag = count == 0 ? .zero : self.settings.pullPeriod * 2
            guard await self.wait(until: self.environment.now + lag) else { return }
            // Not `store.losses`: a loss during this pass must stay unreported, and get its own.
            self.store.lossesReported(upTo: losses)
            self.holdings.withLock { $0.lossReported(at: self.environment.now) }
            // A slot that moved from an unchecked group to a checked one was seen in neither.
            if self.cluster.groupTable?.hasSameOwners(since: table) != true {
                self.checkHoldingsSoon()
            }
            count = 0
        }
    }

    /// Returns the records that no online disk can supply. It reads only the indexes.
    ///
    /// - Throws: If they may be on a disk that is offline but not lost yet. A short outage must not
    ///   start the repair of a whole disk.
    func missing(among chunks: [ChunkKey]) async throws -> [ChunkKey] {
        let missing = try await self.store.missing(among: chunks.map(\.name))
        return chunks.filter { missing.contains($0.name) }
    }

    private func report(lost chunks: [ChunkKey], in group: GroupID) async throws {
        guard !chunks.isEmpty else { return }
        let outcome = try await self.propose(
            ReportBadCopy(chunks: chunks, node: self.node), in: group)
        // This group has ignored the report, and the slot's new owner may have been checked
        // already. Only another pass reaches it.
        if outcome.verdicts.contains(.slotNotOwned) { self.store.noteLoss() }
        self.counters.lost.add(UInt64(chunks.count))
        self.holdings.withLock { $0.countedAt = self.environment.now + Self.statusLag }
    }

    private func log(lost count: Int) {
        guard count > 0 else { return }
        self.logger.error(
            "this store has lost chunks, which will be repaired; check the disk",
            ["chunks": "\(count)"])
    }

    /// Reports that this store's copy of a chunk is corrupt or missing.
    func reportBadCopy(_ chunk: ChunkKey) async throws {
        _ = try await self.cluster.submitIdempotent(
            ReportBadCopy(chunk: chunk, node: self.node), deadline: self.deadline)
    }
}
