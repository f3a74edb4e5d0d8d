// FileClient is the client library of the `holdfast` command. It uploads, downloads, copies and
// removes files over S3 and the files API, verifies checksums, resumes interrupted transfers, and
// fails over between edges.
//
// Start with `FileClient` and its extensions in Transfers/. What differs between buckets and drives
// is in Stores/. `ObjectClient` speaks S3, `DriveClient` speaks the files API, and both send their
// requests through `EdgeClient`, which retries them. Paths/ interprets the paths that users type.
// Caches/ downloads through a cache node. Large files take `PartUpload` and `PartDownload`.

import Cryptography
import HTTPSyntax
import IORuntime
import Synchronization

/// Transfers files to and from a cluster, failing over between its edges.
///
/// Every request is idempotent and can be retried, because it writes the same bytes to the same
/// key. A write succeeds only once an edge has acknowledged it. A client must be used from a single
/// event loop.
///
/// Any operation can throw `.refused` if an edge rejects it, `.retriesExhausted` if no edge
/// completes it, or `.malformedResponse`.
package final class FileClient: Sendable {
    /// The release that the client names in its requests, such as `0.4.0`.
    package static let release = Release.current.description

    package let objects: ObjectClient
    package let versions: VersionClient
    package let signedURLs: SignedURLClient
    /// The files API client, or `nil` with an access key, which that API doesn't accept.
    package let drives: DriveClient?
    package let options: FileClientOptions
    let environment: any Environment
    let permits: TransferPermits
    /// The temporary files of the downloads in progress that can't be resumed.
    let partialFiles = Mutex<Set<String>>([])
    /// The uploads in progress that read from a pipe, by upload ID.
    let streamedUploads = Mutex<[String: MultipartUpload]>([:])
    let interruptedUploads = InterruptedUploads()
    let edges: EdgeClient

    /// Creates a client. `security` is required for `https://` edges.
    ///
    /// - Parameter sibling: A client whose bandwidth limits and watchdog also cover this one.
    package init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        security: (any ChannelSecurity)? = nil, sibling: FileClient? = nil
    ) {
        self.edges = EdgeClient(
            environment, loop: loop, options: options, security: security, sibling: sibling?.edges)
        self.objects = ObjectClient(edges: self.edges)
        self.versions = VersionClient(objects: self.objects)
        self.permits = TransferPermits { [edges = self.edges, jobs = options.jobs] in
            let count = jobs ?? edges.network.transferLimits.requestsInFlight
            return edges.concurrency.withLock { $0.scaled(count) }
        }
        self.signedURLs = SignedURLClient(
            edges: self.edges, environment: environment, jobs: self.permits.count)
        if case .session = options.credentials {
            self.drives = DriveClient(edges: self.edges)
        } else {
            self.drives = nil
        }
        self.options = options
        self.environment = environment
    }

    /// Returns a client with the same session and bandwidth, which can sync another folder.
    package func sibling() -> FileClient {
        FileClient(
            self.environment, loop: self.edges.loop, options: self.options,
            security: self.edges.security, sibling: self)
    }

    /// The access key ID, or `nil` if the client has none.
    package var accessKey: String? {
        if case .accessKey(let key, _) = self.options.credentials { key } else { nil }
    }

    /// How to divide transfers into requests, according to the connection's recent speed.
    package func transferLimits(for direction: NetworkEstimator.Direction) -> TransferLimits {
        var limits = self.edges.network.estimate { $0.transferLimits(for: [direction], at: $1) }
        limits.requestsInFlight = self.edges.concurrency.withLock { $0 }.scaled(
            limits.requestsInFlight)
        limits.requestBytes = min(limits.requestBytes, self.edges.maxBodyBytes)
        return limits
    }

    /// The sizes of all bodies so far, as they were on the wire.
    package var traffic: (sentBytes: UInt64, receivedBytes: UInt64) { self.edges.network.traffic }

    /// Closes idle connections.
    package func close() { self.edges.close() }

    /// Returns the operations for a path's bucket or drive.
    package func store(of path: RemotePath) -> any RemoteStore {
        path.home == .bucket ? BucketStore(client: self) : DriveStore(client: self)
    }

    /// Runs `work` concurrently for each object that `forEachPage` finds. A failure of one object
    /// is reported and counted, and the others continue.
    func forEachObject(
        at path: RemotePath, _ transfer: Transfer, folderError: FileClientError? = nil,
        _ work: @escaping @Sendable (RemoteObject) async throws(FileClientError) -> Void
    ) async throws(FileClientError) {
        try await self.forEachPage(at: path, transfer, folderError: folderError) { objects, _ in
            await self.inParallel(objects, until: transfer.stop) { object in
                await transfer.attempt(sizeBytes: object.sizeBytes) {
                    () async throws(FileClientError) in
                    try await work(object)
                }
            }
        }
    }

    /// Finds the object `path.key` and every object in the folder of that name. Counts those that
    /// the transfer's filter selects, and passes them to `work` page by page, along with
    /// `ListingPage.folders`.
    ///
    /// - Parameter folderError: An error to throw if the folder has any objects.
    /// - Throws: An error that would affect all objects, or `.noSuchObject` if nothing matches and
    ///   `path` is not a bucket.
    func forEachPage(
        at path: RemotePath, _ transfer: Transfer, folderError: FileClientError? = nil,
        _ work: ([RemoteObject], _ folders: [RemoteObject]) async -> Void
    ) async throws(FileClientError) {
        let (store, progress) = (self.store(of: path), transfer.progress)
        var foundAny = false
        func take(
            _ objects: [RemoteObject], folders: [RemoteObject] = [], isLast: Bool
        ) async throws(FileClientError) {
            foundAny = foundAny || !objects.isEmpty
            let wanted = objects.filter { object in
                let name = CopyPlan.filteredName(of: object.key, below: path)
                guard transfer.options.filter.wants(name) else { return false }
                let isIgnored = transfer.options.filter.ignores(name)
                if isIgnored { progress.ignored() }
                return !isIgnored
            }
            progress.found(files: wanted.count, bytes: wanted.reduce(0) { $0 &+ $1.sizeBytes })
            if isLast { progress.foundAll() }
            await work(wanted, folders)
            if let failure = transfer.stop.error { throw failure }
        }
        if !path.isBucket, !path.isFolder, let object = try await store.object(at: path) {
            try await take([object], isLast: false)
        }
        try await store.list(path.with(key: path.folderPrefix), isDeep: true) {
            (page) async throws(FileClientError) in
            if !page.objects.isEmpty, let folderError { throw folderError }
            try await take(page.objects, folders: page.folders, isLast: page.next == nil)
            return true
        }
        // An empty bucket is fine, but a misspelled key is an error.
        if !foundAny, !path.isBucket { throw .noSuchObject(path) }
    }

    /// Runs `work` for each item while holding a permit, and returns the results in order. After an
    /// error or a cancellation it starts no more.
    ///
    /// - Parameter sizeBytes: The size of the file that the items are parts of. A small one takes
    ///   no permit, since it would wait for many parts of larger ones.
    func withPermits<Item: Sendable, Value: Sendable>(
        _ items: [Item], ofBytes sizeBytes: UInt64 = .max,
        _ work: @escaping @Sendable (Item) async throws(FileClientError) -> Value
    ) async throws(FileClientError) -> [Value] {
        var rest = items[...]
        return try await self.withPermits(
            ofBytes: sizeBytes, next: { () throws(FileClientError) in rest.popFirst() }, work)
    }

    /// Does the same for the items that `next` returns, which is at most one ahead of the work.
    func withPermits<Item: Sendable, Value: Sendable>(
        ofBytes sizeBytes: UInt64, next: () async throws(FileClientError) -> Item?,
        _ work: @escaping @Sendable (Item) async throws(FileClientError) -> Value
    ) async throws(FileClientError) -> [Value] {
        let stop = TransferStop()
        let results = Mutex<[Value?]>([])
        func numbered() async -> (index: Int, item: Item)? {
            do throws(FileClientError) {
                guard let item = try await next() else { return nil }
                results.withLock { $0.append(nil) }
                return (results.withLock { $0.count - 1 }, item)
            } catch { stop.end(with: error) }
            return nil
        }
        await self.inParallel(until: stop, next: numbered) { index, item in
            do throws(FileClientError) {
                let value =
                    sizeBytes <= TransferBounds.pieceBytes
                    ? try await work(item)
                    : try await self.permits.holding { () async throws(FileClientError) in
                        guard !Task.isCancelled else { throw .cancelled }
                        return try await work(item)
                    }
                results.withLock { $0[index] = value }
            } catch { stop.end(with: error) }
        }
        if let failure = stop.error { throw failure }
        return results.withLock { $0.compactMap { $0 } }
    }

    /// Runs `work` for each item, at most `perPermit` times `permits.count` at a time, until all
    /// are done or `stop` has an error.
    func inParallel<Item: Sendable>(
        _ items: some Sequence<Item>, perPermit: Int = 1, until stop: TransferStop,
        _ work: @escaping @Sendable (Item) async -> Void
    ) async {
        var rest = items.makeIterator()
        await self.inParallel(perPermit: perPermit, until: stop, next: { rest.next() }, work)
    }

    private func inParallel<Item: Sendable>(
        perPermit: Int = 1, until stop: TransferStop, next: () async -> Item?,
        _ work: @escaping @Sendable (Item) async -> Void
    ) async {
        await withTaskGroup(of: Void.self) { group in
            var runningCount = 0
            while stop.error == nil, let item = await next() {
                while runningCount >= perPermit * self.permits.count {
                    await group.next()
                    runningCount -= 1
                }
                if stop.error != nil { break }
                group.addTask { await work(item) }
                runningCount += 1
            }
        }
    }
}
