import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Placement
import Primitives
import Synchronization
import Telemetry

/// A store's garbage collection, repair and scrub, in four background loops.
///
/// *The pull* asks each leading node for this node's deletions, performs them durably and confirms
/// them. Then it repairs the node's pending copies. The two never overlap; see `ChunkRepair`.
/// Instructions stay in the catalog until they are confirmed, so neither a long absence nor a crash
/// loses any.
///
/// *The scan* looks up the store's chunks in the catalog at a bounded rate, and reports old copies
/// that no row lists. The group decides about them, and any deletion arrives through the pull.
///
/// *The holdings check* goes the other way, and finds listed chunks that the disk has lost.
///
/// *The scrub* reads every chunk, and finds those that the disk has corrupted.
///
/// Only a group can order a deletion; an edge, a peer or an operator cannot. A faulty store can
/// harm only its own copies.
package final class StoreMaintenance: Sendable {
    let store: DiskSet
    let cluster: ClusterClient
    let environment: any Environment
    let loop: any EventLoop
    let settings: MaintenanceSettings
    package let counters: MaintenanceCounters
    let logger: Logger
    let scrubs = Mutex(ScrubStatus())
    let holdings: Mutex<HoldingsSchedule>
    let rates: Mutex<MaintenanceRates>
    /// Until when the nodes that failed to answer before a deletion aren't asked.
    let unresponsive = Mutex<[NodeID: Instant]>([:])
    let activity = Mutex(Activity())
    private let loops = Mutex<[SpawnedTask]>([])

    var node: NodeID { self.cluster.node }

    package init(
        _ store: DiskSet, _ cluster: ClusterClient, _ settings: MaintenanceSettings,
        in environment: any Environment, loop: any EventLoop, registry: MetricsRegistry,
        logger: Logger
    ) {
        self.store = store
        self.cluster = cluster
        self.environment = environment
        self.loop = loop
        self.settings = settings
        self.counters = MaintenanceCounters(registry)
        self.logger = logger
        self.holdings = Mutex(
            HoldingsSchedule(first: environment.now + settings.firstHoldingsCheck))
        self.rates = Mutex(
            MaintenanceRates(
                repair: UInt64(settings.copyBytesPerSecond),
                scrub: UInt64(settings.scrubBytesPerSecond)))
    }

    /// Changes the rate limits until the next start, and returns them.
    package func throttle(_ change: MaintenanceRates) -> MaintenanceRates {
        self.rates.withLock { rates in
            let maximum: UInt64 = 1 << 40
            if change.repair > 0 { rates.repair = min(change.repair, maximum) }
            if change.scrub > 0 { rates.scrub = min(change.scrub, maximum) }
            return rates
        }
    }

    /// Starts the loops. All but the scrub idle until the node has joined its cluster.
    package func start() {
        var jitter = SeededGenerator(
            seed: self.environment.randomNumber())
        let pullSeed = jitter.next()
        let scanSeed = jitter.next()
        let pull = self.loop.spawn { await self.pull(SeededGenerator(seed: pullSeed)) }
        let scan = self.loop.spawn { await self.scan(SeededGenerator(seed: scanSeed)) }
        let holdings = self.loop.spawn { await self.reportLosses() }
        let scrub = self.loop.spawn { await self.scrub() }
        self.loops.withLock { $0 = [pull, scan, holdings, scrub] }
    }

    /// Stops the loops and waits until they no longer use the store.
    package func stop() async {
        let loops = self.loops.withLock { $0 }
        for loop in loops { loop.cancel() }
        for loop in loops { await loop.finished() }
    }

    /// Varies a period by up to 25%, so that stores don't act in lockstep.
    static func spread(_ period: Duration, _ jitter: inout SeededGenerator) -> Duration {
        period * 3 / 4 + period / 1024 * Int.random(in: 0...512, using: &jitter)
    }

    var deadline: Instant { self.environment.now + self.settings.callTimeout }

    /// Waits until `time`, and returns `false` if the task is cancelled.
    func wait(until time: Instant) async -> Bool {
        let span = time - self.environment.now
        do { if span > .zero { try await self.loop.sleep(for: span) } } catch { return false }
        return !Task.isCancelled
    }

    func failed(_ what: String, _ reason: String) {
        self.counters.errors.add()
        self.logger.debug(what, ["reason": reason])
    }

    // MARK: The pull

    private func pull(_ jitter: SeededGenerator) async {
        var jitter = jitter
        var pause = Self.spread(self.settings.pullPeriod, &jitter)
        var pass = RepairPass(over: [], until: self.environment.now)
        var moves = RepairPass(over: [], until: self.environment.now, scope: .moves)
        var searches = RepairPass(over: [], until: self.environment.now, scope: .searches)
        var window = RepairWindow(notBefore: self.environment.now)
        // The cluster isn't healthy until the first holdings check, which these polls request.
        var eagerUntil = self.environment.now + self.settings.pullPeriod * 2
        while true {
            if self.environment.now < eagerUntil {
                let eager = max(.seconds(1), self.settings.pullPeriod / 5)
                pause = min(pause, self.isCheckingHoldings ? eager / 4 : eager)
            }
            do { try await self.loop.sleep(for: pause) } catch { return }
            pause = Self.spread(self.settings.pullPeriod, &jitter)
            guard self.cluster.isStarted else {
                eagerUntil = self.environment.now + self.settings.pullPeriod * 2
                continue
            }
            // The node may be down by the time that a deletion is due.
            if HealthMonitor(self.cluster).mayHaveSetAside {
                await self.askMetaNodes(about: [], in: .system)
            }
            // Uploads may be waiting for a full store's next deletions.
            var isQuiet = await !self.store.hasLessSpace(than: self.settings.lowSpaceBytes)
            var pending: [GroupID] = []
            var hasWork: [GroupID: Bool] = [:]
            for group in self.cluster.dataGroups {
                do {
                    guard try await self.mustAsk(group, &hasWork) else { continue }
                    let (deleted, hasPendingCopies) = try await self.deleteWhatIsDue(in: group)
                    if deleted > 0 || hasPendingCopies { isQuiet = false }
                    if hasPendingCopies { pending.append(group) }
                } catch {
                    isQuiet = false
                    self.failed("deletions postponed", "\(error)")
                }
            }
            if isQuiet { pause = Self.spread(self.settings.quietPullPeriod, &jitter) }
            let hasAdvanced = await self.makeCopies(for: pending, &pass, &window)
            if hasAdvanced { pause = .zero }
            // Only moves free space on other stores, so they can't wait for hours of repairs.
            let yields = pass.canYield && HealthMonitor(self.cluster).isNearlyFull
            if yields, await self.makeCopies(for: pending, &moves, &window) { pause = .zero }
            // Unreadable chunks come last, so a backlog that doesn't shrink would hide them.
            if yields || !hasAdvanced && pass.hasRepairs {
                if await self.makeCopies(for: pending, &searches, &window) { pause = .zero }
            }
        }
    }

    /// Returns whether a group needs a query. Its leader answers for all of its groups at once.
    private func mustAsk(_ group: GroupID, _ hasWork: inout [GroupID: Bool])
        async throws -> Bool
    {
        if self.holdings.withLock({ $0.isDue(group, at: self.environment.now) }) { return true }
        if let known = hasWork[group] { return known }
        let isFull = await self.store.hasLessSpace(than: self.settings.lowSpaceBytes)
        let work = try await self.cluster.work(
            StoreWorkCall(group: group, isDiskFull: isFull), deadline: self.deadline)
        hasWork.merge(work.hasWork) { $1 }
        return hasWork[group] ?? true
    }

    /// Performs a group's pending deletions. Returns their number, and whether the group also has
    /// pending copies for this node.
    private func deleteWhatIsDue(
        in group: GroupID
    ) async throws -> (deleted: Int, hasPendingCopies: Bool) {
        var after: ChunkKey?
        var count = 0
        var hasPendingCopies = false
        repeat {
            let page = try await self.deletions(in: group, after: after)
            after = page.chunks.next
            hasPendingCopies = page.hasPendingCopies
            guard !page.chunks.isEmpty else { continue }
            // Delete first: a confirmation promises that the chunks are durably gone.
            let deleted = try await self.delete(page.chunks.items, in: group)
            guard !deleted.isEmpty else { continue }
            count += deleted.count
            let confirm = ConfirmDeletions(node: self.node, chunks: deleted)
            _ = try await self.propose(confirm, in: group)
        } while after != nil
        return (count, hasPendingCopies)
    }

    private func deletions(
        in group: GroupID, after: ChunkKey?
    ) async throws -> DeletionPage {
        let list = DeletionsQuery(
            node: self.node, after: after, limit: self.settings.chunksPerDeletion,
            isDiskFull: await self.store.hasLessSpace(than: self.settings.lowSpaceBytes),
            wantsHoldings: self.holdings.withLock { $0.isDue(group, at: self.environment.now) })
        // Most polls find nothing, so start with a cheap read. Confirm any deletions with a
        // linearizable one: a stale state may list a copy that this node has since been told to
        // create.
        let page = try await self.query(list, in: group, .leaderLocal)
        return page.chunks.isEmpty ? page : try await self.query(list, in: group, .linearizable)
    }

    // MARK: The scan

    private func scan(_ jitter: SeededGenerator) async {
        var jitter = jitter
        while true {
            let pause = Self.spread(self.settings.scanPeriod, &jitter)
            do { try await self.loop.sleep(for: pause) } catch { return }
            guard self.cluster.isStarted else { continue }
            guard await self.scanOnce() else { return }
        }
    }

    /// Runs or continues a scan, which takes weeks on a large store. Returns `false` if cancelled.
    private func scanOnce() async -> Bool {
        var saved: ScanProgress = await self.progress(of: "scan") ?? ScanProgress(after: nil)
        var (after, savedAt) = (saved.after, self.environment.now)
        var surplus = 0
        while true {
            do {
                let rows = try await self.store.inventory(
                    after: after, limit: self.settings.chunksPerStep)
                guard let last = rows.last else { break }
                surplus += try await self.examine(rows)
                after = last.name
            } catch {
                // Retry the page instead of skipping it.
                self.failed("chunk scan postponed", "\(error)")
            }
            if self.environment.now - savedAt >= Self.saveInterval {
                (saved.after, savedAt) = (after, self.environment.now)
                await self.save(saved, of: "scan")
            }
            do { try await self.loop.sleep(for: self.settings.stepPause) } catch { return false }
        }
        if saved.after != nil { await self.save(ScanProgress(after: nil), of: "scan") }
        self.counters.scans.add()
        self.counters.surplus.set(Int64(surplus))
        return true
    }

    /// Looks up chunks and reports the orphaned ones. Returns the number of surplus copies.
    ///
    /// - Parameter readsHolders: Whether a chunk is first read from its holders; see `isNeeded`.
    func examine(_ rows: [InventoryRow], readsHolders: Bool = true) async throws -> Int {
        // Ages cannot be trusted while cluster time is unknown.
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
            guard states.count == keys.count else {
                throw ClusterError.unavailable("wrong number of chunk states")
            }
            let answering = await self.otherHolders(of: keys, states)
            var orphaned: [ChunkKey] = []
            for (place, state) in states.enumerated() {
                switch GarbagePlan.finding(
                    state, fragment: keys[place].name.fragment, on: self.node,
                    age: now - held[place].storedAt,
                    orphanGrace: self.settings.orphanGrace,
                    isAwaited: self.isAwaited(held[place].name), isLive: answering.contains)
                {
                case .expected, .elsewhere: break
                case .surplus: surplus += 1
                case .orphaned:
                    if readsHolders, await self.isNeeded(keys[place], state) {
                        surplus += 1
                    } else {
                        orphaned.append(keys[place])
                    }
                }
            }
            try await self.mark(orphaned, in: group)
        }
        return surplus
    }

    /// Returns whether the layout wants a chunk here, or may once it has taken this node back.
    func isAwaited(_ name: ChunkName) -> Bool {
        guard let layout = self.cluster.layout else { return true }
        return layout.descriptor(of: self.node)?.state == .silent
            || (name.fragment == nil ? layout.homes(of: name) : layout.fragmentHomes(of: name))
                .contains(self.node)
    }

    /// Returns the responsive holders of the chunks that don't list this store. They are probed,
    /// because `isLive` does not notice a machine that has lost power.
    private func otherHolders(of keys: [ChunkKey], _ states: [ChunkState]) async -> Set<NodeID> {
        var holders: Set<NodeID> = []
        for case (let key, .present(let row)) in zip(keys, states)
        where row.isLive && !row[key.name.fragment].nodes.contains(self.node) {
            holders.formUnion(row.keptRecords.flatMap(\.holders))
        }
        let (cluster, deadline) = (self.cluster, self.deadline)
        let complete = await holders.sorted().concurrentMap { holder -> NodeID? in
            await cluster.storeStatus(of: holder, by: deadline)?.isComplete == true ? holder : nil
        }
        return Set(complete.compactMap { $0 })
    }

    private func mark(_ chunks: [ChunkKey], in group: GroupID) async throws {
        guard !chunks.isEmpty else { return }
        let mark = MarkChunksForDeletion(holder: self.node, chunks: chunks)
        let verdicts = try await self.propose(mark, in: group).verdicts
        self.counters.marked.add(UInt64(verdicts.count { $0 == .done }))
    }

    // MARK: The groups

    func query<Q: Query>(
        _ query: Q, in group: GroupID, _ freshness: Freshness = .linearizable
    ) async throws -> Q.Answer {
        let result = try await self.cluster.query(
            query, in: group, freshness: freshness, deadline: self.deadline)
        guard let answer = result.found else {
            throw ClusterError.unavailable("no result from group \(group)")
        }
        return answer
    }

    func propose<C: Command>(_ command: C, in group: GroupID) async throws -> C.Outcome {
        try await self.cluster.propose(command, in: group, deadline: self.deadline).get()
    }
}
