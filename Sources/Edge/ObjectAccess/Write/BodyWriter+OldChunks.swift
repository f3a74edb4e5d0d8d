import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import Placement
import Primitives
import Telemetry

/// Checks the chunks of a slow upload before their commit. Nobody repairs a chunk without a row, so
/// its holders can fail one after another while the cluster is healthy in between.
extension BodyWriter {
    /// How long a store's acknowledgement is trusted. Faster writes make no extra call.
    private static let trustedAge: Duration = .seconds(5)

    /// Returns the positions of the old chunks that have lost a copy: a holder lacks it, or has
    /// been silent for so long that its other chunks are being repaired.
    ///
    /// - Throws: `AccessError.unavailable` if no holder confirms one of them.
    func degraded(
        _ chunks: [StoredChunk], in slot: Slot, on loop: any EventLoop
    ) async throws -> [Int] {
        let bound = loop.now - Self.trustedAge
        let old = chunks.indices.filter { chunks[$0].since < bound && !chunks[$0].isReused }
        guard !old.isEmpty, !PlantedBug.countRetiredHolders.isPlanted else { return [] }
        let (cluster, references) = (self.cluster, old.map { chunks[$0].reference })
        // One silent holder must not hold up the commit, and busy ones must not fail it.
        for timeout in [cluster.settings.attemptTimeout, cluster.settings.callTimeout] {
            let held = await self.holdings(of: references, on: loop, by: loop.now + timeout)
            let confirmed = Set<ChunkName>(held.values.joined())
            guard references.allSatisfy({ confirmed.contains($0.name) }) else {
                if let group = cluster.group(owning: slot), cluster.isCutOff(from: group) { break }
                continue
            }
            return old.filter { place -> Bool in
                let chunk = chunks[place].reference
                return chunk.holders.contains { node -> Bool in
                    if let names = held[node] { return !names.contains(chunk.name) }
                    return cluster.layout?.descriptor(of: node)?.state == .silent
                }
            }
        }
        self.counters.lateCommits.add()
        throw AccessError.unavailable("the stores with a part of this upload are gone")
    }

    /// Returns the chunks that each holder still has, for the holders that answer.
    private func holdings(
        of chunks: [ChunkReference], on loop: any EventLoop, by deadline: Instant
    ) async -> [NodeID: [ChunkName]] {
        let nodes = Set<NodeID>(chunks.flatMap { $0.holders }).sorted()
        let answers = await nodes.concurrentMap { node -> [ChunkName]? in
            let names: [ChunkName] = chunks.filter { $0.holders.contains(node) }.map { $0.name }
            // An empty range of frames asks only whether the store has the chunk.
            let reads = names.map { ReadChunkRequest(name: $0, frames: 0..<0) }
            do {
                var heads: [ReadChunkResponse] = []
                for batch in reads.batches(of: ReadChunksRequest.maxChunks) {
                    heads += try await self.chunkReader.send(
                        batch, to: node, on: loop, by: deadline
                    )
                    .heads
                }
                return zip(names, heads).compactMap { name, head -> ChunkName? in
                    if case .found = head { name } else { nil }
                }
            } catch { return nil }
        }
        var held: [NodeID: [ChunkName]] = [:]
        for (node, names) in zip(nodes, answers) { held[node] = names }
        return held
    }
}
