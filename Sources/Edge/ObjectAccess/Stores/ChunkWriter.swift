import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// Sends chunks to stores. This is the I/O shell of the `ChunkWrite` state machine.
package final class ChunkWriter: Sendable {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let counters: StoreCounters
    /// The write latency of each store, per size class. With a single estimate, large chunks would
    /// hide a store that is slow with small ones, and small chunks would make every large one seem
    /// late.
    private let scores = SizeClass.allCases.map { _ in StoreScores() }
    private let extraCopies = Mutex(ExtraCopies())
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

    private func scores(of chunk: PutChunkRequest) -> StoreScores {
        self.scores[SizeClass(sealedBytes: chunk.sealedBytes).rawValue]
    }

    package init(
        environment: any Environment, cluster: ClusterClient, counters: StoreCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.counters = counters
    }

    private enum SendOutcome: Sendable {
        case stored(NodeID)
        case failed(NodeID, String)
        case full(NodeID)
        case overloaded(NodeID)
        case late(NodeID)
        case retry
    }

    /// A write, and what its stores have answered.
    private struct RunningWrite {
        var write: ChunkWrite
        var attempt: ExtraCopies.Attempt
        var holders: [NodeID] = []
        var reasons: [String] = []
        /// The stores that are late or overloaded, and not replaced yet. `write` waits for them.
        var lagging: [NodeID] = []
        var overloaded: [NodeID] = []
        var isRetryScheduled = false
    }

    /// Writes a chunk to as many stores as the layout requires, and returns once it is durable on
    /// all of them. `placedBy` is the layout version, or `.none` if a home has no copy yet.
    func write(
        _ chunk: SealedChunk, slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async throws -> (reference: ChunkReference, placedBy: LayoutVersion) {
        let put = PutChunkRequest(name: chunk.name, slot: slot, frames: chunk.frames)
        let stored = try await self.store(put, chunk.sealed, on: loop, deadline: deadline)
        let reference = ChunkReference(
            name: chunk.name, plainLength: UInt32(chunk.plainBytes),
            sealedLength: UInt32(chunk.sealedBytes), checksum: chunk.frames.checksum,
            holders: stored.holders)
        return (reference, stored.placedBy)
    }

    /// Like `write`, for a chunk of which only the sealed frames are known.
    package func store(
        _ chunk: PutChunkRequest, _ sealed: [[UInt8]], on loop: any EventLoop, deadline: Instant
    ) async throws -> (holders: [NodeID], placedBy: LayoutVersion) {
        while true {
            if let stored = try await self.attempt(chunk, sealed, on: loop, deadline: deadline) {
                return stored
            }
            guard self.environment.now + Self.zoneInterval < deadline else {
                throw AccessError.unavailable("no store in a second zone accepted a chunk")
            }
            self.refreshZones()
            do { try await loop.sleep(for: Self.zoneInterval) } catch {
                throw AccessError.unavailable("the request was cancelled")
            }
        }
    }

    private func zones(of layout: Layout) -> ZoneRule {
        ZoneRule(layout, down: Set(self.cluster.nodes.lazy.filter(\.isZoneDown).map(\.id)))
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
            do throws(ClusterError) {
                try await cluster.refreshTables(by: now + cluster.settings.callTimeout)
            } catch {}
        }
    }

    /// Returns `nil` if only one zone could store the chunk.
    private func attempt(
        _ chunk: PutChunkRequest, _ sealed: [[UInt8]], on loop: any EventLoop, deadline: Instant
    ) async throws -> (holders: [NodeID], placedBy: LayoutVersion)? {
        let (layout, partition, set) = try self.place(chunk)
        let (zones, began) = (self.zones(of: layout), self.environment.now)
        guard zones.allows(set.nodes) else { return nil }
        let homes = layout.homes(of: partition)
        let scores = self.scores(of: chunk)
        var state = RunningWrite(
            write: ChunkWrite(set, homes: homes, zones: zones),
            attempt: .init(at: self.environment.now))
        self.extraCopies.withLock { $0.writeBegan() }
        await withTaskGroup(of: SendOutcome.self) { group in
            func send(to nodes: [NodeID]) {
                for node in nodes {
                    if !homes.contains(node) { self.counters.handoffWrites.add() }
                    group.addTask { await self.send(chunk, sealed, to: node, deadline: deadline) }
                    let timeout =
                        self.cluster.isSuspect(node) || RarePath.lateChunkWrite.isForced
                        ? .zero : scores.timeout(with: node, at: self.environment.now)
                    group.addTask {
                        do { try await loop.sleep(for: timeout) } catch {}
                        return .late(node)
                    }
                }
            }
            send(to: state.write.start())
            while Self.isOpen(state, in: layout), let outcome = await group.next() {
                send(to: self.apply(outcome, to: &state, scores))
                send(to: self.replaceLagging(in: &state))
                if self.environment.now - began >= Self.zoneInterval, state.holders.count > 1,
                    !zones.allows(state.holders)
                {
                    self.refreshZones()
                    state.write.zonesChanged(to: self.zones(of: layout))
                }
                // Three stores have no stand-in, so repair creates the copy of one that is stuck.
                let maySettle = state.holders.count >= layout.minCopies && !state.write.lacksZone
                if maySettle, self.awaitsOnlyStuckStores(state) { break }
                let mustPoll = maySettle || !state.lagging.isEmpty || state.write.lacksZone
                guard mustPoll, !state.isRetryScheduled, !Task.isCancelled else {
                    continue
                }
                state.isRetryScheduled = true
                group.addTask {
                    do { try await loop.sleep(for: Self.retryInterval) } catch {}
                    return .retry
                }
            }
            // Stores that haven't responded may end up with a surplus copy, which is harmless.
            group.cancelAll()
        }
        return try self.result(of: state, in: layout)
    }

    private func result(
        of state: RunningWrite, in layout: Layout
    ) throws -> (holders: [NodeID], placedBy: LayoutVersion)? {
        let reason = state.reasons.joined(separator: "; ")
        switch state.write.outcome {
        case .durable(let holders, let exceptions):
            let isAtHome = exceptions.isEmpty && holders.count == layout.replicaCount
            return (holders, isAtHome ? layout.version : .none)
        case .diskFull:
            self.counters.refusedFull.add()
            throw AccessError.diskFull("too few stores have free space for a chunk: \(reason)")
        case .unavailable, .undecided:
            if state.write.lacksZone { return nil }
            if state.holders.count >= layout.minCopies { return (state.holders.sorted(), .none) }
            let reachable = Set(state.holders + state.overloaded + state.write.waiting)
            if !state.overloaded.isEmpty, reachable.count >= layout.minCopies {
                let context = TenantContext.current
                context.meter?.record(.refused, of: .stores, by: context.tenant)
                throw OverloadError(.stores)
            }
            throw AccessError.unavailable("too few stores accepted a chunk: \(reason)")
        }
    }

    private func apply(
        _ outcome: SendOutcome, to state: inout RunningWrite, _ scores: StoreScores
    ) -> ChunkWrite.Sends {
        switch outcome {
        case .stored(let node):
            state.holders.append(node)
            state.attempt.stored(at: self.environment.now)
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
            scores.markSuspect(by: node, at: self.environment.now)
            // A node that answers no calls at all isn't just busy.
            if self.cluster.isSuspect(node) { return state.write.markLate(node) }
            state.lagging.append(node)
        case .retry: state.isRetryScheduled = false
        }
        return []
    }

    /// Returns stand-ins for the lagging stores, as far as `ExtraCopies` allows.
    private func replaceLagging(in state: inout RunningWrite) -> ChunkWrite.Sends {
        var sends: ChunkWrite.Sends = []
        for node in exchange(&state.lagging, with: []) {
            let hasRefused = state.overloaded.contains(node)
            let isAllowed = self.extraCopies.withLock {
                $0.allowsReplacing(
                    node, hasRefused: hasRefused, in: state.write, state.attempt,
                    at: self.environment.now)
            }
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
    private func place(_ chunk: PutChunkRequest) throws -> (Layout, Partition, WriteSet) {
        guard let layout = self.cluster.layout else {
            throw AccessError.unavailable("this node has not loaded the layout yet")
        }
        if let group = self.cluster.group(owning: chunk.slot), self.cluster.isCutOff(from: group) {
            throw AccessError.unavailable("cannot reach a leader of group \(group)")
        }
        let partition = chunk.name.partition(partitionBits: layout.partitionBits)
        let down = self.zones(of: layout).down
        let isLive = { (node: NodeID) in self.cluster.isLive(node) && !down.contains(node) }
        switch layout.chooseWriteSet(for: partition, isLive: isLive) {
        case .write(let set): return (layout, partition, set)
        case .refused(let live, let needed):
            throw AccessError.unavailable(
                "only \(live) stores are reachable; \(needed) are required")
        }
    }

    private func send(
        _ chunk: PutChunkRequest, _ sealed: [[UInt8]], to node: NodeID, deadline: Instant
    ) async -> SendOutcome {
        let request = PeerRequest(
            kind: StoreCallKind.putChunk, head: chunk.encoded, body: sealed, isSealed: true)
        let begun = self.environment.now
        self.extraCopies.withLock { $0.sent(to: node, at: begun) }
        let response: PeerResponse
        do throws(CallError) {
            response = try await self.cluster.peers.call(
                node, request, lane: .bulk, deadline: deadline)
        } catch {
            return error == .overloaded ? .overloaded(node) : .failed(node, "\(error)")
        }
        do throws(FormatError) {
            let answer = try PutChunkResponse(decoding: response.head)
            switch answer {
            case .stored: break
            case .full: return .full(node)
            case .overloaded: return .overloaded(node)
            case .checksumMismatch: return .failed(node, "checksum mismatch in transit")
            case .device(let reason): return .failed(node, "device error: \(reason)")
            }
        } catch {
            return .failed(node, "malformed response: \(error)")
        }
        let now = self.environment.now
        self.scores(of: chunk).observe(node, now - begun, at: now)
        self.extraCopies.withLock { $0.stored(by: node) }
        return .stored(node)
    }
}
