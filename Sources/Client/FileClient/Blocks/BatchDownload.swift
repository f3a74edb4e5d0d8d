import APIDocuments
import Synchronization

/// Downloads many small files of one drive into memory.
struct BatchDownload: Sendable {
    typealias SmallFile = (remote: DriveVersion, sizeBytes: UInt64)

    let client: FileClient
    /// What error messages should name.
    let subject: String

    /// Smaller files arrive sooner in a batch from an edge than one by one from a cache node, which
    /// asks an edge about each.
    private static let minCachedBytes = 32 << 10
    /// The number of concurrent requests to a cache node for each transfer permit.
    ///
    /// It is more than one, since such a request mostly waits for the node to get a lease, and
    /// leaves the connection idle meanwhile.
    private static let cacheRequestsPerPermit = 4

    /// Downloads small files: the larger ones from the client's cache node if it has
    /// one, and the rest from an edge.
    ///
    /// - Returns: Each file's content, which the caller should verify, or its refusal: 404 if the
    ///   version no longer exists or the file is in the trash.
    func fetch(
        _ files: [SmallFile]
    ) async throws(FileClientError) -> [Result<[UInt8], EdgeRefusal>] {
        let cached = await self.fetchFromCacheNode(files)
        var rest = try await self.fetchFromEdge(
            files.indices.filter { cached[$0] == nil }.map { files[$0] })[...]
        return files.indices.map { cached[$0].map { .success($0) } ?? rest.removeFirst() }
    }

    /// Returns the verified content of the files that the cache node delivered, by index.
    private func fetchFromCacheNode(_ files: [SmallFile]) async -> [Int: [UInt8]] {
        let cache = self.client.edges.cache
        guard cache.isUsable else { return [:] }
        let wanted = files.indices.filter { files[$0].sizeBytes >= Self.minCachedBytes }
            .prefix(BatchRequest.maxChanges)
        let urls = await DownloadURL.forCacheNode(
            wanted.map { files[$0].remote })
        let contents = Mutex<[Int: [UInt8]]>([:])
        await self.client.inParallel(
            zip(wanted, urls), perPermit: Self.cacheRequestsPerPermit, until: TransferStop()
        ) { index, url in
            guard let url, let hash = url.contentHash, url.sizeBytes == files[index].sizeBytes
            else { return }
            var content: [UInt8] = []
            guard await cache.read(0..<url.sizeBytes, of: url, { bytes, _ in content += bytes })
            else { return }
            guard BlockHashes(bytes: content).contentHash == hash else {
                return cache.failed(.corrupted)
            }
            contents.withLock { $0[index] = content }
        }
        return contents.withLock { $0 }
    }

    /// Downloads up to 1,000 files per request. After a broken connection or overload it continues
    /// with the first missing file.
    private func fetchFromEdge(
        _ files: [SmallFile]
    ) async throws(FileClientError) -> [Result<[UInt8], EdgeRefusal>] {
        var results: [Result<[UInt8], EdgeRefusal>] = []
        var attempts = self.client.edges.attempts()
        while results.count < files.count {
            let count = self.client.edges.sizes.withLock { $0.scaled(BatchRequest.maxChanges) }
            let wanted = files[results.count...].prefix(count)
            let response = try await FetchResponse(
                wanted.map { .init(id: $0.remote.file, versionID: $0.remote.version) },
                restoreGeneration: wanted.first?.remote.restoreGeneration, about: self.subject,
                through: self.client.edges,
                &attempts)
            for file in wanted {
                let maxBytes = max(file.sizeBytes, UInt64(RemoteFolder.maxSmallFileBytes))
                guard let result = try await response.file(maxBytes: maxBytes) else { break }
                results.append(result)
                attempts.progressed()
            }
            try await response.finish(&attempts)
        }
        return results
    }
}
