import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Placement
import Primitives
import Synchronization
import Telemetry

/// Has a store hold what its groups say, no more and no less, in three loops that run as long as the node.
///
/// *The pull* asks every data group what this node has been told to delete, deletes that durably, and
/// says so; then it makes the copies that the node owes. It does one after the other, never both at
/// once: see `ChunkRepair`. A store that was away for a week finds its rows when it is back. If it dies
/// between doing and saying, it is told again, and finds its work done.
///
/// *The walk* goes over the store's own chunks, at a bounded rate, and asks the groups about them.
/// A copy that no row names and that is old is proposed; what becomes of it is the group's to say, and
/// then it comes back through the pull. On its way it reads the chunks whose turn it is to the end.
///
/// *The stocktaking* goes the other way, over the chunks that the groups count on this store for, and finds
/// those that its disk has lost.
///
/// Nothing here makes a chunk go that no group has named: no message of an edge, a peer or an
/// operator does, and a store that lost its mind can harm nothing but what it holds itself.
package final class Janitor: Sendable {
    let store: ChunkStore
    let cluster: ClusterClient
    let environment: any Environment
    let loop: any EventLoop
    let settings: JanitorSettings
    package let counters: JanitorCounters
    let logger: Logger
    private let loops = Mutex<[SpawnedTask]>([])

    var node: NodeID { self.cluster.node }

    package init(
        _ store: ChunkStore, _ cluster: ClusterClient, _ settings: JanitorSettings,
        in environment: any Environment, loop: any EventLoop, registry: MetricsRegistry,
        logger: Logger
    ) {
        self.store = store
        self.cluster = cluster
        self.environment = environment
        self.loop = loop
        self.settings = settings
        self.counters = JanitorCounters(registry)
        self.logger = logger
    }

    /// Begins the loops. They wait until the node has joined its cluster.
    package func start() {
        var jitter = SeededGenerator(
            seed: self.environment.randomBytes(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) })
        let pullSeed = jitter.next()
        let walkSeed = jitter.next()
        let stockSeed = jitter.next()
        let pull = self.loop.spawn { await self.pull(SeededGenerator(seed: pullSeed)) }
        let walk = self.loop.spawn { await self.walk(SeededGenerator(seed: walkSeed)) }
        let stocktaking = self.loop.spawn { await self.takeStock(SeededGenerator(seed: stockSeed)) }
        self.loops.withLock { $0 = [pull, walk, stocktaking] }
    }

    /// Ends the loops; when it returns nothing more is asked of the store.
    package func stop() async {
        let loops = self.loops.withLock { $0 }
        for loop in loops { loop.cancel() }
        for loop in loops { await loop.finished() }
    }

    /// So that the stores of a cluster do not come all at once.
    static func spread(_ period: Duration, _ jitter: inout SeededGenerator) -> Duration {
        period * 3 / 4 + period / 1024 * Int.random(in: 0...512, using: &jitter)
    }

    var deadline: Instant { self.environment.now + self.settings.callTimeout }

    func failed(_ what: String, _ reason: String) {
        self.counters.faults.add()
        self.logger.debug(what, ["reason": reason])
    }

    // MARK: The pull

    private func pull(_ jitter: SeededGenerator) async {
        var jitter = jitter
        var pause = Self.spread(self.settings.pullPeriod, &jitter)
        var lap = CopyLap(over: [], until: self.environment.now)
        while true {
            do { try await self.loop.sleep(for: pause) } catch { return }
            pause = Self.spread(self.settings.pullPeriod, &jitter)
            guard self.cluster.incarnation != nil else { continue }
            var isQuiet = true
            var owing: [GroupID] = []
            for group in self.cluster.dataGroups {
                do throws(JanitorError) {
                    let (deleted, owesCopies) = try await self.deleteWhatIsDue(in: group)
                    if deleted > 0 || owesCopies { isQuiet = false }
                    if owesCopies { owing.append(group) }
                } catch {
                    isQuiet = false
                    self.failed("deletions have to wait", "\(error)")
                }
            }
            if isQuiet { pause = Self.spread(self.settings.quietPullPeriod, &jitter) }
            if await self.makeCopies(for: owing, &lap) { pause = .zero }
        }
    }

    /// Everything that one group has for this node now; says how many chunks that were, and whether the
    /// node owes copies there.
    private func deleteWhatIsDue(
        in group: GroupID
    ) async throws(JanitorError) -> (deleted: Int, owesCopies: Bool) {
        var after: ChunkKey?
        var count = 0
        var owesCopies = false
        repeat {
            let page = try await self.deletions(in: group, after: after)
            after = page.next
            owesCopies = page.owesCopies
            guard !page.chunks.isEmpty else { continue }
            // The order is the promise: a confirmation says that the chunks are durably gone.
            try await self.delete(page.chunks)
            self.counters.deleted.add(UInt64(page.chunks.count))
            count += page.chunks.count
            let confirm = ConfirmDeletions(node: self.node, chunks: page.chunks)
            _ = try await self.propose(confirm, in: group)
        } while after != nil
        return (count, owesCopies)
    }

    private func deletions(
        in group: GroupID, after: ChunkKey?
    ) async throws(JanitorError) -> DeletionPage {
        let list = ListDeletions(
            node: self.node, after: after, limit: self.settings.chunksPerDeletion,
            isDiskFull: await self.store.status().freeBytes < self.settings.lowSpaceBytes)
        // Most find nothing, and for that no majority is asked whether the leader still leads. Where
        // there is something it is: an old state may name a copy that this node has been told to make
        // since.
        let page = try await self.deletions(list, in: group, .led)
        return page.chunks.isEmpty ? page : try await self.deletions(list, in: group, .linearizable)
    }

    private func deletions(
        _ list: ListDeletions, in group: GroupID, _ freshness: Freshness
    ) async throws(JanitorError) -> DeletionPage {
        try await self.query(DeletionsQuery(list), in: group, freshness)
    }

    private func delete(_ chunks: [ChunkKey]) async throws(JanitorError) {
        do throws(ChunkStoreError) {
            try await self.store.delete(chunks.map(\.name))
        } catch { throw .store(error) }
    }

    // MARK: The walk

    private func walk(_ jitter: SeededGenerator) async {
        var jitter = jitter
        var scrubbed: Timestamp?
        while true {
            let pause = Self.spread(self.settings.walkPeriod, &jitter)
            do { try await self.loop.sleep(for: pause) } catch { return }
            guard self.cluster.incarnation != nil else { continue }
            let now = self.cluster.clock.verdict.boundedTime
            guard await self.walkOnce(scrubbingSince: scrubbed, until: now) else { return }
            scrubbed = now ?? scrubbed
        }
    }

    /// One walk from the first name to the last; false when the process ends.
    ///
    /// - Parameters:
    ///   - since: when the last walk began; `now`: when this one does. Nil where no clock says so.
    private func walkOnce(
        scrubbingSince since: Timestamp?, until now: Timestamp?
    ) async -> Bool {
        var after: ChunkName?
        var surplus = 0
        while true {
            do throws(JanitorError) {
                let rows = try await self.inventory(after: after)
                guard let last = rows.last else { break }
                let found = try await self.examine(rows)
                if let since, let now { try await self.scrub(rows, since: since, now: now) }
                surplus += found
                after = last.name
            } catch {
                // The same step again: what cannot be asked about now is not passed over.
                self.failed("a step of the walk has to wait", "\(error)")
            }
            do { try await self.loop.sleep(for: self.settings.stepPause) } catch { return false }
        }
        self.counters.walks.add()
        self.counters.surplus.set(Int64(surplus))
        return true
    }

    /// Reads the chunks whose turn it is, and has those made anew that are no longer what was written.
    private func scrub(
        _ rows: [InventoryRow], since: Timestamp, now: Timestamp
    ) async throws(JanitorError) {
        for row in rows
        where ScrubPlan.isDue(row.name, every: self.settings.scrubPeriod, since: since, now: now) {
            self.counters.scrubbed.add()
            switch await self.store.check(row.name) {
            case .sound, .missing: break
            case .bad, .device:
                self.counters.rotten.add()
                try await self.file(ChunkKey(slot: row.slot, name: row.name))
            }
            let share =
                Duration.seconds(1) * Int(row.sealedBytes) / self.settings.copyBytesPerSecond
            do { try await self.loop.sleep(for: share) } catch { return }
        }
    }

    private func inventory(after: ChunkName?) async throws(JanitorError) -> [InventoryRow] {
        do throws(ChunkStoreError) {
            return try await self.store.inventory(
                after: after, limit: self.settings.chunksPerStep)
        } catch { throw .store(error) }
    }

    /// Asks about chunks and proposes the copies that no row names; says how many are surplus.
    private func examine(_ rows: [InventoryRow]) async throws(JanitorError) -> Int {
        // By a clock that may be wrong nothing is old.
        guard let now = self.cluster.clock.verdict.boundedTime else { return 0 }
        var byGroup: [GroupID: [InventoryRow]] = [:]
        for row in rows {
            guard let group = self.cluster.group(owning: row.slot) else { continue }
            byGroup[group, default: []].append(row)
        }
        var surplus = 0
        for group in byGroup.keys.sorted() {
            let held = byGroup[group] ?? []
            let keys = held.map { ChunkKey(slot: $0.slot, name: $0.name) }
            let states = try await self.query(ChunkStatesQuery(keys), in: group)
            guard states.count == keys.count
            else {
                throw .answer("no states of chunks")
            }
            let answering = await self.otherHolders(of: states)
            var unnamed: [ChunkKey] = []
            for (place, state) in states.enumerated() {
                switch JanitorPlan.finding(
                    state, on: self.node, age: now - held[place].storedAt,
                    orphanGrace: self.settings.orphanGrace, isLive: answering.contains)
                {
                case .inOrder, .elsewhere: break
                case .surplus: surplus += 1
                case .unnamed: unnamed.append(keys[place])
                }
            }
            try await self.condemn(unnamed, in: group)
        }
        return surplus
    }

    /// Of the stores that are counted on for chunks in place of this one, those that answer: a machine
    /// without power is believed to live until somebody misses it.
    private func otherHolders(of states: [ChunkState]) async -> Set<NodeID> {
        var holders: Set<NodeID> = []
        for case .present(let row) in states where row.isLiving && !row.nodes.contains(self.node) {
            holders.formUnion(row.holders)
        }
        let (cluster, deadline) = (self.cluster, self.deadline)
        return await withTaskGroup(of: NodeID?.self) { group in
            for holder in holders {
                group.addTask {
                    await cluster.storeStatus(of: holder, by: deadline) == nil ? nil : holder
                }
            }
            return await group.reduce(into: []) { if let holder = $1 { $0.insert(holder) } }
        }
    }

    private func condemn(_ chunks: [ChunkKey], in group: GroupID) async throws(JanitorError) {
        guard !chunks.isEmpty else { return }
        let condemn = CondemnChunks(holder: self.node, chunks: chunks)
        let verdicts = try await self.propose(condemn, in: group).verdicts
        self.counters.condemned.add(UInt64(verdicts.count { $0 == .done }))
    }

    // MARK: The groups

    enum JanitorError: Error {
        case cluster(ClusterError)
        case answer(String)
        case store(ChunkStoreError)
    }

    func query<Asked: Query>(
        _ query: Asked, in group: GroupID, _ freshness: Freshness = .linearizable
    ) async throws(JanitorError) -> Asked.Answer {
        let result: QueryResult<Asked.Answer>
        do throws(ClusterError) {
            result = try await self.cluster.query(
                query, in: group, freshness: freshness, deadline: self.deadline)
        } catch { throw .cluster(error) }
        guard let answer = result.found else { throw .answer("\(result)") }
        return answer
    }

    func propose<Asked: Command>(
        _ command: Asked, in group: GroupID
    ) async throws(JanitorError) -> Asked.Outcome {
        let result: Result<Asked.Outcome, CommandRefusal>
        do throws(ClusterError) {
            result = try await self.cluster.propose(command, in: group, deadline: self.deadline)
        } catch { throw .cluster(error) }
        switch result {
        case .success(let outcome): return outcome
        case .failure(let refusal): throw .answer("\(refusal)")
        }
    }
}
