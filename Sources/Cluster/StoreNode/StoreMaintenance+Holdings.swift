import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// The holdings check, which finds chunks that this store should have but has lost.
///
/// A disk can lose a segment together with its index rows: fsck moves it aside, or a volume is
/// restored from last week. The groups still list the store as a holder, so nothing is repaired
/// until a read fails. The store therefore checks soon after each start, and then daily.
///
/// A false alarm is harmless: the group asks the store to verify its copy, which succeeds.
extension StoreMaintenance {
    /// Whether the groups have been told of every chunk that was missing at the start.
    package var hasCheckedHoldings: Bool { self.counters.holdingsChecks.value > 0 }

    /// Starts a check within a second, or after the running one.
    package func checkHoldingsSoon() { self.isHoldingsCheckDue.store(true, ordering: .relaxed) }

    func checkHoldings(_ jitter: SeededGenerator) async {
        var jitter = jitter
        var due = self.loop.now + Self.spread(self.settings.firstHoldingsCheck, &jitter)
        while true {
            do { try await self.loop.sleep(for: .seconds(1)) } catch { return }
            guard self.cluster.isStarted else { continue }
            let isRequested = self.isHoldingsCheckDue.exchange(false, ordering: .relaxed)
            guard isRequested || self.loop.now >= due else { continue }
            var isComplete = true
            for group in self.cluster.dataGroups {
                guard let hasAnswered = await self.checkHoldings(in: group) else { return }
                isComplete = isComplete && hasAnswered
            }
            if isComplete { self.counters.holdingsChecks.add() }
            let pause =
                isComplete ? self.settings.holdingsCheckPeriod : self.settings.firstHoldingsCheck
            due = self.loop.now + Self.spread(pause, &jitter)
        }
    }

    /// The number of consecutive failures after which a group is left for the next check.
    private static let maxHoldingsAttempts = 10

    /// Reports this store's missing chunks to one group. Returns whether the check was completed,
    /// or `nil` if it was cancelled.
    private func checkHoldings(in group: GroupID) async -> Bool? {
        var after: ChunkKey?
        var (lost, failures) = (0, 0)
        defer {
            if lost > 0 {
                self.logger.error(
                    "this store has lost chunks, which will be repaired; check the disk",
                    ["chunks": "\(lost)", "group": "\(group)"])
            }
        }
        repeat {
            do throws(MaintenanceError) {
                let list = ListHoldings(
                    node: self.node, after: after, limit: self.settings.rowsPerHoldingsStep)
                let page = try await self.query(HoldingsQuery(list), in: group, .leaderLocal)
                for chunk in try await self.missing(among: page.items) {
                    try await self.reportBadCopy(chunk)
                    lost += 1
                    self.counters.lost.add()
                }
                after = page.next
                failures = 0
                guard after != nil else { return true }
            } catch {
                // Retry the page. Chunks that were already reported no longer appear in it.
                self.failed("holdings check postponed", "\(error)")
                failures += 1
            }
            do { try await self.loop.sleep(for: self.settings.holdingsStepPause) } catch {
                return nil
            }
        } while failures < Self.maxHoldingsAttempts
        return false
    }

    private func missing(among chunks: [ChunkKey]) async throws(MaintenanceError) -> [ChunkKey] {
        do throws(ChunkStoreError) {
            let missing = try await self.store.missing(among: chunks.map(\.name))
            return chunks.filter { missing.contains($0.name) }
        } catch { throw .store(error) }
    }

    /// Reports that this store's copy of a chunk is corrupt or missing.
    func reportBadCopy(_ chunk: ChunkKey) async throws(MaintenanceError) {
        do throws(ClusterError) {
            _ = try await self.cluster.submitIdempotent(
                ReportBadCopy(chunk: chunk, node: self.node), deadline: self.deadline)
        } catch { throw .cluster(error) }
    }
}
