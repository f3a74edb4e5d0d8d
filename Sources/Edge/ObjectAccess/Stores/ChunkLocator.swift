import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Placement
import Primitives
import Synchronization

/// Finds the chunks that aren't where their manifests say, because they were coded or moved.
///
/// It caches their rows briefly. A stale row makes a read fail, after which it is fetched again.
@Memberwise final class ChunkLocator: Sendable {
    private static let maxRows = 4_096
    /// How long reads may go on decoding around a fragment that has been rebuilt elsewhere.
    private static let lifetime = Duration.seconds(60)
    /// The number of a file's following chunks that share a query.
    private static let readAhead = 15

    private let cluster: ClusterClient
    private let environment: any Environment
    private let rows = Mutex(
        SieveCache<ChunkName, (row: ChunkRow, end: Instant)>(capacityBytes: ChunkLocator.maxRows))

    /// Returns the rows that are cached, and those of the chunks that are probably coded.
    func rows(of wanted: [FrameRequest], in slot: Slot, deadline: Instant) async -> [ChunkRow?] {
        if let policy = self.cluster.layout?.coding?.policy {
            let now = self.cluster.clock.time
            func isUnknown(_ chunk: ChunkReference) -> Bool {
                policy.selects(chunk.name, sealedBytes: chunk.sealedLength, at: now)
                    && self.cached(chunk.name) == nil
            }
            let unknown = wanted.map(\.chunk).filter(isUnknown)
            if !unknown.isEmpty {
                let next = wanted[0].following.prefix(Self.readAhead).filter(isUnknown)
                await self.load(
                    (unknown + next).map { ChunkKey(slot: slot, name: $0.name) }, deadline)
            }
        }
        return wanted.map { self.cached($0.chunk.name) }
    }

    /// Returns a chunk's current row, or `nil` if it has none or metadata is unavailable.
    func currentRow(of key: ChunkKey, deadline: Instant) async -> ChunkRow? {
        do {
            guard case .present(let row) = try await self.cluster.state(of: key, deadline: deadline)
            else { return nil }
            self.insert(row, for: key.name)
            return row
        } catch { return nil }
    }

    /// Gives up early, which leaves time to read a chunk that still has its copies.
    private func load(_ keys: [ChunkKey], _ deadline: Instant) async {
        guard let group = self.cluster.group(owning: keys[0].slot) else { return }
        do {
            let answer = try await self.cluster.query(
                ChunkStatesQuery(keys), in: group, freshness: .leaderLocal,
                deadline: min(deadline, self.environment.now + self.cluster.settings.attemptTimeout)
            )
            for case (let key, .present(let row)) in zip(keys, answer.found ?? []) {
                self.insert(row, for: key.name)
            }
        } catch {}
    }

    private func cached(_ name: ChunkName) -> ChunkRow? {
        guard let entry = self.rows.withLock({ $0.value(for: name) }) else { return nil }
        return entry.end > self.environment.now ? entry.row : nil
    }

    private func insert(_ row: ChunkRow, for name: ChunkName) {
        let end = self.environment.now + Self.lifetime
        self.rows.withLock { $0.insert((row, end), for: name, sizeBytes: 1) }
    }
}
