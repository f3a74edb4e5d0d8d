import ChunkProtocol
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// Sends chunks to one store: by a call, or directly if it is in this process.
extension ChunkWriter {
    /// Whether chunks should be sealed into their records. A call can send only arrays, so with
    /// other stores, that would merely move the copy from the disk's thread to the loop.
    var prefersAlignedBodies: Bool { self.cluster.layout.map(self.isOnlyStore(in:)) ?? false }

    /// Returns whether the store in this process is the only one that a layout has.
    func isOnlyStore(in layout: Layout) -> Bool {
        layout.nodes.count == 1 && self.localPut(to: layout.nodes[0].id) != nil
    }

    private func localPut(to node: NodeID) -> ObjectAccess.LocalPut? {
        node == self.cluster.node ? self.localStore.withLock({ $0 }).put : nil
    }

    /// Makes one call, and returns the outcome for each chunk.
    func send(
        _ chunks: [Payload], to node: NodeID, _ scores: StoreScores, _ progress: CallProgress,
        on loop: any EventLoop
    ) async -> [SendOutcome] {
        let begun = self.environment.now
        self.extraCopies.withLock { $0.sent(to: node, at: begun) }
        self.counters.calls.add()
        let answers: [PutChunkResponse]
        do { answers = try await self.put(chunks, to: node, progress, on: loop) } catch {
            let outcome: SendOutcome =
                error as? CallError == .overloaded ? .overloaded(node) : .failed(node, "\(error)")
            return chunks.map { _ in outcome }
        }
        if answers.contains(.stored) {
            let now = self.environment.now
            scores.observe(node, now - begun, at: now)
            self.extraCopies.withLock { $0.stored(by: node) }
        }
        return answers.map { answer -> SendOutcome in
            switch answer {
            case .stored: return .stored(node)
            case .full: return .full(node)
            case .overloaded: return .overloaded(node)
            case .checksumMismatch: return .failed(node, "checksum mismatch in transit")
            case .device(let reason): return .failed(node, "device error: \(reason)")
            }
        }
    }

    private func put(
        _ chunks: [Payload], to node: NodeID, _ progress: CallProgress, on loop: any EventLoop
    ) async throws -> [PutChunkResponse] {
        let requests = chunks.map { $0.request }
        if let put = self.localPut(to: node) {
            return try await put(requests, chunks.map { $0.body })
                .localAnswer(on: loop, by: progress.deadline)
        }
        let pieces: [[UInt8]] = chunks.flatMap { $0.body.pieces }
        let request = PeerRequest(
            kind: StoreCallKind.putChunks, head: PutChunksRequest(chunks: requests).encoded,
            body: chunks.count == 1 ? pieces : [pieces.concatenated], isSealed: true,
            progress: progress)
        let response = try await self.cluster.peers.call(
            node, request, lane: .bulk, deadline: progress.deadline)
        let answers = try PutChunksResponse(decoding: response.head).chunks
        guard answers.count == chunks.count else {
            throw CallError.malformed(.invalid(field: "chunks", offset: 0))
        }
        return answers
    }
}
