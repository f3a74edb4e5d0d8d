import Catalog
import ChunkProtocol
import IORuntime
import PeerTransport
import Placement
import Primitives
import Telemetry

/// Degraded reads. To `ChunkRead`, decoding is one more copy of a data fragment, so it is used
/// when the holder is down, damaged or late, within the same budget for hedging.
extension ChunkReader {
    /// Stands for decoding in a list of copies. No store has the operator's ID.
    static let decoder = CommandProposer.operatorNode

    /// A whole chunk, or one of its data fragments.
    struct ReadTarget: Sendable {
        let chunk: ChunkReference
        let key: ChunkKey
        /// The chunk's frames that the record has.
        let frames: Range<Int>
        /// The other fragments, from which it can be decoded.
        var others: [RecordLocation] = []

        private var frameCount: Int {
            SealedLayout(plainBytes: Int(self.chunk.plainLength))?.frameCount ?? 0
        }

        /// Returns the request to a record for its part in some of the chunk's frames.
        func request(_ frames: Range<Int>, to fragment: FragmentID?) -> ReadChunkRequest {
            let first = frames.lowerBound - self.frames.lowerBound
            let own = fragment?.frames(
                ofStripes: first..<first + frames.count, frameCount: self.frameCount)
            return ReadChunkRequest(name: self.chunk.name.with(fragment), frames: own ?? frames)
        }
    }

    /// Decodes frames of a data fragment from k others, and asks one more for each that fails or
    /// is overdue. The answer is that of a store, and is authenticated in the same way.
    func decode(
        _ frames: Range<Int>, of target: ReadTarget, on loop: any EventLoop,
        _ whole: CallProgress
    ) async -> Answer {
        let needed = target.key.name.fragment?.code.dataCount ?? 0
        var rest = target.others[...]
        var reassembly = ChunkReassembly(target.chunk.name, checksum: target.chunk.checksum)
        var found: [ArraySlice<UInt8>?] = frames.map { _ in nil }
        self.counters.degradedReads.add()
        await withTaskGroup(of: (source: RecordLocation, copy: StoredCopy?, isTimer: Bool).self) {
            group in
            var (expected, running, received) = (Set<RecordLocation>(), 0, 0)
            while found.contains(where: { $0 == nil }), !Task.isCancelled {
                while expected.count < max(1, needed - received), let source = rest.popFirst() {
                    expected.insert(source)
                    running += 1
                    let progress = CallProgress(at: loop.now, within: whole)
                    group.addTask {
                        let copy = await self.read(frames, of: target, from: source, loop, progress)
                        return (source, copy, false)
                    }
                    group.addTask {
                        let timeout = self.scores.single.readTimeout(with: source.node).overdue
                        do {
                            repeat {
                                try await loop.sleep(for: timeout)
                            } while progress.isMoving(at: loop.now)
                        } catch {}
                        return (source, nil, true)
                    }
                }
                guard running > 0, let event = await group.next() else { break }
                if expected.remove(event.source) != nil, event.isTimer, !Task.isCancelled {
                    self.scores.single.markSuspect(by: event.source.node, at: loop.now)
                }
                if !event.isTimer { running -= 1 }
                guard let copy = event.copy else { continue }
                received += 1
                reassembly.add(copy)
                found = frames.map { reassembly.frame($0) }
            }
            group.cancelAll()
        }
        let lengths = found.map { UInt32($0?.count ?? 0) }
        return Answer(
            head: .found(chunkSealedBytes: 0, frameLengths: lengths),
            body: found.compactMap { $0.map { Array($0) } })
    }

    /// Reads a fragment's header, and its frames in the stripes of some of the chunk's frames.
    private func read(
        _ frames: Range<Int>, of target: ReadTarget, from source: RecordLocation,
        _ loop: any EventLoop, _ progress: CallProgress
    ) async -> StoredCopy? {
        let stripes = target.request(frames, to: source.fragment)
        let requests = [ReadChunkRequest(name: stripes.name, frames: 0..<1), stripes].filter {
            !$0.frames.isEmpty
        }
        let answer: Reply
        do {
            answer = try await self.send(
                requests, to: source.node, on: loop, by: progress.deadline, progress: progress)
        } catch { return nil }
        var lengths: [UInt32] = []
        for case .found(_, let found) in answer.heads { lengths += found }
        if answer.heads.contains(.missing) || lengths.contains(0) {
            self.report(.init(chunk: target.key.with(source.fragment), node: source.node), on: loop)
        }
        let numbers = requests.flatMap(\.frames)
        guard lengths.count == numbers.count else { return nil }
        return StoredCopy(
            stripes.name, numbers: numbers, lengths: lengths, body: answer.body.concatenated)
    }
}
