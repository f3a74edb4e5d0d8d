import ChunkProtocol
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// The store in this process, if there is one.
struct LocalStore {
    var read: ObjectAccess.LocalRead?
    var readCached: ObjectAccess.CachedRead?
    var put: ObjectAccess.LocalPut?
}

/// Reads from one store: by a call, or directly if it is in this process.
extension ChunkReader {
    /// What a store has returned for the requests of one call.
    struct Reply {
        let heads: [ReadChunkResponse]
        /// The frames that the heads list.
        var body: [[UInt8]]
        /// The plaintext for each request that the store in this process has decrypted.
        let plain: [[UInt8]?]
    }

    /// Returns a store's response to each request, and the frames of all.
    ///
    /// - Parameters:
    ///   - decryptions: How the store in this process may decrypt each request's frames, if at all.
    ///   - isStream: Whether the frames may be damaged in transit without an error.
    func send(
        _ requests: [ReadChunkRequest], decryptions: [LocalReadRequest.Decrypt?] = [],
        to node: NodeID, on loop: any EventLoop,
        by deadline: Instant, progress: CallProgress? = nil, isStream: Bool = false
    ) async throws -> Reply {
        self.counters.calls.add()
        guard let read = self.localRead(of: node) else {
            let head = ReadChunksRequest(chunks: requests).encoded
            let request = PeerRequest(
                kind: StoreCallKind.readChunks, head: head, verifiesResponse: isStream,
                progress: progress)
            let response = try await self.cluster.peers.call(
                node, request, lane: .bulk, deadline: deadline)
            let answers = try ReadChunksResponse(decoding: response.head).chunks
            guard answers.count == requests.count else {
                throw CallError.malformed(.invalid(field: "chunks", offset: 0))
            }
            return Reply(heads: answers, body: response.body, plain: answers.map { _ in nil })
        }
        let reads = requests.indices.map {
            LocalReadRequest(requests[$0], decrypt: decryptions.isEmpty ? nil : decryptions[$0])
        }
        // A system call can't be interrupted, so it runs in a task that a hedge can leave behind.
        // The tenant pays for that task, which decrypts what is in the page cache.
        let result = OneShot<[LocalReadResult]>()
        let task = loop.spawn(for: .current, isShared: true) {
            result.send(await read(reads))
        }
        defer { task.cancel() }
        let found = try await result.localAnswer(on: loop, by: deadline)
        return Reply(heads: found.map(\.head), body: found.map(\.sealed), plain: found.map(\.plain))
    }

    /// Returns how to read a store without a call, if it is in this process.
    func localRead(of node: NodeID) -> ObjectAccess.LocalRead? {
        node == self.cluster.node ? self.localStore.withLock({ $0 }).read : nil
    }
}

extension OneShot {
    /// Waits for the store in this process, and fails as a call to it would.
    func localAnswer(on loop: any EventLoop, by deadline: Instant) async throws(CallError) -> Value
    {
        if let answer = await self.receive(on: loop, by: deadline) { return answer }
        throw Task.isCancelled ? .cancelled(mayHaveRun: true) : .deadlineExceeded(mayHaveRun: true)
    }
}
