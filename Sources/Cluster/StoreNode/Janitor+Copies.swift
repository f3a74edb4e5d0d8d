import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The copies that a store owes: it looks at what it has, fetches what it lacks from other holders, and
/// says that a copy is there only when it has read it back.
extension Janitor {
    /// Goes on with a lap, or begins one over these groups, for `copyRound` at most, so that deletions
    /// never wait long; whether more is to be made at once.
    func makeCopies(for groups: [GroupID], _ lap: inout CopyLap) async -> Bool {
        let end = self.environment.now + self.settings.copyRound
        if lap.next == nil || lap.end <= self.environment.now {
            lap = CopyLap(over: groups, until: self.environment.now + self.settings.copyLap)
        }
        while let (group, after) = lap.next {
            guard self.environment.now < end else { return true }
            do throws(JanitorError) {
                lap.passed(group, through: try await self.makeCopies(in: group, after, &lap))
            } catch {
                lap.passed(group, through: nil)
                self.failed("copies have to wait", "\(error)")
            }
        }
        return false
    }

    /// Makes a page of copies; says where the next one begins.
    private func makeCopies(
        in group: GroupID, _ after: OwedPlace?, _ lap: inout CopyLap
    ) async throws(JanitorError) -> OwedPlace? {
        // An old state names copies that are there, or no longer wanted. The first are found, and
        // what is said of the others counts for nothing.
        let list = ListOwedCopies(
            node: self.node, after: after, limit: self.settings.copiesPerPage)
        let page = try await self.query(OwedCopiesQuery(list), in: group, .led)
        let made = await self.make(page.copies, &lap)
        if !made.isEmpty {
            let confirm = ConfirmCopies(node: self.node, asOf: page.asOf, chunks: made)
            _ = try await self.propose(confirm, in: group)
        }
        return page.next
    }

    /// What came of one copy.
    private struct Attempt {
        var isMade = false
        /// Read here or fetched, whatever came of it.
        var bytes = 0
        var silent: Set<NodeID> = []
    }

    /// The chunks of which a sound copy is here now, a few made at once, at a bounded rate.
    private func make(_ copies: [OwedCopy], _ lap: inout CopyLap) async -> [ChunkKey] {
        var made: [ChunkKey] = []
        var rest = copies[...]
        while !rest.isEmpty {
            let some = rest.prefix(self.settings.copiesAtOnce)
            rest = rest.dropFirst(some.count)
            let begun = self.environment.now
            let known = lap
            let attempts = await withTaskGroup(of: (ChunkKey, Attempt).self) { group in
                for copy in some {
                    group.addTask { (copy.key, await self.make(copy, known)) }
                }
                return await group.reduce(into: []) { $0.append($1) }
            }
            made += attempts.filter(\.1.isMade).map(\.0)
            lap.silent.formUnion(attempts.flatMap(\.1.silent))
            let bytes = attempts.reduce(0) { $0 + $1.1.bytes }
            let share = Duration.seconds(1) * bytes / max(1, self.settings.copyBytesPerSecond)
            do {
                try await self.loop.sleep(for: max(.zero, begun + share - self.environment.now))
            } catch { break }
        }
        return made.sorted()
    }

    /// Looks for a sound copy here, and makes one if need be.
    private func make(_ copy: OwedCopy, _ lap: CopyLap) async -> Attempt {
        let name = copy.key.name
        var attempt = Attempt()
        var gathering = ChunkGathering()
        var isUnreadable = false
        switch await self.store.copy(of: name, fromDevice: true) {
        case (.found(_, let bad), let body) where bad.isEmpty:
            self.counters.copiesProven.add()
            attempt.isMade = true
            attempt.bytes = body.count
            return attempt
        // What is left of it counts: no other copy need be whole.
        case (.found(let frames, let bad), let body):
            _ = gathering.take(frames, bad: bad, body: [body])
        case (.missing, _): break
        case (.device, _): isUnreadable = true
        }
        // Nothing is fetched to be thrown away: the copy waits for room.
        guard await self.store.hasRoom(forBytes: UInt64(copy.sealedLength)) else { return attempt }
        let live = copy.sources.filter(self.cluster.isLive)
        for source in live + copy.sources.filter({ !live.contains($0) })
        where !lap.silent.contains(source) {
            guard let answer = await self.fetch(name, from: source) else {
                attempt.silent.insert(source)
                continue
            }
            guard case .found(let frames, let bad) = answer.head else { continue }
            attempt.bytes += answer.body.reduce(0) { $0 + $1.count }
            guard let whole = gathering.take(frames, bad: bad, body: answer.body) else { continue }
            let put = PutChunkRequest(name: name, slot: copy.key.slot, frames: gathering.frames)
            attempt.isMade = await self.store(put, whole, inPlaceOfUnreadable: isUnreadable)
            return attempt
        }
        self.failed("no copy can be had", "\(name) from \(copy.sources)")
        return attempt
    }

    /// Stores a whole chunk and reads it back.
    private func store(
        _ put: PutChunkRequest, _ body: [[UInt8]], inPlaceOfUnreadable isUnreadable: Bool
    ) async -> Bool {
        do throws(ChunkStoreError) {
            // Where the device gives nothing back, nobody can say whether the chunk is there.
            if isUnreadable { try await self.store.delete([put.name]) }
        } catch {
            self.failed("an unreadable copy cannot be replaced", "\(error)")
            return false
        }
        let answer = await self.store.put(put, body)
        guard answer == .stored else {
            self.failed("a copy cannot be stored", "\(answer)")
            return false
        }
        guard case .sound(let sealedBytes) = await self.store.check(put.name) else {
            self.failed("a copy does not read back", "\(put.name)")
            return false
        }
        self.counters.copiesMade.add()
        self.counters.bytesCopied.add(UInt64(sealedBytes))
        return true
    }

    /// What another node has of a chunk; nil when it does not answer.
    private func fetch(
        _ name: ChunkName, from source: NodeID
    ) async -> (head: CopyChunkAnswer, body: [[UInt8]])? {
        let request = PeerRequest(
            kind: StoreCallKind.copyChunk, head: CopyChunkRequest(name: name).encoded)
        let response: PeerResponse
        do throws(CallError) {
            response = try await self.cluster.peers.call(
                source, request, lane: .bulk, deadline: self.deadline)
        } catch { return nil }
        do throws(FormatError) {
            return (try CopyChunkAnswer(decoding: response.head), response.body)
        } catch { return nil }
    }
}
