/// The operations that differ between buckets and drives. `FileClient.store(of:)` chooses.
package protocol RemoteStore: Sendable {
    var client: FileClient { get }

    /// Passes the keys that start with `path.key` to `take`, page by page, until it returns
    /// `false`. The contents of each folder are contiguous. In a drive, the prefix must be a
    /// folder's, and an empty folder is a key with a trailing slash.
    ///
    /// - Parameter isDeep: Whether to list recursively. Otherwise folders become common prefixes.
    func list(
        _ path: RemotePath, isDeep: Bool, take: (ListingPage) async throws(FileClientError) -> Bool
    ) async throws(FileClientError)

    /// Totals the objects in each folder below `path`, down to `depth` levels. Passes each folder
    /// to `show` as soon as it is complete, and the grand total last. Stops if `show` returns
    /// `false`.
    ///
    /// - Throws: `.noSuchObject` if nothing matches and `path` is not a bucket.
    func usage(of path: RemotePath, depth: Int, show: (Usage) -> Bool) async throws(FileClientError)

    /// Returns the object with exactly this key as it would be listed, or `nil` if there is none.
    func object(at path: RemotePath) async throws(FileClientError) -> RemoteObject?

    /// Returns an object's metadata, or `nil` if it doesn't exist.
    ///
    /// - Parameter version: A version in a bucket, or `nil` for the current one.
    func metadata(_ path: RemotePath, version: String?) async throws(FileClientError)
        -> ObjectMetadata?

    func isFolder(_ path: RemotePath) async throws(FileClientError) -> Bool

    /// Creates the path's bucket if it doesn't exist.
    func prepare(_ path: RemotePath) async throws(FileClientError)

    /// Creates an empty folder, unless it exists.
    func createFolder(_ path: RemotePath) async throws(FileClientError)

    /// Copies a listed object on the server, to a path in the same kind of store.
    func copy(_ object: RemoteObject, at source: RemotePath, to target: RemotePath)
        async throws(FileClientError)

    /// Removes a listed object, or throws `.changedWhileRead` if it was replaced since.
    func remove(_ object: RemoteObject, at path: RemotePath) async throws(FileClientError)

    /// Returns the path and query of a URL that serves an object for at least an hour.
    func signedTarget(of path: RemotePath) async throws(FileClientError) -> String

    /// Uploads a small object from memory.
    func put(bytes: [UInt8], as object: RemotePath) async throws(FileClientError)

    /// Uploads one file. See `FileClient.put(_:as:keepsTime:progress:)`.
    func upload(
        _ path: String, as object: RemotePath, keepsTime: Bool, _ progress: TransferProgress
    ) async throws(FileClientError)

    /// Handles the files of a plan that can share requests, and returns the others.
    func uploadInBatches(_ plan: UploadPlan, _ transfer: Transfer) async -> [PlannedUpload]

    /// Downloads one file, and counts it as finished or unchanged.
    func download(_ file: WantedFile, _ transfer: Transfer) async throws(FileClientError)

    /// Handles the files that can share requests, and returns the others.
    func downloadInBatches(_ files: [WantedFile], _ transfer: Transfer) async -> [WantedFile]
}

extension RemoteStore {
    var objects: ObjectClient { self.client.objects }

    /// Passes an object's bytes to `write` as they arrive.
    ///
    /// - Returns: `false` if `write` stopped the transfer by returning `false`.
    /// - Throws: `.noSuchObject`, `.noSuchVersion` or `.isFolder` at the start; `.corrupted` at the
    ///   end if the checksum doesn't match.
    package func stream(
        _ path: RemotePath, version: String? = nil, to write: ([UInt8]) async -> Bool
    ) async throws(FileClientError) -> Bool {
        guard let object = try await self.metadata(path, version: version) else {
            if version != nil { throw .noSuchVersion(path) }
            throw try await self.isFolder(path) ? .isFolder(path) : .noSuchObject(path)
        }
        var check = object.check
        var isTaken = true
        try await self.objects.read(0..<object.sizeBytes, of: object) {
            (bytes, _) async throws(FileClientError) -> Bool in
            check = check.updated(with: bytes)
            isTaken = await write(bytes)
            return isTaken
        }
        if isTaken { try check.confirm(path) }
        return isTaken
    }

    /// Totals a listing of all objects.
    package func usage(
        of path: RemotePath, depth: Int, show: (Usage) -> Bool
    ) async throws(FileClientError) {
        let folder = path.with(key: path.folderPrefix)
        var count = UsageCount(
            path.key.isEmpty ? path.bucket : folder.key, prefix: folder.key, depth: depth)
        var (foundAny, isShown) = (false, true)
        try await self.list(folder, isDeep: true) { page in
            foundAny = foundAny || !page.objects.isEmpty
            isShown = page.objects.allSatisfy {
                count.add(key: $0.key, sizeBytes: $0.sizeBytes).allSatisfy(show)
            }
            return isShown
        }
        guard isShown else { return }
        if !foundAny, !path.isBucket {
            guard let object = try await self.object(at: path) else { throw .noSuchObject(path) }
            _ = show(Usage(name: object.key, objects: 1, sizeBytes: object.sizeBytes))
            return
        }
        for usage in count.finish() {
            guard show(usage) else { return }
        }
    }
}
