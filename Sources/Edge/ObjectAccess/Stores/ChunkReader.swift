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

/// Fetches frames from stores. This is the I/O shell of the `ChunkRead` state machine.
final class ChunkReader: Sendable {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let badCopies: BadCopyReporter
    private let counters: StoreCounters
    /// The read latency of each store.
    private let scores = StoreScores()
    private let hedges = Mutex(HedgeBudget())
    let localStore = Mutex(LocalStore())

    init(
        environment: any Environment, cluster: ClusterClient, counters: StoreCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.badCopies = BadCopyReporter(cluster: cluster, counters: counters)
        self.counters = counters
    }

    private enum Event: Sendable {
        /// The encrypted size of each requested frame, and their bytes.
        case answered(NodeID, lengths: [Int], body: [[UInt8]])
        case failed(NodeID, ChunkError, isStoreFailure: Bool)
        /// The store has exceeded its 95th percentile latency.
        case late(NodeID)
        case overdue(NodeID)
    }

    /// Reads and authenticates consecutive frames, each from the first copy that responds. Tries
    /// the chunk's homes and the manifest's holders first, and then the holders in the chunk's row.
    ///
    /// - Parameter slot: The slot of the chunk's bucket.
    func read(
        _ wanted: FrameRequest, in slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        let key = ChunkKey(slot: slot, name: wanted.chunk.name)
        let copies = self.rankedCopies(of: wanted.chunk)
        do {
            return try await self.read(wanted, key, from: copies, on: loop, deadline: deadline)
        } catch {
            guard case AccessError.unreadable = error else { throw error }
            let others = await self.holders(of: key, deadline: deadline)
                .filter { !copies.contains($0) }
            guard !others.isEmpty else { throw error }
            self.counters.chunksFoundByRow.add()
            return try await self.read(
                wanted, key, from: self.ranked(others) + copies, on: loop, deadline: deadline)
        }
    }

    /// Returns the holders in the chunk's row, or none if metadata is unavailable.
    private func holders(of key: ChunkKey, deadline: Instant) async -> [NodeID] {
        do throws(ClusterError) {
            guard case .present(let row) = try await self.cluster.state(of: key, deadline: deadline)
            else { return [] }
            return row.nodes
        } catch { return [] }
    }

    private func read(
        _ wanted: FrameRequest, _ key: ChunkKey, from copies: [NodeID], on loop: any EventLoop,
        deadline: Instant
    ) async throws -> VerifiedFrames {
        let chunk = wanted.chunk
        var read = ChunkRead(wanted.frames, copies: copies)
        var assembly = FrameAssembly(wanted)
        /// Each request to a store, with the time it was sent.
        var asked: [(ask: ChunkRead.Request, at: Instant)] = []
        self.hedges.withLock { $0.requestBegan() }
        await withTaskGroup(of: Event.self) { group in
            func ask(_ next: ChunkRead.Request?) {
                guard let next else { return }
                asked.append((next, self.environment.now))
                group.addTask { await self.ask(next, of: chunk, on: loop, by: deadline) }
                let timeout = self.scores.readTimeout(with: next.node)
                group.addTask {
                    do { try await loop.sleep(for: timeout.hedge) } catch {}
                    return .late(next.node)
                }
            }
            ask(read.start())
            while read.outcome == .undecided, let event = await group.next() {
                switch event {
                case .answered(let node, let lengths, let body):
                    guard let entry = asked.first(where: { $0.ask.node == node }) else { continue }
                    let now = self.environment.now
                    self.scores.observe(node, now - entry.at, at: now)
                    let bad = assembly.take(entry.ask.frames, lengths: lengths, body: body)
                    self.note(bad)
                    ask(read.answered(by: node, bad: bad))
                case .failed(let node, let error, let isStoreFailure):
                    self.counters.copiesFailed.add()
                    if isStoreFailure {
                        self.scores.markSuspect(by: node, at: self.environment.now)
                    }
                    ask(read.failed(node, error))
                case .late(let node):
                    guard read.isWaiting(for: node) else { continue }
                    ask(self.hedge(node, &read))
                    let timeout = self.scores.readTimeout(with: node)
                    group.addTask {
                        do { try await loop.sleep(for: timeout.overdue - timeout.hedge) } catch {}
                        return .overdue(node)
                    }
                case .overdue(let node):
                    guard read.isWaiting(for: node) else { continue }
                    self.scores.markSuspect(by: node, at: self.environment.now)
                    self.counters.copiesOverdue.add()
                    ask(read.markOverdue(node))
                }
            }
            group.cancelAll()
        }
        self.report(read.badCopies, of: key, on: loop)
        try self.conclude(read, of: chunk.name, asked)
        return assembly.finish()
    }

    private func report(_ nodes: [NodeID], of key: ChunkKey, on loop: any EventLoop) {
        for node in nodes {
            self.counters.copiesNeedingRepair.add()
            self.badCopies.report(.init(chunk: key, node: node), on: loop)
        }
    }

    /// Throws unless every frame has arrived. Updates the latency of stores that haven't responded.
    private func conclude(
        _ read: ChunkRead, of name: ChunkName, _ asked: [(ask: ChunkRead.Request, at: Instant)]
    ) throws {
        switch read.outcome {
        case .complete:
            let now = self.environment.now
            for (ask, began) in asked where read.isWaiting(for: ask.node) {
                self.scores.outpaced(ask.node, after: now - began, at: now)
            }
        case .undecided:
            throw AccessError.unavailable("the read of chunk \(name) was cancelled")
        case .unreadable(let errors):
            let reasons = errors.sorted { $0.key < $1.key }.map { "node \($0): \($1)" }
            throw AccessError.unreadable(
                "no copy of chunk \(name) can be read: " + reasons.joined(separator: "; "))
        }
    }

    /// Returns a hedged request for a late store, or `nil` if no other store has a copy or the
    /// hedge budget is exhausted.
    private func hedge(_ node: NodeID, _ read: inout ChunkRead) -> ChunkRead.Request? {
        guard read.canHedge else { return nil }
        guard self.hedges.withLock({ $0.takeHedge() }) else {
            self.counters.hedgesDenied.add()
            return nil
        }
        guard let ask = read.markLate(node) else { return nil }
        self.counters.hedgedReads.add()
        return ask
    }

    private func note(_ bad: [(frame: Int, error: ChunkError)]) {
        guard !bad.isEmpty else { return }
        self.counters.copiesFailed.add()
        for (_, error) in bad {
            switch error {
            case .notAuthentic: self.counters.framesRefused.add()
            case .checksumMismatch: self.counters.framesCorrupt.add()
            case .missing, .device, .unreachable: break
            }
        }
    }

    private func ask(
        _ ask: ChunkRead.Request, of chunk: ChunkReference, on loop: any EventLoop,
        by deadline: Instant
    ) async -> Event {
        let (name, node) = (chunk.name, ask.node)
        let request = ReadChunkRequest(name: name, frames: ask.frames)
        do {
            switch try await self.send(request, to: node, on: loop, by: deadline) {
            case (.found(chunk.sealedLength, let lengths), let body):
                return .answered(node, lengths: lengths.map { Int($0) }, body: body)
            case (.found, _):
                let failure = ChunkError.notAuthentic(name, frame: ask.frames.lowerBound)
                return .failed(node, failure, isStoreFailure: false)
            case (.missing, _): return .failed(node, .missing(name), isStoreFailure: false)
            case (.device(let reason), _):
                return .failed(node, .device(name, reason: reason), isStoreFailure: true)
            }
        } catch {
            let isLocal = (error as? CallError)?.isLocal == true
            return .failed(node, .unreachable(name, node), isStoreFailure: !isLocal)
        }
    }

    private func send(
        _ request: ReadChunkRequest, to node: NodeID, on loop: any EventLoop, by deadline: Instant
    ) async throws -> (ReadChunkResponse, [[UInt8]]) {
        guard node == self.cluster.node, let read = self.localStore.withLock({ $0.read }) else {
            let response = try await self.cluster.peers.call(
                node, PeerRequest(kind: StoreCallKind.readChunk, head: request.encoded),
                lane: .bulk, deadline: deadline)
            return (try ReadChunkResponse(decoding: response.head), response.body)
        }
        // A system call can't be interrupted, so it runs in a task that a hedge can leave behind.
        let result = OneShot<(ReadChunkResponse, [UInt8])>()
        let task = loop.spawn { result.send(await read(request)) }
        guard let (response, frames) = await result.receive(on: loop, by: deadline) else {
            task.cancel()
            throw Task.isCancelled
                ? CallError.cancelled(mayHaveRun: true) : .deadlineExceeded(mayHaveRun: true)
        }
        return (response, [frames])
    }

    /// Returns the nodes that should have a copy according to the layout and the manifest, best
    /// first.
    private func rankedCopies(of chunk: ChunkReference) -> [NodeID] {
        let homes = self.cluster.layout?.homes(of: chunk.name) ?? []
        let candidates = homes + chunk.holders.filter { !homes.contains($0) }
        return self.ranked(candidates) { homes.contains($0) && chunk.holders.contains($0) }
    }

    private func ranked(
        _ candidates: [NodeID], isLikely: (NodeID) -> Bool = { _ in true }
    ) -> [NodeID] {
        var standings = self.scores.standings(of: candidates, at: self.environment.now)
        for place in standings.indices {
            let node = standings[place].node
            standings[place].isLocal = node == self.cluster.node
            standings[place].isLive = self.cluster.isLive(node) && !self.cluster.isSuspect(node)
            standings[place].isLikely = isLikely(node)
        }
        return ChunkRead.ranked(standings)
    }
}

extension CallError {
    /// Whether the call failed on this node, which says nothing about the store.
    fileprivate var isLocal: Bool {
        switch self {
        case .cancelled, .shuttingDown, .tooLarge, .responseTooLarge: true
        case .unreachable, .deadlineExceeded, .refused, .connectionLost, .overloaded, .malformed:
            false
        }
    }
}

/// The store in this process, if there is one.
struct LocalStore {
    var read: ObjectAccess.LocalRead?
}
