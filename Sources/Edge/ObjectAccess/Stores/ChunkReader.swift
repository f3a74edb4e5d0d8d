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
///
/// Each chunk has its own state machine. The requests that are due at one store share a call.
final class ChunkReader: Sendable {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let badCopies: BadCopyReporter
    private let counters: StoreCounters
    /// The read latency of each store. Batches have their own, or they would all seem late.
    private let scores = (single: StoreScores(), batches: StoreScores())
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

    /// A store's response for one chunk, and the frames.
    private typealias Answer = (ReadChunkResponse, [[UInt8]])

    private enum Event: Sendable {
        case answered(call: Int, Result<[Answer], any Error>)
        /// The store has exceeded its 95th percentile latency.
        case late(call: Int)
        case overdue(call: Int)
    }

    private struct RunningRead {
        let chunk: ChunkReference
        var read: ChunkRead
        var assembly: FrameAssembly
        var unsent: ChunkRead.Request?
    }

    private struct Call: Sendable {
        let node: NodeID
        let began: Instant
        /// What is asked, and the position of each part's read.
        var parts: [(place: Int, chunk: ChunkReference, frames: Range<Int>)] = []
        var isAnswered = false

        /// Returns the positions of the reads that still wait for this call.
        func waiting(among reads: [RunningRead]) -> [Int] {
            self.parts.map { $0.place }.filter {
                reads[$0].read.outcome == .undecided && reads[$0].read.isWaiting(for: self.node)
            }
        }
    }

    /// Reads and authenticates consecutive frames, each from the first copy that responds. Tries
    /// the chunk's homes and the manifest's holders first, and then the holders in the chunk's row.
    ///
    /// - Parameter slot: The slot of the chunk's bucket.
    func read(
        _ wanted: FrameRequest, in slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        try await self.read(all: [wanted], in: slot, on: loop, deadline: deadline)[0].get()
    }

    /// Does the same for requests that fit into a `ReadChunksRequest`, each with its own result.
    func read(
        all wanted: [FrameRequest], in slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async -> [Result<VerifiedFrames, any Error>] {
        let scores = wanted.count > 1 ? self.scores.batches : self.scores.single
        let copies = wanted.map { self.rankedCopies(of: $0.chunk, by: scores) }
        var results = await self.run(wanted, from: copies, in: slot, scores, loop, deadline)
        for (index, result) in results.enumerated() {
            guard case .failure(let error) = result, case AccessError.unreadable = error else {
                continue
            }
            let key = ChunkKey(slot: slot, name: wanted[index].chunk.name)
            let others = await self.holders(of: key, deadline: deadline)
                .filter { !copies[index].contains($0) }
            guard !others.isEmpty else { continue }
            self.counters.chunksFoundByRow.add()
            let all = self.ranked(others, by: scores) + copies[index]
            let again = await self.run(
                [wanted[index]], from: [all], in: slot, scores, loop, deadline)
            results[index] = again[0]
        }
        return results
    }

    /// Returns the holders in the chunk's row, or none if metadata is unavailable.
    private func holders(of key: ChunkKey, deadline: Instant) async -> [NodeID] {
        do throws(ClusterError) {
            guard case .present(let row) = try await self.cluster.state(of: key, deadline: deadline)
            else { return [] }
            return row.nodes
        } catch { return [] }
    }

    /// Makes calls until every read is decided.
    private func run(
        _ wanted: [FrameRequest], from copies: [[NodeID]], in slot: Slot, _ scores: StoreScores,
        _ loop: any EventLoop, _ deadline: Instant
    ) async -> [Result<VerifiedFrames, any Error>] {
        var reads = zip(wanted, copies).map { request, nodes -> RunningRead in
            var read = ChunkRead(request.frames, copies: nodes)
            let first = read.start()
            return RunningRead(
                chunk: request.chunk, read: read, assembly: FrameAssembly(request), unsent: first)
        }
        var calls: [Call] = []
        self.hedges.withLock { $0.requestBegan() }
        await withTaskGroup(of: Event.self) { group in
            func schedule(_ event: Event, after span: Duration) {
                group.addTask {
                    do { try await loop.sleep(for: span) } catch {}
                    return event
                }
            }
            while reads.contains(where: { $0.read.outcome == .undecided }) {
                for call in self.takeCalls(from: &reads) {
                    let number = calls.count
                    calls.append(call)
                    group.addTask {
                        do {
                            let answers = try await self.send(call, on: loop, by: deadline)
                            return .answered(call: number, .success(answers))
                        } catch { return .answered(call: number, .failure(error)) }
                    }
                    schedule(.late(call: number), after: scores.readTimeout(with: call.node).hedge)
                }
                guard let event = await group.next() else { break }
                switch event {
                case .answered(let number, let answers):
                    calls[number].isAnswered = true
                    self.take(answers, to: calls[number], &reads, scores)
                case .late(let number):
                    let (node, waiting) = (calls[number].node, calls[number].waiting(among: reads))
                    guard !waiting.isEmpty else { continue }
                    self.hedge(node, for: waiting, &reads)
                    let timeout = scores.readTimeout(with: node)
                    schedule(.overdue(call: number), after: timeout.overdue - timeout.hedge)
                case .overdue(let number):
                    let node = calls[number].node
                    for place in calls[number].waiting(among: reads) {
                        scores.markSuspect(by: node, at: self.environment.now)
                        self.counters.copiesOverdue.add()
                        reads[place].unsent = reads[place].read.markOverdue(node)
                    }
                }
            }
            group.cancelAll()
        }
        let now = self.environment.now
        for call in calls where !call.isAnswered {
            scores.outpaced(call.node, after: now - call.began, at: now)
        }
        return reads.map { self.conclude($0, in: slot, on: loop) }
    }

    /// Groups the unsent requests by store.
    private func takeCalls(from reads: inout [RunningRead]) -> [Call] {
        var calls: [Call] = []
        for place in reads.indices {
            guard let ask = reads[place].unsent.take() else { continue }
            let call = calls.firstIndex { $0.node == ask.node } ?? calls.count
            if call == calls.count {
                calls.append(Call(node: ask.node, began: self.environment.now))
            }
            calls[call].parts.append((place, reads[place].chunk, ask.frames))
        }
        return calls
    }

    private func take(
        _ answers: Result<[Answer], any Error>, to call: Call, _ reads: inout [RunningRead],
        _ scores: StoreScores
    ) {
        let (node, now) = (call.node, self.environment.now)
        var isObserved = false
        for (index, part) in call.parts.enumerated() {
            let (place, chunk, frames) = part
            guard reads[place].read.outcome == .undecided else { continue }
            let failure: ChunkError
            switch answers.map({ $0[index] }) {
            case .success((.found(let size, let lengths), let body))
            where size == chunk.sealedLength:
                if !isObserved { scores.observe(node, now - call.began, at: now) }
                isObserved = true
                let sizes = lengths.map { Int($0) }
                let bad = reads[place].assembly.take(frames, lengths: sizes, body: body)
                self.note(bad)
                reads[place].unsent = reads[place].read.answered(by: node, bad: bad)
                continue
            case .success((.found, _)):
                failure = .notAuthentic(chunk.name, frame: frames.lowerBound)
            case .success((.missing, _)): failure = .missing(chunk.name)
            case .success((.device(let reason), _)):
                failure = .device(chunk.name, reason: reason)
                scores.markSuspect(by: node, at: now)
            case .failure(let error):
                failure = .unreachable(chunk.name, node)
                if (error as? CallError)?.isLocal != true { scores.markSuspect(by: node, at: now) }
            }
            self.counters.copiesFailed.add()
            reads[place].unsent = reads[place].read.failed(node, failure)
        }
    }

    /// Reports a read's bad copies, and returns its frames if all have arrived.
    private func conclude(
        _ state: RunningRead, in slot: Slot, on loop: any EventLoop
    ) -> Result<VerifiedFrames, any Error> {
        let name = state.chunk.name
        for node in state.read.badCopies {
            self.counters.copiesNeedingRepair.add()
            let key = ChunkKey(slot: slot, name: name)
            self.badCopies.report(.init(chunk: key, node: node), on: loop)
        }
        switch state.read.outcome {
        case .complete: return .success(state.assembly.finish())
        case .undecided:
            return .failure(AccessError.unavailable("the read of chunk \(name) was cancelled"))
        case .unreadable(let errors):
            let reasons = errors.sorted { $0.key < $1.key }.map { "node \($0): \($1)" }
            return .failure(
                AccessError.unreadable(
                    "no copy of chunk \(name) can be read: " + reasons.joined(separator: "; ")))
        }
    }

    /// Asks other copies for what a late call lacks, unless the hedge budget is exhausted.
    private func hedge(_ node: NodeID, for places: [Int], _ reads: inout [RunningRead]) {
        guard places.contains(where: { reads[$0].read.canHedge }) else { return }
        guard self.hedges.withLock({ $0.takeHedge() }) else {
            return self.counters.hedgesDenied.add()
        }
        for place in places {
            guard let ask = reads[place].read.markLate(node) else { continue }
            self.counters.hedgedReads.add()
            reads[place].unsent = ask
        }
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

    /// Makes a call, and returns an answer for each of its parts.
    private func send(_ call: Call, on loop: any EventLoop, by deadline: Instant) async throws
        -> [Answer]
    {
        let node = call.node
        let requests = call.parts.map { ReadChunkRequest(name: $0.chunk.name, frames: $0.frames) }
        self.counters.calls.add()
        guard node == self.cluster.node, let read = self.localStore.withLock({ $0.read }) else {
            let head = ReadChunksRequest(chunks: requests).encoded
            let response = try await self.cluster.peers.call(
                node, PeerRequest(kind: StoreCallKind.readChunks, head: head), lane: .bulk,
                deadline: deadline)
            let answers = try ReadChunksResponse(decoding: response.head).chunks
            guard answers.count == requests.count else {
                throw CallError.malformed(.invalid(field: "chunks", offset: 0))
            }
            return Array(zip(answers, response.body.divided(into: answers.map { $0.sealedBytes })))
        }
        // A system call can't be interrupted, so it runs in a task that a hedge can leave behind.
        let result = OneShot<[(ReadChunkResponse, [UInt8])]>()
        let task = loop.spawn { result.send(await read(requests)) }
        guard let found = await result.receive(on: loop, by: deadline) else {
            task.cancel()
            throw Task.isCancelled
                ? CallError.cancelled(mayHaveRun: true) : .deadlineExceeded(mayHaveRun: true)
        }
        return found.map { ($0.0, [$0.1]) }
    }

    /// Returns the nodes that should have a copy according to the layout and the manifest, best
    /// first.
    private func rankedCopies(of chunk: ChunkReference, by scores: StoreScores) -> [NodeID] {
        let homes = self.cluster.layout?.homes(of: chunk.name) ?? []
        let candidates = homes + chunk.holders.filter { !homes.contains($0) }
        return self.ranked(candidates, by: scores) {
            homes.contains($0) && chunk.holders.contains($0)
        }
    }

    private func ranked(
        _ candidates: [NodeID], by scores: StoreScores, isLikely: (NodeID) -> Bool = { _ in true }
    ) -> [NodeID] {
        var standings = scores.standings(of: candidates, at: self.environment.now)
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
