import CachePolicy
import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry

/// Fetches frames from stores. This is the I/O shell of the `ChunkRead` state machine.
///
/// Each chunk or data fragment has its own state machine. The requests that are due at one store
/// share a call.
final class ChunkReader: Sendable {
    let environment: any Environment
    let cluster: ClusterClient
    private let badCopies: BadCopyReporter
    private let locator: ChunkLocator
    let counters: StoreCounters
    /// The read latency of each store. Batches have their own, or they would all seem late.
    let scores = (single: StoreScores(), batches: StoreScores())
    private let hedges = Mutex(HedgeBudget())
    let localStore = Mutex(LocalStore())
    let streams = Mutex(SieveCache<ChunkName, ChunkStream>(capacityBytes: ChunkStream.maxCount))

    init(
        environment: any Environment, cluster: ClusterClient, counters: StoreCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.badCopies = BadCopyReporter(cluster: cluster, counters: counters)
        self.locator = ChunkLocator(cluster: cluster, environment: environment)
        self.counters = counters
    }

    /// A store's response for one chunk, and either the frames or their plaintext.
    struct Answer: Sendable {
        let head: ReadChunkResponse
        let body: [[UInt8]]
        var plain: [UInt8]?
    }

    private enum Event: Sendable {
        case answered(call: Int, Result<[Answer], any Error>)
        /// The store has exceeded its 95th percentile latency.
        case late(call: Int)
        case overdue(call: Int)
    }

    /// Where one attempt looks for a chunk.
    private enum ReadPlan: Equatable {
        case copies(Set<NodeID>)
        /// A node that forges checksums spoils decoding, so the last attempts each leave one out.
        case fragments(ErasureCode, ChunkRow, without: NodeID? = nil)
    }

    /// Enough for all plans, even if the chunk's row changes in between.
    private static let maxAttempts = 4 + ErasureCode.maxFragments

    private struct RunningRead {
        /// The position of the request that this read is a part of.
        let request: Int
        let target: ReadTarget
        var read: ChunkRead
        var unsent: ChunkRead.Request?
        var isAbandoned = false

        init(_ frames: Range<Int>, of target: ReadTarget, from copies: [NodeID], for request: Int) {
            (self.request, self.target) = (request, target)
            self.read = ChunkRead(frames, copies: copies)
            self.unsent = self.read.start()
        }
    }

    private struct ReadResult {
        var frames: Result<VerifiedFrames, any Error>
        var bad: [BadCopyReporter.BadCopy]

        var isAbandoned = false

        var isUnreadable: Bool {
            guard case .failure(let error) = self.frames, case AccessError.unreadable = error else {
                return false
            }
            return true
        }
    }

    private struct Call: Sendable {
        let node: NodeID
        let began: Instant
        let progress: CallProgress
        /// What is asked, and the position of each part's read.
        var parts: [(place: Int, target: ReadTarget, frames: Range<Int>)] = []
        var decryptions: [LocalReadRequest.Decrypt?] = []
        var isAnswered = false

        /// Returns the positions of the reads that still wait for this call.
        func waiting(among reads: [RunningRead]) -> [Int] {
            self.parts.map { $0.place }.filter {
                reads[$0].read.outcome == .undecided && reads[$0].read.isWaiting(for: self.node)
            }
        }
    }

    /// Reads and authenticates consecutive frames, each from the first copy that responds. Tries
    /// the chunk's homes and the manifest's holders first, unless it is probably coded, and then
    /// what the chunk's row lists.
    ///
    /// - Parameter slot: The slot of the chunk's bucket.
    func read(
        _ wanted: FrameRequest, in slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        let rows = await self.locator.rows(of: [wanted], in: slot, deadline: deadline)
        let whole = CallProgress(at: self.environment.now, deadline: deadline)
        if let frames = await self.stream(wanted, rows[0], in: slot, on: loop, whole) {
            return frames
        }
        return try await self.readHedged([wanted], rows, in: slot, loop, whole)[0].get()
    }

    /// Does the same for requests that fit into a `ReadChunksRequest`, each with its own result.
    func read(
        all wanted: [FrameRequest], in slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async -> [Result<VerifiedFrames, any Error>] {
        let rows = await self.locator.rows(of: wanted, in: slot, deadline: deadline)
        let whole = CallProgress(at: self.environment.now, deadline: deadline)
        return await self.readHedged(wanted, rows, in: slot, loop, whole)
    }

    private func readHedged(
        _ wanted: [FrameRequest], _ rows: [ChunkRow?], in slot: Slot, _ loop: any EventLoop,
        _ whole: CallProgress
    ) async -> [Result<VerifiedFrames, any Error>] {
        let scores = wanted.count > 1 ? self.scores.batches : self.scores.single
        var rows = rows
        let plans = zip(wanted, rows).map { self.plans(for: $0.chunk, $1)[0] }
        var results = await self.run(wanted, plans, isFirst: true, in: slot, scores, loop, whole)
        for (index, request) in wanted.enumerated() {
            var tried = results[index].isAbandoned ? [] : [plans[index]]
            while results[index].isUnreadable, tried.count < Self.maxAttempts {
                let key = ChunkKey(slot: slot, name: request.chunk.name)
                rows[index] = await self.locator.currentRow(of: key, deadline: whole.deadline)
                let untried = self.plans(for: request.chunk, rows[index]).filter {
                    !tried.contains($0)
                }
                guard let plan = untried.first else { break }
                tried.append(plan)
                self.counters.chunksFoundByRow.add()
                let again = await self.run([request], [plan], in: slot, scores, loop, whole)[0]
                results[index] = ReadResult(
                    frames: again.frames, bad: results[index].bad + again.bad)
            }
            // The copies of a coded chunk are missing on purpose.
            for copy in results[index].bad
            where copy.chunk.name.fragment != nil || rows[index]?.coding?.phase != .coded {
                self.report(copy, on: loop)
            }
        }
        return results.map(\.frames)
    }

    func report(_ copy: BadCopyReporter.BadCopy, on loop: any EventLoop) {
        self.counters.copiesNeedingRepair.add()
        self.badCopies.report(copy, on: loop)
    }

    /// Returns the store that a hedged read would ask first, for each record of the whole chunk.
    func bestSources(
        for wanted: FrameRequest, _ row: ChunkRow?, in slot: Slot
    ) -> [ChunkStream.Source] {
        let frames = 0..<wanted.layout.frameCount
        guard let whole = FrameRequest(frames, of: wanted.chunk, key: wanted.key) else { return [] }
        let plan = self.plans(for: wanted.chunk, row)[0]
        return self.start(whole, plan, as: 0, in: slot, self.scores.single).map {
            ChunkStream.Source(target: $0.target, node: $0.unsent?.node ?? Self.decoder)
        }
    }

    /// Returns the ways to read a chunk, the likeliest first. There is at least one.
    private func plans(for chunk: ChunkReference, _ row: ChunkRow?) -> [ReadPlan] {
        let homes = self.cluster.layout?.homes(of: chunk.name) ?? []
        let copies = ReadPlan.copies(Set(homes + chunk.holders + (row?[nil].nodes ?? [])))
        guard let row, let coding = row.coding else { return [copies] }
        let fragments = ReadPlan.fragments(coding.code, row)
        guard coding.phase != .encoding else { return [copies, fragments] }
        let holders =
            row.margin(counting: self.cluster.isLive) > 0 ? row.fragments.flatMap(\.holders) : []
        return [fragments, copies] + holders.map { .fragments(coding.code, row, without: $0) }
    }

    /// Starts a read of the whole chunk, or one of each data fragment that has wanted frames.
    private func start(
        _ wanted: FrameRequest, _ plan: ReadPlan, as index: Int, in slot: Slot,
        _ scores: StoreScores
    ) -> [RunningRead] {
        let (chunk, key) = (wanted.chunk, ChunkKey(slot: slot, name: wanted.chunk.name))
        switch plan {
        case .copies(let nodes):
            let homes = self.cluster.layout?.homes(of: chunk.name) ?? []
            var copies = self.ranked(Array(nodes), by: scores) {
                homes.contains($0) && chunk.holders.contains($0)
            }
            if let node = self.storeToRecheck(for: chunk.name) {
                copies = copies.filter { $0 == node } + copies.filter { $0 != node }
            }
            let target = ReadTarget(chunk: chunk, key: key, frames: 0..<wanted.layout.frameCount)
            return [RunningRead(wanted.frames, of: target, from: copies, for: index)]
        case .fragments(let code, let row, let suspect):
            let all = row.locations.filter { $0.fragment?.code == code && $0.node != suspect }
            let holders = row.fragments.flatMap(\.holders)
            let nodes = self.ranked(
                Array(Set(all.map(\.node))) + [Self.decoder], by: scores, isLikely: holders.contains
            )
            let ranked = nodes.flatMap { node in all.filter { $0.node == node } }
            let runs = zip(code.fragments, code.runs(frameCount: wanted.layout.frameCount))
            return runs.filter { $1.overlaps(wanted.frames) }.map { id, run in
                let target = ReadTarget(
                    chunk: chunk, key: key.with(id), frames: run,
                    others: ranked.filter { $0.fragment != id })
                let copies = nodes.filter {
                    $0 == Self.decoder || all.contains(RecordLocation(node: $0, fragment: id))
                }
                return RunningRead(
                    wanted.frames.clamped(to: run), of: target, from: copies, for: index)
            }
        }
    }

    /// Makes calls until every read is decided.
    ///
    /// - Parameter isFirst: Whether to give up on overdue stores once two others lack a good copy.
    /// The chunk has then probably moved, so its current row is a better lead. Later attempts wait,
    /// since the overdue store may have the only copy.
    private func run(
        _ wanted: [FrameRequest], _ plans: [ReadPlan], isFirst: Bool = false, in slot: Slot,
        _ scores: StoreScores, _ loop: any EventLoop, _ whole: CallProgress
    ) async -> [ReadResult] {
        var reads = wanted.indices.flatMap {
            self.start(wanted[$0], plans[$0], as: $0, in: slot, scores)
        }
        var assemblies = wanted.map { FrameAssembly($0) }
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
                for call in self.takeCalls(from: &reads, of: wanted, within: whole) {
                    let number = calls.count
                    calls.append(call)
                    group.addTask {
                        do {
                            let answers = try await self.send(call, on: loop)
                            return .answered(call: number, .success(answers))
                        } catch { return .answered(call: number, .failure(error)) }
                    }
                    schedule(.late(call: number), after: scores.readTimeout(with: call.node).hedge)
                }
                guard let event = await group.next() else { break }
                switch event {
                case .answered(let number, let answers):
                    calls[number].isAnswered = true
                    self.take(answers, to: calls[number], &reads, &assemblies, scores)
                case .late(let number):
                    let (node, waiting) = (calls[number].node, calls[number].waiting(among: reads))
                    guard !waiting.isEmpty else { continue }
                    self.hedge(node, for: waiting, &reads)
                    let timeout = scores.readTimeout(with: node)
                    schedule(.overdue(call: number), after: timeout.overdue - timeout.hedge)
                // On a slow network, asking another store would only halve the speed of both
                // answers.
                case .overdue(let number) where calls[number].progress.isMoving(at: loop.now):
                    schedule(.overdue(call: number), after: StoreLatency.minTimeout)
                case .overdue(let number): self.markOverdue(calls[number], &reads, scores)
                }
                for place in reads.indices where isFirst && reads[place].read.abandonIfMoved() {
                    reads[place].isAbandoned = true
                }
            }
            group.cancelAll()
        }
        let now = self.environment.now
        // A store that always loses to a hedge would otherwise keep its old, fast estimate.
        for call in calls where !call.isAnswered {
            scores.outpaced(call.node, after: now - call.began, at: now)
        }
        let parts = Dictionary(grouping: reads, by: \.request)
        return wanted.indices.map { Self.conclude(parts[$0] ?? [], assemblies[$0]) }
    }

    private func markOverdue(_ call: Call, _ reads: inout [RunningRead], _ scores: StoreScores) {
        for place in call.waiting(among: reads) {
            scores.markSuspect(by: call.node, at: self.environment.now)
            self.counters.copiesOverdue.add()
            reads[place].unsent = reads[place].read.markOverdue(call.node)
        }
    }

    /// Groups the unsent requests by store.
    private func takeCalls(
        from reads: inout [RunningRead], of wanted: [FrameRequest], within whole: CallProgress
    ) -> [Call] {
        var calls: [Call] = []
        for place in reads.indices {
            guard let ask = reads[place].unsent.take() else { continue }
            let shared = calls.firstIndex {
                $0.node == ask.node && $0.node != Self.decoder
                    && $0.parts.count < ReadChunksRequest.maxChunks
            }
            let call = shared ?? calls.count
            if call == calls.count {
                let now = self.environment.now
                calls.append(
                    Call(node: ask.node, began: now, progress: .init(at: now, within: whole)))
            }
            calls[call].parts.append((place, reads[place].target, ask.frames))
            calls[call].decryptions.append(wanted[reads[place].request].decryption(of: ask.frames))
        }
        return calls
    }

    private func take(
        _ answers: Result<[Answer], any Error>, to call: Call, _ reads: inout [RunningRead],
        _ assemblies: inout [FrameAssembly],
        _ scores: StoreScores
    ) {
        let (node, now) = (call.node, self.environment.now)
        var isObserved = false
        for (index, part) in call.parts.enumerated() {
            let (place, chunk, frames) = (part.place, part.target.chunk, part.frames)
            guard reads[place].read.outcome == .undecided else { continue }
            let failure: ChunkError
            switch answers.map({ ($0[index].head, $0[index]) }) {
            // Only a whole chunk must have the manifest's size. A fragment's record is smaller.
            case .success((.found(let size, let lengths), let found))
            where size == chunk.sealedLength || part.target.key.name != chunk.name:
                if !isObserved { scores.observe(node, now - call.began, at: now) }
                isObserved = true
                let (request, sizes) = (reads[place].request, lengths.map { Int($0) })
                var bad: [(frame: Int, error: ChunkError)] = []
                if let plain = found.plain {
                    assemblies[request].take(plain: plain)
                } else {
                    bad = assemblies[request].take(frames, lengths: sizes, body: found.body)
                }
                if node != Self.decoder { self.note(bad) }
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

    /// Returns a request's frames if all its parts have arrived, and their bad copies.
    private static func conclude(_ parts: [RunningRead], _ assembly: FrameAssembly) -> ReadResult {
        var bad: [BadCopyReporter.BadCopy] = []
        var failure: AccessError?
        for part in parts {
            let name = part.target.chunk.name
            for node in part.read.badCopies where node != Self.decoder {
                bad.append(.init(chunk: part.target.key, node: node))
            }
            switch part.read.outcome {
            case .complete: break
            case .undecided: failure = .unavailable("the read of chunk \(name) was cancelled")
            case .unreadable(let errors):
                let reasons = errors.sorted { $0.key < $1.key }.map {
                    $0 == Self.decoder ? "too few other fragments" : "node \($0): \($1)"
                }
                failure = .unreadable(
                    "no copy of chunk \(name) can be read: " + reasons.joined(separator: "; "))
            }
        }
        if let failure {
            return ReadResult(
                frames: .failure(failure), bad: bad,
                isAbandoned: parts.contains(where: \.isAbandoned))
        }
        return ReadResult(frames: .success(assembly.finish()), bad: bad)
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
    private func send(_ call: Call, on loop: any EventLoop) async throws -> [Answer] {
        guard call.node != Self.decoder else {
            return [
                await self.decode(
                    call.parts[0].frames, of: call.parts[0].target, on: loop, call.progress)
            ]
        }
        let requests = call.parts.map {
            $0.target.request($0.frames, to: $0.target.key.name.fragment)
        }
        let reply = try await self.send(
            requests, decryptions: call.decryptions, to: call.node, on: loop,
            by: call.progress.deadline, progress: call.progress)
        let bodies = reply.body.divided(into: reply.heads.map { $0.sealedBytes })
        return requests.indices.map {
            Answer(head: reply.heads[$0], body: bodies[$0], plain: reply.plain[$0])
        }
    }

    private func ranked(
        _ candidates: [NodeID], by scores: StoreScores, isLikely: (NodeID) -> Bool
    ) -> [NodeID] {
        var standings = scores.standings(of: candidates, at: self.environment.now)
        for place in standings.indices {
            let node = standings[place].node
            standings[place].isLocal = node == self.cluster.node
            standings[place].isLive = self.cluster.isLive(node) && !self.cluster.isSuspect(node)
            standings[place].isLikely = isLikely(node)
            // Decoding is slow only because of its sources, and stays ahead of a suspect holder.
            if node == Self.decoder { standings[place].isSuspect = false }
        }
        return ChunkRead.ranked(standings)
    }
}
