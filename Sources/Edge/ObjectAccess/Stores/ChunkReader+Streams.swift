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

/// The fast paths for healthy copies. They return `nil` for anything unusual, and never report a
/// copy: only a hedged read can tell a bad disk from a moved record or from damage in transit.
extension ChunkReader {
    /// The choice of stores for all slices of a chunk. Each request is the credit for one slice,
    /// so there is nothing to close when a client stalls or leaves.
    struct ChunkStream: Sendable {
        struct Source: Sendable {
            let target: ReadTarget
            let node: NodeID
        }

        static let maxCount = 256
        /// How long a choice holds, although another copy may have become faster.
        static let lifetime = Duration.seconds(2)

        /// One for a copy, one for each data fragment, or none after a failure.
        let sources: [Source]
        let recheck: NodeID?
        let end: Instant
    }

    /// Returns authenticated plaintext if this node's copy is in the page cache. It doesn't block.
    func readNow(_ wanted: FrameRequest) -> [UInt8]? {
        guard let read = self.localStore.withLock({ $0.readCached }) else { return nil }
        let began = self.environment.now
        let request = ReadChunkRequest(name: wanted.chunk.name, frames: wanted.frames)
        var wasRead = false
        let plain = read(request) { cached -> [UInt8]? in
            let watched = StoredFrames(
                chunkSealedBytes: cached.chunkSealedBytes, frames: cached.frames
            ) { buffer in
                let bytes = cached.read(buffer)
                wasRead = bytes != nil
                return bytes
            }
            return wanted.decryptInPlace(watched)
        }
        guard let plain else {
            // The bytes were in the page cache but failed authentication. The fallback might read
            // another store's copy and succeed, and this one would never be reported. So the hedged
            // read must ask this node first.
            if wasRead { _ = self.abandon(wanted, rechecking: self.cluster.node) }
            return nil
        }
        // Record the latency of these hits too. Otherwise only reads that miss the page cache would
        // be measured, and this store would seem slower than the others.
        let now = self.environment.now
        self.scores.single.observe(self.cluster.node, now - began, at: now)
        return plain
    }

    /// Reads a whole slice of a large chunk, with one call for each record that has a part of it.
    func stream(
        _ wanted: FrameRequest, _ row: ChunkRow?, in slot: Slot, on loop: any EventLoop,
        _ whole: CallProgress
    ) async -> VerifiedFrames? {
        guard wanted.frames == wanted.sliceFrames,
            wanted.layout.frameCount >= SliceCache.framesPerSlice
        else { return nil }
        let (sources, scores) = (self.sources(for: wanted, row, in: slot), self.scores.single)
        guard !sources.isEmpty else { return nil }
        var assembly = FrameAssembly(wanted)
        for source in sources where source.target.frames.overlaps(wanted.frames) {
            let (target, node, began) = (source.target, source.node, self.environment.now)
            guard node != Self.decoder, let timeout = scores.streamTimeout(with: node, at: began)
            else { return nil }
            let frames = wanted.frames.clamped(to: target.frames)
            var answer: Reply
            do {
                answer = try await self.send(
                    [target.request(frames, to: target.key.name.fragment)],
                    decryptions: [wanted.decryption(of: frames)], to: node, on: loop,
                    by: min(whole.deadline, began + timeout), progress: whole, isStream: true)
            } catch {
                if (error as? CallError)?.isLocal == true { return nil }
                let now = self.environment.now
                // An estimate without the late calls would keep a busy store's timeout too short.
                if now - began >= timeout { scores.outpaced(node, after: now - began, at: now) }
                scores.markSuspect(by: node, at: now)
                return self.abandon(wanted, rechecking: nil)
            }
            if case .found(_, let lengths) = answer.heads[0] {
                let now = self.environment.now
                scores.observe(node, now - began, at: now)
                if let plain = answer.plain[0] { return VerifiedFrames(plain: plain) }
                // A local disk's thread may still share its buffer, which writing would copy.
                if self.localRead(of: node) == nil, wanted.canDecryptInPlace(answer.body) {
                    let verified = wanted.decryptInPlace(received: &answer.body[0])
                    return verified ?? self.abandon(wanted, rechecking: node)
                }
                let sizes = lengths.map { Int($0) }
                if assembly.take(frames, lengths: sizes, body: answer.body).isEmpty { continue }
            }
            return self.abandon(wanted, rechecking: node)
        }
        return assembly.finish()
    }

    /// Returns the store whose bad answer has just ended a chunk's stream. Unless a hedged read
    /// asks it first, its copy may stay unreported.
    func storeToRecheck(for name: ChunkName) -> NodeID? { self.currentStream(of: name)?.recheck }

    /// Leaves the chunk to hedged reads for a while, and returns `nil`.
    private func abandon(_ wanted: FrameRequest, rechecking node: NodeID?) -> VerifiedFrames? {
        self.counters.streamFallbacks.add()
        self.remember([], recheck: node, for: wanted.chunk.name)
        return nil
    }

    private func currentStream(of name: ChunkName) -> ChunkStream? {
        guard let known = self.streams.withLock({ $0.peek(name) }) else { return nil }
        return known.end > self.environment.now ? known : nil
    }

    private func sources(
        for wanted: FrameRequest, _ row: ChunkRow?, in slot: Slot
    ) -> [ChunkStream.Source] {
        if let known = self.currentStream(of: wanted.chunk.name) { return known.sources }
        let sources = self.bestSources(for: wanted, row, in: slot)
        self.counters.streams.add()
        self.remember(sources, recheck: nil, for: wanted.chunk.name)
        return sources
    }

    private func remember(_ sources: [ChunkStream.Source], recheck: NodeID?, for name: ChunkName) {
        let end = self.environment.now + ChunkStream.lifetime
        let stream = ChunkStream(sources: sources, recheck: recheck, end: end)
        self.streams.withLock { $0.insert(stream, for: name, sizeBytes: 1) }
    }
}
