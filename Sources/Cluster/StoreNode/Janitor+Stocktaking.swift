import Catalog
import ChunkStore
import ClusterClient
import IORuntime
import Primitives
import Telemetry

/// The chunks that a store is counted on for, held against those that it has.
///
/// A disk may lose a file of chunks together with all that spoke of it: a check of the file system puts it
/// aside, or a volume comes back as it was last week. Rows go on naming the store as a holder, so nothing
/// would be repaired, and nobody would know before a reader came. So the store looks, soon after each
/// start and then once a day.
///
/// A false alarm does no harm, whatever changed between the look and the word: the store is asked for
/// proof, and reads the copy that it has.
extension Janitor {
    func takeStock(_ jitter: SeededGenerator) async {
        var jitter = jitter
        var pause = Self.spread(self.settings.firstStocktaking, &jitter)
        while true {
            do { try await self.loop.sleep(for: pause) } catch { return }
            guard self.cluster.incarnation != nil else { continue }
            var isWhole = true
            for group in self.cluster.dataGroups {
                guard let hasAnswered = await self.takeStock(in: group) else { return }
                isWhole = isWhole && hasAnswered
            }
            if isWhole { self.counters.stocktakings.add() }
            pause = Self.spread(
                isWhole ? self.settings.stocktakingPeriod : self.settings.firstStocktaking, &jitter)
        }
    }

    /// Failures of one step after another until a group is left to the next time.
    private static let stocktakingAttempts = 10

    /// Tells one group what it counts on this store for in vain; false when it did not answer to the end,
    /// nil when the process ends.
    private func takeStock(in group: GroupID) async -> Bool? {
        var after: ChunkKey?
        var (lost, failures) = (0, 0)
        defer {
            if lost > 0 {
                self.logger.error(
                    "chunks are gone that this store had; they are copied from others. Check the disk",
                    ["chunks": "\(lost)", "group": "\(group)"])
            }
        }
        repeat {
            do throws(JanitorError) {
                let list = ListHoldings(
                    node: self.node, after: after, limit: self.settings.rowsPerStocktakingStep)
                let page = try await self.query(HoldingsQuery(list), in: group, .led)
                for chunk in try await self.missing(among: page.chunks) {
                    try await self.file(chunk)
                    lost += 1
                    self.counters.lost.add()
                }
                after = page.next
                failures = 0
                guard after != nil else { return true }
            } catch {
                // The same step again: who was filed is no holder any more.
                self.failed("a step of stocktaking has to wait", "\(error)")
                failures += 1
            }
            do { try await self.loop.sleep(for: self.settings.stocktakingPause) } catch {
                return nil
            }
        } while failures < Self.stocktakingAttempts
        return false
    }

    private func missing(among chunks: [ChunkKey]) async throws(JanitorError) -> [ChunkKey] {
        do throws(ChunkStoreError) {
            let missing = try await self.store.missing(among: chunks.map(\.name))
            return chunks.filter { missing.contains($0.name) }
        } catch { throw .store(error) }
    }

    /// Says that this store's copy of a chunk is not what it should be.
    func file(_ chunk: ChunkKey) async throws(JanitorError) {
        do throws(ClusterError) {
            _ = try await self.cluster.submit(
                FileBadCopy(chunk: chunk, node: self.node), deadline: self.deadline)
        } catch { throw .cluster(error) }
    }
}
