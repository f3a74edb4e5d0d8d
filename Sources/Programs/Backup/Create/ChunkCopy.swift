import Catalog
import ChunkProtocol
import ClusterClient
import FileClient
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Wire

/// Copies chunks from the stores into a repository, as they are stored.
@Memberwise struct ChunkCopy {
    typealias Wanted = (key: ChunkKey, sealedBytes: UInt32, checksum: UInt32)

    /// The most chunks that are fetched at once. Together they also fit into a pack.
    private static let concurrentChunks = 32
    private static let fetchTimeout = Duration.seconds(30)
    /// How often the chunks that no store has supplied are tried, and the pause in between.
    private static let passes = 4
    private static let passPause = Duration.seconds(5)

    @Label("from") let cluster: ClusterClient
    @Label("to") let repository: Repository
    /// The stores that have failed to respond in this pass, which are asked last.
    private var silent: Set<NodeID> = []

    /// Copies the chunks whose rows are in `IndexStore.work`, and makes them durable.
    ///
    /// - Returns: The number of chunks that no store has supplied.
    mutating func copy(
        _ totalBytes: UInt64, listedIn store: IndexStore, into packs: inout PackWriter,
        _ progress: inout ProgressReporter
    ) async throws -> UInt64 {
        var (left, leftBytes, copiedBytes): (UInt64, UInt64, UInt64) = (0, 0, 0)
        for pass in 0..<Self.passes where pass == 0 || left > 0 {
            if pass > 0 { try await self.cluster.loop.pause(for: Self.passPause) }
            (left, leftBytes, self.silent) = (0, 0, [])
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
                    guard let blob else {
                        leftBytes += UInt64(chunk.sealedBytes)
                        continue
                    }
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
        // A chunk that the scans of the list have missed would be neither copied nor counted.
        guard copiedBytes + leftBytes == totalBytes else {
            throw store.reject("it has lost some of the chunks to copy")
        }
        try await packs.flush()
        return left
    }

    private mutating func fetch(_ chunks: [Wanted]) async throws -> [PackWriter.Blob?] {
        let copy = self
        let results = await chunks.concurrentResults { chunk in
            try await copy.fetch(chunk.key, checksum: chunk.checksum)
        }
        var blobs: [PackWriter.Blob?] = []
        for result in results {
            let fetched = try result.get()
            self.silent.formUnion(fetched.silent)
            blobs.append(fetched.blob)
        }
        return blobs
    }

    /// Asks the places in the chunk's current row, then its homes, and then all stores.
    private func fetch(
        _ key: ChunkKey, checksum: UInt32
    ) async throws -> (blob: PackWriter.Blob?, silent: Set<NodeID>) {
        let environment = self.repository.environment
        let state = try await BackupError.mapping {
            try await self.cluster.state(
                of: key, deadline: environment.now + ActiveHold.callTimeout)
        }
        var sources: [RecordLocation] = []
        var coding: ChunkCoding?
        if case .present(let row) = state {
            (sources, coding) = (row.locations, row.verifiedCoding)
            // Start with a holder chosen by the chunk's name, to spread the reads over the stores.
            if !row.holders.isEmpty {
                sources.swapAt(0, Int(key.name.low % UInt64(row.holders.count)))
            }
        }
        let homes = (self.cluster.layout?.homes(of: key.name) ?? []).map {
            RecordLocation(node: $0)
        }
        sources += homes.filter { !sources.contains($0) }
        let late = sources.filter { self.silent.contains($0.node) }
        var fetch = ChunkFetch(self.cluster, timeout: Self.fetchTimeout)
        let chunk = await fetch.chunk(
            key.name, checksum: checksum, from: sources.filter { !late.contains($0) } + late,
            coding: coding, searching: key.slot)
        guard let chunk else { return (nil, fetch.silent) }
        let content = await environment.blocking(.compute) {
            ChunkBlob(frames: chunk.frames, bytes: chunk.bytes).encoded
        }
        let blob = await PackWriter.seal(
            content, as: BlobID(key.name, checksum: checksum), for: self.repository)
        return (blob, fetch.silent)
    }
}
