import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import Wire

/// Copies chunks from the stores into a repository, as they are stored.
struct ChunkCopy {
    typealias Wanted = (key: ChunkKey, sealedBytes: UInt32, checksum: UInt32)

    /// The most chunks that are fetched at once. Together they also fit into a pack.
    private static let concurrentChunks = 32
    private static let fetchTimeout = Duration.seconds(30)
    /// How often the chunks that no store has supplied are tried, and the pause in between.
    private static let passes = 4
    private static let passPause = Duration.seconds(5)

    let cluster: ClusterClient
    let repository: Repository
    /// The stores that failed to respond to their last call, which are asked last.
    private var silent: Set<NodeID> = []

    init(from cluster: ClusterClient, to repository: Repository) {
        self.cluster = cluster
        self.repository = repository
    }

    /// Copies the chunks whose rows are in `IndexStore.work`, and makes them durable.
    ///
    /// - Returns: The number of chunks that no store has supplied.
    mutating func copy(
        _ totalBytes: UInt64, listedIn store: IndexStore, into packs: inout PackWriter,
        _ progress: inout ProgressReporter
    ) async throws(BackupError) -> UInt64 {
        var (left, copiedBytes): (UInt64, UInt64) = (0, 0)
        for pass in 0..<Self.passes where pass == 0 || left > 0 {
            if pass > 0 { try await self.cluster.loop.pause(for: Self.passPause) }
            left = 0
            var rest = try await store.rows(in: IndexStore.work, after: [])[...]
            while let last = rest.last {
                var (sizeBytes, copied): (Int, [[UInt8]]) = (0, [])
                let batch = try Array(rest.prefix(Self.concurrentChunks)).referencedChunks().prefix
                {
                    sizeBytes += Int($0.sealedBytes)
                    return sizeBytes <= PackWriter.packBytes || sizeBytes == Int($0.sealedBytes)
                }
                for (chunk, blob) in zip(batch, try await self.fetch(Array(batch))) {
                    let row = rest.removeFirst()
                    guard let blob else { continue }
                    try await packs.add(blob)
                    copied.append(row.key)
                    copiedBytes += UInt64(chunk.sealedBytes)
                }
                left += UInt64(batch.count - copied.count)
                try await store.write { for key in copied { $0.delete(IndexStore.work, key) } }
                progress.report("copied \(copiedBytes >> 20) of \(totalBytes >> 20) MiB of chunks")
                guard rest.isEmpty else { continue }
                rest = try await store.rows(in: IndexStore.work, after: last.key)[...]
            }
        }
        try await packs.flush()
        return left
    }

    private mutating func fetch(_ chunks: [Wanted]) async throws(BackupError) -> [PackWriter.Blob?]
    {
        let copy = self
        let results = await chunks.concurrentResults { chunk throws(BackupError) in
            try await copy.fetch(chunk.key, checksum: chunk.checksum)
        }
        var blobs: [PackWriter.Blob?] = []
        for result in results {
            let fetched = try result.get()
            self.silent.formUnion(fetched.silent)
            if let source = fetched.source { self.silent.remove(source) }
            blobs.append(fetched.blob)
        }
        return blobs
    }

    private struct Fetched: Sendable {
        var blob: PackWriter.Blob?
        var source: NodeID?
        var silent: [NodeID] = []
    }

    private func fetch(_ key: ChunkKey, checksum: UInt32) async throws(BackupError) -> Fetched {
        let environment = self.repository.environment
        let request = PeerRequest(
            kind: StoreCallKind.copyChunk, head: CopyChunkRequest(name: key.name).encoded)
        var (fetched, reassembly) = (Fetched(), ChunkReassembly())
        for source in try await self.sources(of: key) {
            let response: PeerResponse
            let answer: CopyChunkResponse
            do {
                response = try await self.cluster.peers.call(
                    source, request, lane: .bulk, deadline: environment.now + Self.fetchTimeout)
                answer = try CopyChunkResponse(decoding: response.head)
            } catch {
                fetched.silent.append(source)
                continue
            }
            guard case .found(let frames, let bad) = answer, frames.checksum == checksum,
                let body = reassembly.add(frames, bad: bad, body: response.body)
            else { continue }
            let content = await environment.blocking(.compute) {
                ChunkBlob(frames: frames, checking: body)?.encoded
            }
            guard let content else {
                reassembly = ChunkReassembly()
                continue
            }
            fetched.blob = await PackWriter.seal(
                content, as: BlobID(key.name, checksum: checksum), for: self.repository)
            fetched.source = source
            break
        }
        return fetched
    }

    /// Returns the chunk's current holders and its homes, in the order in which to ask them.
    private func sources(of key: ChunkKey) async throws(BackupError) -> [NodeID] {
        let deadline = self.repository.environment.now + ActiveHold.callTimeout
        let state = try await BackupError.mapping { () async throws(ClusterError) in
            try await self.cluster.state(of: key, deadline: deadline)
        }
        var nodes: [NodeID] = []
        if case .present(let row) = state, !row.holders.isEmpty {
            let turn = Int(key.name.low % UInt64(row.holders.count))
            nodes = Array(row.holders[turn...] + row.holders[..<turn])
        }
        nodes += (self.cluster.layout?.homes(of: key.name) ?? []).filter { !nodes.contains($0) }
        return nodes.filter { !self.silent.contains($0) } + nodes.filter(self.silent.contains)
    }
}

extension ChunkBlob {
    /// Returns `nil` unless the body consists of these frames, with their checksums.
    fileprivate init?(frames: [SealedFrame], checking body: [[UInt8]]) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(frames.sealedBytes)
        for piece in body { bytes += piece }
        guard bytes.count == frames.sealedBytes else { return nil }
        var start = 0
        for frame in frames {
            let end = start + Int(frame.sealedBytes)
            guard CRC32C.of(bytes[start..<end]) == frame.checksum else { return nil }
            start = end
        }
        self.init(frames: frames, bytes: bytes)
    }
}
