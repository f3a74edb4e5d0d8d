import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// Deletion of records on a group's instruction, and the last checks before it.
///
/// **The problem.** A group orders deletions from what its rows say, and rows can be wrong in two
/// ways. They may list copies that are gone, because a disk has just failed. The "surplus" copy of
/// a *live* chunk, one that isn't marked for deletion, may then be the last. Or the group may have
/// forgotten acknowledged writes, because voters were restored from old snapshots. Their chunks
/// then look like garbage. Only a replica that contradicts the majority remembers them, and its
/// node *sets it aside* for the operator (`SetAsideReplicas`).
///
/// **Invariants.**
///
/// - A record of a live chunk is deleted only if all holders that the row counts on have just said
///   that they have theirs. Silence or an error counts as no.
/// - A record of a dead chunk is kept while a meta node says that such a replica may need it.
///   `keptAsEvidence` has the rule for meta nodes that are silent.
/// - A deletion is durable before it is confirmed. One that isn't confirmed stays in the row, and
///   the store's next poll tries again, so postponing costs only space.
///
/// **Example.** A chunk has moved from store 4 to store 3. Its row lists the holders 1, 2 and 3,
/// and tells store 4 to delete its copy. Store 2 has lost a disk a moment ago. Store 4 asks all
/// three. Store 2 finds the chunk missing, reports that to the group, and answers no. So store 4
/// neither deletes nor confirms. Once repair has restored the third copy, a later poll succeeds.
extension StoreMaintenance {
    /// A holder that takes longer only postpones the deletion, and doesn't delay repairs.
    private static let lookupTimeout = Duration.seconds(2)
    /// A call can take far longer than its timeout if this process is paused.
    private static let maxBackoff = Duration.seconds(30)

    /// Durably deletes those of a group's records that may go now, and returns the ones to confirm.
    func delete(_ keys: [ChunkKey], in group: GroupID) async throws -> [ChunkKey] {
        // The read is linearizable, because an old row could name holders that have deleted their
        // copies since.
        let states = Array(zip(keys, try await self.query(ChunkStatesQuery(keys), in: group)))
        let kept = await self.keptAsEvidence(states, in: group)
        let plans = states.filter { !kept.contains($0.0) }.map {
            ($0, GarbagePlan.deletion($1, fragment: $0.name.fragment, on: self.node))
        }
        var asked: [NodeID: [ChunkKey]] = [:]
        for case (let key, .after(let holders)) in plans {
            for holder in holders {
                asked[holder.node, default: []].append(key.with(holder.fragment))
            }
        }
        let unconfirmed = await asked.sorted { $0.key < $1.key }.concurrentMap { node, records in
            await self.unconfirmed(records, in: group, on: node)
        }
        // `with(nil)` is the key of the whole chunk. One missing fragment keeps all of the chunk's
        // records here, since any of them may be needed to rebuild it.
        let doubtful = Set(unconfirmed.joined().map { $0.with(nil) })
        // `.keep` is confirmed but not deleted: the group wants this record here again, and asks
        // for it only after the confirmation.
        let done = plans.filter {
            $1 == .keep || $1 != .postpone && !doubtful.contains($0.with(nil))
        }
        let names = done.filter { $0.1 != .keep }.map { $0.0.name }
        if !names.isEmpty { try await self.store.delete(names) }
        self.counters.deleted.add(UInt64(names.count))
        return done.map { $0.0 }
    }

    /// Returns the records of which a node doesn't say that it has them.
    private func unconfirmed(_ records: [ChunkKey], in group: GroupID, on node: NodeID) async
        -> [ChunkKey]
    {
        let answers =
            await self.ask(node, StoreCallKind.hasRecords, about: records, in: group) ?? []
        // The answer has one byte per record. If it is short or absent, the rest is unconfirmed.
        return records.indices.filter { answers.dropFirst($0).first != RecordPresence.present }
            .map { records[$0] }
    }

    /// Returns a node's answer, or `nil` if it is silent or has been lately.
    private func ask(
        _ node: NodeID, _ kind: UInt16, about records: [ChunkKey], in group: GroupID
    ) async -> [UInt8]? {
        let now = self.environment.now
        guard self.unresponsive.withLock({ $0[node] ?? now <= now }) else { return nil }
        let batch = HoldingsBatch(group: group, after: nil, next: nil, chunks: records)
        do throws(CallError) {
            return try await self.cluster.peers.call(
                node, PeerRequest(kind: kind, head: batch.encoded),
                deadline: now + Self.lookupTimeout
            ).head
        } catch {
            // Without a pause, each page of deletions would wait for a hung node again, and delay
            // the repairs that follow. A timeout of 2 s earns a pause of 20 s, and a quick refusal
            // almost none.
            let end = now + min((self.environment.now - now) * 10, Self.maxBackoff)
            self.unresponsive.withLock { $0[node] = end }
            return nil
        }
    }

    /// Returns the chunks that their group has given up, but that a replica which contradicts it
    /// may need; see `SetAsideReplicas`. Their deletions stay pending.
    private func keptAsEvidence(_ states: [(ChunkKey, ChunkState)], in group: GroupID) async
        -> Set<ChunkKey>
    {
        var (dead, orphans): ([ChunkKey], [ChunkKey]) = ([], [])
        for case (let key, .present(let row)) in states where !row.isLive {
            dead.append(key)
            // Only a store's report creates a row without a length.
            if row.sealedLength == 0 { orphans.append(key) }
        }
        guard !dead.isEmpty else { return [] }
        var kept: Set<ChunkKey> = []
        for (answer, hasSetAside) in await self.askMetaNodes(about: dead, in: group) {
            if let answer {
                // The first byte says whether the node has set a replica aside. Then comes one per
                // chunk, which isn't zero if the chunk must stay.
                kept.formUnion(zip(dead, answer.dropFirst()).filter { $0.1 != 0 }.map { $0.0 })
            } else {
                // A write that only a silent node remembers looks like an upload that failed. Those
                // are rare, so they can wait for it. Other deletions must go on while it is down.
                kept.formUnion(hasSetAside ? dead : orphans)
            }
        }
        return kept
    }

    /// Sends `MetaCallKind.keptChunks`, and durably notes which nodes have set a replica aside,
    /// since their copies still count while they are down.
    @discardableResult
    func askMetaNodes(about chunks: [ChunkKey], in group: GroupID) async
        -> [(answer: [UInt8]?, hasSetAside: Bool)]
    {
        let nodes = self.cluster.nodes.filter { $0.roles.contains(.meta) && !$0.isRemoved }
            .map(\.id).sorted()
        let answers = await nodes.concurrentMap {
            await self.ask($0, MetaCallKind.keptChunks, about: chunks, in: group)
        }
        let known: EvidenceHolders =
            await self.progress(of: "evidence") ?? EvidenceHolders(nodes: [])
        // A silent node keeps its last known status, also across a restart of this store.
        let holders = zip(nodes, answers).filter { node, answer in
            answer.map { $0.first == 1 } ?? known.nodes.contains(node)
        }.map { $0.0 }
        if holders != known.nodes {
            await self.save(EvidenceHolders(nodes: holders), of: "evidence")
        }
        return zip(nodes, answers).map { ($1, holders.contains($0)) }
    }

    /// Answers `StoreCallKind.hasRecords`, and reports the records that turn out to be lost.
    func lookUp(_ batch: HoldingsBatch) async -> [UInt8] {
        // Group 0 has no chunks. It marks a search for the records of an unreadable chunk, where a
        // missing record is no loss to report.
        guard batch.group != .system else {
            return await self.presence(of: batch.chunks.map(\.name))
        }
        do {
            let lost = Set(try await self.missing(among: batch.chunks))
            // The caller isn't trusted, so only the group decides whether these are losses.
            let keys = Array(lost.sorted().prefix(CatalogLimits.chunksPerSweep))
            if !keys.isEmpty {
                _ = try await self.propose(
                    ReportBadCopy(chunks: keys, node: self.node), in: batch.group)
            }
            return batch.chunks.map {
                lost.contains($0) ? RecordPresence.missing : RecordPresence.present
            }
        } catch { return [] }
    }

    /// Answers a search. A disk that can't be asked doesn't hide the records on the others.
    private func presence(of names: [ChunkName]) async -> [UInt8] {
        do {
            let missing = try await self.store.missing(among: names, orUnreadable: false)
            return names.map {
                missing.contains($0) ? RecordPresence.missing : RecordPresence.present
            }
        } catch {
            let stored = await self.storedTimes(of: names)
            return names.map { stored[$0] == nil ? RecordPresence.unknown : RecordPresence.present }
        }
    }

    /// Returns whether an unlisted record must stay, because the holders that its row counts on
    /// can't supply the chunk. It reads the chunk, since their indexes don't show corruption.
    func isNeeded(_ key: ChunkKey, _ state: ChunkState) async -> Bool {
        guard case .present(let row) = state, row.isLive, row.margin >= 0 else { return false }
        var fetch = ChunkFetch(self.cluster, timeout: self.settings.callTimeout)
        let chunk = await fetch.chunk(
            key.name, checksum: row.checksum, from: row.keptLocations, coding: row.verifiedCoding)
        // These reads keep to the rate limit of repair.
        let pause = Duration.seconds(fetch.sizeBytes) / self.rates.withLock { $0.repair }
        _ = await self.wait(until: self.environment.now + pause)
        return chunk == nil
    }
}
