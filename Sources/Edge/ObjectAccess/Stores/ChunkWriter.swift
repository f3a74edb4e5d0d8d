import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry

/// Sends chunks to stores. This is the I/O shell of the `ChunkWrite` state machine.
///
/// Each chunk has its own state machine. The copies that are due at one store share a call.
///
/// A write shouldn't wait for the slowest store, but replacing every late copy would add load just
/// when the stores are busy. So a late store that still answers other calls gets a stand-in only if
/// `ExtraCopies` allows it.
///
/// For example, a chunk's homes are nodes 1, 2 and 3. Nodes 1 and 2 store it, and 3 is late, so
/// node 4 gets a copy. The result names 1, 2 and 4 with the layout version `.none`, which makes the
/// group's leader repair the placement. No write succeeds with fewer than `Layout.minCopies`.
package final class ChunkWriter: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    let counters: StoreCounters
    let localStore = Mutex(LocalStore())
    /// The write latency of each store, per size class. With a single estimate, large chunks would
    /// hide a store that is slow with small ones, and small chunks would make every large one seem
    /// late.
    private let scores = SizeClass.allCases.map { _ in StoreScores() }
    let extraCopies = Mutex(ExtraCopies())
    private let lastRefresh = Mutex<Instant?>(nil)

    /// How often a write asks again for an extra copy that it was denied.
    private static let retryInterval: Duration = .milliseconds(50)
    /// How often writes that lack a second zone start over, and ask group 0 whether it is down.
    private static let zoneInterval: Duration = .milliseconds(500)

    private enum SizeClass: Int, CaseIterable {
        case small
        case medium
        case large

        init(sealedBytes: Int) {
            self =
                switch sealedBytes {
                case ..<(256 << 10): .small
                case ..<(2 << 20): .medium
                case _: .large
                }
        }
    }

    package init(
        environment: any Environment, cluster: ClusterClient, counters: StoreCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.counters = counters
    }

    /// The holders of a chunk, and the layout version, or `.none` if a home has no copy yet.
    package typealias Placed = (holders: [NodeID], placedBy: LayoutVersion)
    typealias Payload = (request: PutChunkRequest, body: ChunkBody)

    enum SendOutcome: Sendable {
        case stored(NodeID)
        case failed(NodeID, String)
        case full(NodeID)
        case overloaded(NodeID)
        case late(NodeID)
    }

    private enum Event: Sendable {
        /// What became of the copies in one call, and the positions of their writes.
        case outcomes([SendOutcome], of: [Int])
        case retry
    }

    /// The copies that go to one store together.
    private struct Call: Sendable {
        let node: NodeID
        /// The positions of their writes.
        let places: [Int]
        let chunks: [Payload]
        let scores: StoreScores
        let progress: CallProgress
    }

    /// A write, and what its stores have answered.
    private struct RunningWrite {
        /// The chunk's position in the attempt.
        let index: Int
        let homes: [NodeID]
        let zones: ZoneRule
        let name: ChunkName
        var write: ChunkWrite
        var attempt: ExtraCopies.Attempt
        var unsent: ChunkWrite.Sends = []
        var holders: [NodeID] = []
        var reasons: [String] = []
        /// The stores that are late or overloaded, and not replaced yet. `write` waits for them.
        var lagging: [NodeID] = []
        var overloaded: [NodeID] = []
        /// The progress of the call to each store, and the estimates for calls of its size.
        var calls: [NodeID: (progress: CallProgress, scores: StoreScores)] = [:]
        var isOpen = true
    }

    /// Whether writes are waiting for a network that is slow but works.
    var hasSlowNetwork: Bool {
        let now = self.environment.now
        return self.extraCopies.withLock { $0.hasSlowNetwork(at: now) }
    }

    /// Writes a chunk to as many stores as the layout requires, and returns once it is durable on
    /// all of them.
    package func store(
        _ chunk: PutChunkRequest, _ sealed: [[UInt8]], on loop: any EventLoop, deadline: Instant
    ) async throws -> Placed {
        try await self.store(all: [(chunk, .pieces(sealed))], on: loop, deadline: deadline)[0].get()
    }

    /// Does the same for chunks that fit into a `PutChunksRequest`, each with its own result.
    func store(
        all chunks: [Payload], on loop: any EventLoop, deadline: Instant
    ) async -> [Result<Placed, any Error>] {
        var results = [Result<Placed, any Error>?](repeating: nil, count: chunks.count)
        let whole = CallProgress(at: self.environment.now, deadline: deadline)
        // Probing costs extra round trips, so it begins only once a write was refused for space.
        if self.counters.refusedFull.value > 0, HealthMonitor(self.cluster).isNearlyFull {
            results = await chunks.concurrentMap {
                await self.tryFullest($0, on: loop, by: deadline)
            }
        }
        var reason = "no store in a second zone accepted a chunk"
        while true {
            let rest = results.indices.filter { results[$0] == nil }
            let tried = await self.attempt(rest.map { chunks[$0] }, on: loop, whole)
            for (index, result) in zip(rest, tried) { results[index] = result }
            guard results.contains(where: { $0 == nil }),
                self.environment.now + Self.zoneInterval < whole.deadline
            else { break }
            self.refreshZones()
            do { try await loop.sleep(for: Self.zoneInterval) } catch {
                reason = "the request was cancelled"
                break
            }
        }
        return results.map { $0 ?? .failure(AccessError.unavailable(reason)) }
    }

    /// Offers a chunk to the fullest of its stores, and returns a failure if too few have space.
    ///
    /// A refused write leaves orphans on the stores that have space, so retries would fill a new
    /// node before any chunk has moved there. If the fullest target accepts, the others will.
    private func tryFullest(
        _ chunk: Payload, on loop: any EventLoop, by deadline: Instant
    ) async -> Result<Placed, any Error>? {
        let cluster = self.cluster
        guard let layout = cluster.layout,
            let placed = try? self.place(chunk.request, in: layout, self.zones(of: layout))
        else { return nil }
        let (first, partition) = (placed.set.nodes, layout.partition(of: chunk.request.name))
        let spares = layout.handoffOrder(for: partition) { cluster.isLive($0) }
        var nodes: [NodeID] = first + spares.filter { !first.contains($0) }
        var reasons: [String] = []
        let end = min(deadline, self.environment.now + Self.zoneInterval)
        while nodes.count >= first.count {
            let free = await Array(nodes.prefix(first.count)).concurrentMap { node -> UInt64 in
                await cluster.storeStatus(of: node, by: end)?.freeBytes ?? UInt64.max
            }
            let node = nodes.remove(at: free.firstIndex(of: free.min() ?? 0) ?? 0)
            let probe = CallProgress(at: self.environment.now, deadline: end)
            let outcomes = await self.send([chunk], to: node, StoreScores(), probe, on: loop)
            guard case .full = outcomes[0] else { return nil }
            reasons.append("node \(node): disk full")
        }
        self.counters.refusedFull.add()
        let reason = reasons.joined(separator: "; ")
        return .failure(
            AccessError.diskFull("too few stores have free space for a chunk: \(reason)"))
    }

    private func zones(of layout: Layout) -> ZoneRule {
        ZoneRule(layout, down: self.cluster.storesInDownZones)
    }

    /// Fetches group 0's tables in the background, once for all waiting writes.
    private func refreshZones() {
        let (now, cluster) = (self.environment.now, self.cluster)
        let isDue = self.lastRefresh.withLock { last in
            if let last, now - last < Self.zoneInterval { return false }
            last = now
            return true
        }
        guard isDue else { return }
        cluster.loop.spawn {
            do { try await cluster.refreshTables(by: now + cluster.settings.callTimeout) } catch {}
        }
    }

    /// Returns `nil` for a chunk that only one zone could store.
    private func attempt(
        _ chunks: [Payload], on loop: any EventLoop, _ whole: CallProgress
    ) async -> [Result<Placed, any Error>?] {
        guard let layout = self.cluster.layout else {
            let error = AccessError.unavailable("this node has not loaded the layout yet")
            return chunks.map { _ in .failure(error) }
        }
        let zones = self.zones(of: layout)
        var results = [Result<Placed, any Error>?](repeating: nil, count: chunks.count)
        var writes: [RunningWrite] = []
        for (index, chunk) in chunks.enumerated() {
            do {
                let (homes, set) = try self.place(chunk.request, in: layout, zones)
                guard zones.allows(set.nodes) else { continue }
                var state = RunningWrite(
                    index: index, homes: homes, zones: zones, name: chunk.request.name,
                    write: ChunkWrite(set, homes: homes, zones: zones),
                    attempt: .init(at: self.environment.now))
                state.unsent = state.write.start()
                self.extraCopies.withLock { $0.writeBegan() }
                writes.append(state)
            } catch { results[index] = .failure(error) }
        }
        await self.run(&writes, of: chunks, in: layout, on: loop, whole)
        for state in writes {
            do {
                guard let placed = try self.result(of: state, in: layout) else { continue }
                results[state.index] = .success(placed)
            } catch { results[state.index] = .failure(error) }
        }
        return results
    }

    /// Makes calls until no write is open.
    private func run(
        _ writes: inout [RunningWrite], of chunks: [Payload], in layout: Layout,
        on loop: any EventLoop, _ whole: CallProgress
    ) async {
        let began = self.environment.now
        // Without another store, no lateness could change anything, so there is no race to run.
        if self.isOnlyStore(in: layout) {
            for call in self.takeCalls(from: &writes, of: chunks, within: whole) {
                let outcomes = await self.send(
                    call.chunks, to: call.node, call.scores, call.progress, on: loop)
                self.apply(outcomes, at: call.places, to: &writes, in: layout)
            }
            _ = self.advance(&writes, in: layout, since: began)
            return
        }
        await withTaskGroup(of: Event.self) { group in
            var isRetryScheduled = false
            while writes.contains(where: { $0.isOpen }) {
                for call in self.takeCalls(from: &writes, of: chunks, within: whole) {
                    let (node, places, scores) = (call.node, call.places, call.scores)
                    group.addTask {
                        .outcomes(
                            await self.send(call.chunks, to: node, scores, call.progress, on: loop),
                            of: places)
                    }
                    // Every call races a timer. The timer doesn't cancel the call, whose copy still
                    // counts if it arrives; it only reports the store as late.
                    let timeout =
                        self.cluster.isSuspect(node) || RarePath.lateChunkWrite.isForced
                        ? .zero : scores.timeout(with: node, at: self.environment.now)
                    group.addTask {
                        do { try await loop.sleep(for: timeout) } catch {}
                        return .outcomes(places.map { _ in .late(node) }, of: places)
                    }
                }
                guard let event = await group.next() else { break }
                switch event {
                case .retry: isRetryScheduled = false
                case .outcomes(let outcomes, let places):
                    self.apply(outcomes, at: places, to: &writes, in: layout)
                }
                let mustPoll = self.advance(&writes, in: layout, since: began)
                guard mustPoll, !isRetryScheduled, !Task.isCancelled else { continue }
                isRetryScheduled = true
                group.addTask {
                    do { try await loop.sleep(for: Self.retryInterval) } catch {}
                    return .retry
                }
            }
            // Stores that haven't responded may end up with a surplus copy, which is harmless.
            group.cancelAll()
        }
    }

    /// Groups the unsent copies by store.
    private func takeCalls(
        from writes: inout [RunningWrite], of chunks: [Payload], within whole: CallProgress
    ) -> [Call] {
        var calls: [(node: NodeID, places: [Int])] = []
        for place in writes.indices where writes[place].isOpen {
            for node in exchange(&writes[place].unsent, with: []) {
                if !writes[place].homes.contains(node) { self.counters.handoffWrites.add() }
                let index = calls.partitioningIndex { $0.node >= node }
                if index < calls.count, calls[index].node == node {
                    calls[index].places.append(place)
                } else {
                    calls.insert((node, [place]), at: index)
                }
            }
        }
        return calls.map { node, places -> Call in
            let sent = places.map { chunks[writes[$0].index] }
            let size = sent.reduce(0) { $0 + $1.request.sealedBytes }
            let scores = self.scores[SizeClass(sealedBytes: size).rawValue]
            let progress = CallProgress(at: self.environment.now, within: whole)
            for place in places { writes[place].calls[node] = (progress, scores) }
            return Call(
                node: node, places: places, chunks: sent, scores: scores, progress: progress)
        }
    }

    private func apply(
        _ outcomes: [SendOutcome], at places: [Int], to writes: inout [RunningWrite],
        in layout: Layout
    ) {
        for (place, outcome) in zip(places, outcomes) where writes[place].isOpen {
            let sends = self.apply(outcome, to: &writes[place], in: layout)
            writes[place].unsent += sends
        }
    }

    /// Advances the open writes, and returns whether time alone can advance any of them further.
    private func advance(_ writes: inout [RunningWrite], in layout: Layout, since began: Instant)
        -> Bool
    {
        var mustPoll = false
        for place in writes.indices where writes[place].isOpen {
            if self.advance(&writes[place], in: layout, since: began) { mustPoll = true }
        }
        return mustPoll
    }

    /// Replaces a write's lagging stores, or ends it. Returns whether time alone can advance it.
    private func advance(
        _ state: inout RunningWrite, in layout: Layout, since began: Instant
    ) -> Bool {
        let sends = self.replaceLagging(in: &state)
        state.unsent += sends
        // All copies so far are in one zone. That suffices only once group 0 has committed that the
        // other zones are down, so keep asking it.
        if self.environment.now - began >= Self.zoneInterval, state.holders.count > 1,
            !state.zones.allows(state.holders)
        {
            self.refreshZones()
            state.write.zonesChanged(to: self.zones(of: layout))
        }
        // Three stores have no stand-in, so repair creates the copy of one that is stuck.
        let maySettle = state.holders.count >= layout.minCopies && !state.write.lacksZone
        let settles = maySettle && self.awaitsOnlyStuckStores(state)
        state.isOpen = !settles && Self.isOpen(state, in: layout)
        return state.isOpen && (maySettle || !state.lagging.isEmpty || state.write.lacksZone)
    }

    private func result(of state: RunningWrite, in layout: Layout) throws -> Placed? {
        var reason: String { state.reasons.joined(separator: "; ") }
        switch state.write.outcome {
        case .durable(let holders, let exceptions):
            let isAtHome = exceptions.isEmpty && holders.count == layout.replicaCount
            return (holders, isAtHome ? layout.version : .none)
        case .diskFull:
            self.counters.refusedFull.add()
            throw AccessError.diskFull("too few stores have free space for a chunk: \(reason)")
        case .unavailable, .undecided:
            // A missing zone comes first: enough copies in one zone must not count as success.
            if state.write.lacksZone { return nil }
            if state.holders.count >= layout.minCopies { return (state.holders.sorted(), .none) }
            let reachable = Set(state.holders + state.overloaded + state.write.waiting)
            // There are enough stores, but they are busy, so report overload and not an outage.
            if !state.overloaded.isEmpty, reachable.count >= layout.minCopies {
                let context = TenantContext.current
                context.meter?.record(.refused, of: .stores, by: context.tenant)
                throw OverloadError(.stores)
            }
            throw AccessError.unavailable("too few stores accepted a chunk: \(reason)")
        }
    }

    private func apply(
        _ outcome: SendOutcome, to state: inout RunningWrite, in layout: Layout
    ) -> ChunkWrite.Sends {
        // The spares are computed only when one may be needed, from the stores that are live now.
        if case .stored = outcome {
        } else {
            let (partition, down) = (layout.partition(of: state.name), state.zones.down)
            state.write.offer(
                spares: layout.handoffOrder(for: partition) {
                    self.cluster.isLive($0) && !down.contains($0)
                })
        }
        switch outcome {
        case .stored(let node):
            state.holders.append(node)
            state.attempt.stored(at: self.environment.now, isLocal: node == self.cluster.node)
            return state.write.stored(by: node)
        case .failed(let node, let reason):
            state.reasons.append("node \(node): \(reason)")
            return state.write.failed(node)
        case .full(let node):
            state.reasons.append("node \(node): disk full")
            return state.write.refusedFull(node)
        case .overloaded(let node):
            state.reasons.append("node \(node): overloaded")
            state.overloaded.append(node)
            state.lagging.append(node)
        case .late(let node):
            guard state.write.waiting.contains(node), !state.lagging.contains(node) else { break }
            if let call = state.calls[node], !call.progress.isMoving(at: self.environment.now) {
                call.scores.markSuspect(by: node, at: self.environment.now)
            }
            // A node that answers no calls at all isn't just busy.
            if self.cluster.isSuspect(node) { return state.write.markLate(node) }
            state.lagging.append(node)
        }
        return []
    }

    /// Returns stand-ins for the lagging stores, as far as `ExtraCopies` allows.
    private func replaceLagging(in state: inout RunningWrite) -> ChunkWrite.Sends {
        var sends: ChunkWrite.Sends = []
        for node in exchange(&state.lagging, with: []) {
            let hasRefused = state.overloaded.contains(node)
            let (now, call) = (self.environment.now, hasRefused ? nil : state.calls[node])
            let moved = call?.progress.isMoving(at: now) == true ? call?.progress.lastMoved : nil
            let isAllowed = self.extraCopies.withLock { copies -> Bool in
                if let moved {
                    return copies.allowsReplacingSlow(node, moved: moved, state.attempt, at: now)
                }
                return copies.allowsReplacing(
                    node, hasRefused: hasRefused, in: state.write, state.attempt, at: now)
            }
            if isAllowed, moved != nil { call?.scores.markSuspect(by: node, at: now) }
            guard isAllowed else {
                state.lagging.append(node)
                continue
            }
            sends += hasRefused ? state.write.failed(node) : state.write.markLate(node)
        }
        return sends
    }

    private func awaitsOnlyStuckStores(_ state: RunningWrite) -> Bool {
        let now = self.environment.now
        return self.extraCopies.withLock { copies in
            state.write.waiting.allSatisfy { copies.isStuck($0, state.attempt, at: now) }
        }
    }

    /// Returns whether more responses can change a write's result.
    ///
    /// A store that lost power or is cut off counts as live, so a cluster of three finds out only
    /// during the write that it must settle for `Layout.minCopies`.
    private static func isOpen(_ state: RunningWrite, in layout: Layout) -> Bool {
        let waiting = state.write.waiting
        return switch state.write.outcome {
        case .undecided: !state.holders.isEmpty || !waiting.allSatisfy(state.overloaded.contains)
        case .durable, .diskFull: false
        case .unavailable:
            !waiting.isEmpty && state.holders.count + waiting.count >= layout.minCopies
        }
    }

    /// Chooses a chunk's stores. Fails early if they are too few, or nothing could be committed.
    private func place(
        _ chunk: PutChunkRequest, in layout: Layout, _ zones: ZoneRule
    ) throws -> (homes: [NodeID], set: WriteSet) {
        if let group = self.cluster.group(owning: chunk.slot), self.cluster.isCutOff(from: group) {
            throw AccessError.unavailable("cannot reach a leader of group \(group)")
        }
        let partition = chunk.name.partition(partitionBits: layout.partitionBits)
        let down = zones.down
        let isLive = { (node: NodeID) in self.cluster.isLive(node) && !down.contains(node) }
        switch layout.chooseWriteSet(for: partition, isLive: isLive) {
        case .write(let set): return (layout.homes(of: partition), set)
        case .refused(let live, let needed):
            throw AccessError.unavailable(
                "only \(live) stores are reachable; \(needed) are required")
        }
    }
}
