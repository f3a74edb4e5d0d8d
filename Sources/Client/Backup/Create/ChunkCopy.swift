import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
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

    /// Copies the chunks, and makes them durable.
    ///
    /// - Throws: `BackupError.unreadableChunks` after all others have been copied.
    mutating func copy(
        _ chunks: [Wanted], into packs: inout PackWriter, _ progress: inout ProgressReporter
    ) async throws(BackupError) {
        let totalBytes = chunks.reduce(UInt64(0)) { $0 + UInt64($1.sealedBytes) }
        var (left, copiedBytes) = (chunks, UInt64(0))
        for pass in 0..<Self.passes where !left.isEmpty {
            if pass > 0 { try await self.cluster.loop.pause(for: Self.passPause) }
            var rest = left[...]
            left = []
            while !rest.isEmpty {
                var sizeBytes = 0
                let batch = rest.prefix(Self.concurrentChunks).prefix {
                    sizeBytes += Int($0.sealedBytes)
                    return sizeBytes <= PackWriter.packBytes || sizeBytes == Int($0.sealedBytes)
                }
                rest.removeFirst(batch.count)
                for (chunk, blob) in zip(batch, try await self.fetch(Array(batch))) {
                    guard let blob else {
                        left.append(chunk)
                        continue
                    }
                    try await packs.add(blob)
                    copiedBytes += UInt64(chunk.sealedBytes)
                }
                progress.report("copied \(copiedBytes >> 20) of \(totalBytes >> 20) MiB of chunks")
            }
        }
        try await packs.flush()
        if let first = left.first {
            throw .unreadableChunks(count: left.count, first: first.key.name)
        }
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
