// FileClient is the client library of the `holdfast` command. It uploads, downloads, copies and
// removes files over S3 and the files API, verifies checksums, resumes interrupted transfers, and
// fails over between edges.
//
// Start with `FileClient` and its extensions in Transfers/. `ObjectClient` speaks S3, `DriveClient`
// speaks the files API, and both send their requests through `EdgeClient`, which retries them.
// Paths/ interprets the paths that users type. Caches/ downloads through a cache node.

import Cryptography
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
    package let objects: ObjectClient
    package let versions: VersionClient
    package let links: LinkClient
    /// The files API client, or `nil` with an access key, which that API doesn't accept.
    package let drives: DriveClient?
    package let options: FileClientOptions
    let environment: any Environment
    let slots: TransferSlots
    let partialFiles = PartialFiles()
    /// The uploads in progress that read from a pipe, by upload ID.
    let streamedUploads = Mutex<[String: MultipartUpload]>([:])
    let edges: EdgeClient

    /// Creates a client. `security` is required for `https://` edges.
    package init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        security: (any ChannelSecurity)? = nil
    ) {
        self.edges = EdgeClient(
            environment, loop: loop, options: options, signer: RequestSigner(options),
            security: security)
        self.objects = ObjectClient(edges: self.edges)
        self.versions = VersionClient(objects: self.objects)
        self.slots = TransferSlots { [line = self.edges.line, jobs = options.jobs] in
            jobs ?? line.pace.requestsInFlight
        }
        self.links = LinkClient(edges: self.edges, environment: environment, jobs: self.slots.count)
        if case .session = options.credentials {
            self.drives = DriveClient(edges: self.edges)
        } else {
            self.drives = nil
        }
        self.options = options
        self.environment = environment
    }

    /// The access key ID, or `nil` if the client has none.
    package var accessKey: String? {
        if case .accessKey(let key, _) = self.options.credentials { key } else { nil }
    }

    /// How to divide transfers into requests, according to the line's recent speed.
    package func pace(for direction: LineEstimator.Direction) -> Pace {
        self.edges.line.estimate { $0.pace(for: [direction], at: $1) }
    }

    /// The sizes of all bodies so far, as they were on the wire.
    package var traffic: (sentBytes: UInt64, receivedBytes: UInt64) { self.edges.line.traffic }

    /// Closes idle connections.
    package func close() { self.edges.close() }

    /// Runs `work` concurrently for the object `path.key` and every object in the folder of that
    /// name.
    ///
    /// A failure of one object is reported and counted in `progress`, and the others continue.
    ///
    /// - Parameters:
    ///   - folderError: An error to throw if the folder has any objects.
    ///   - choose: Filters a page of objects down to those that need the work.
    /// - Throws: An error that would affect all objects, or `.noSuchObject` if nothing matches and
    ///   `path` is not a bucket.
    func forEachObject(
        at path: RemotePath, _ filter: PathFilter, _ progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void, folderError: FileClientError? = nil,
        needsHashes: Bool = false,
        choosing choose: @Sendable ([RemoteObject]) async -> [RemoteObject] = { $0 },
        _ work: @escaping @Sendable (RemoteObject) async throws(FileClientError) -> Void
    ) async throws(FileClientError) {
        let stop = TransferStop()
        let transfer: @Sendable (RemoteObject) async -> Void = { object in
            do throws(FileClientError) { try await work(object) } catch {
                progress.failed(bytes: object.sizeBytes)
                if error.isFatal { stop.end(with: error) } else { report(.failed(error)) }
            }
        }
        var foundAny = false
        if !path.isBucket, !path.isFolder, let object = try await self.objects.head(path) {
            foundAny = true
            if filter.wants(CopyPlan.filteredName(of: object.key, below: path)) {
                progress.found(files: 1, bytes: object.sizeBytes)
                await transfer(object)
            }
        }
        var token: String?
        repeat {
            let page = try await self.objects.list(
                path.with(key: path.folderPrefix), after: token, needsHashes: needsHashes)
            token = page.next
            if !page.objects.isEmpty, let folderError { throw folderError }
            foundAny = foundAny || !page.objects.isEmpty
            let wanted = page.objects.filter {
                filter.wants(CopyPlan.filteredName(of: $0.key, below: path))
            }
            progress.found(files: wanted.count, bytes: wanted.reduce(0) { $0 &+ $1.sizeBytes })
            if token == nil { progress.foundAll() }
            await self.inParallel(await choose(wanted), until: stop, transfer)
            if let failure = stop.error { throw failure }
        } while token != nil
        // An empty bucket is fine, but a misspelled key is an error.
        if !foundAny, !path.isBucket { throw .noSuchObject(path) }
    }

    /// Runs `work` for each item while holding a slot, and returns the results in order. After an
    /// error or a cancellation it starts no more.
    func inSlots<Item: Sendable, Value: Sendable>(
        _ items: [Item], _ work: @escaping @Sendable (Item) async throws(FileClientError) -> Value
    ) async throws(FileClientError) -> [Value] {
        let stop = TransferStop()
        let results = Mutex([Value?](repeating: nil, count: items.count))
        await self.inParallel(items.indices, until: stop) { index in
            do throws(FileClientError) {
                let value = try await self.slots.holding { () async throws(FileClientError) in
                    guard !Task.isCancelled else { throw .cancelled }
                    return try await work(items[index])
                }
                results.withLock { $0[index] = value }
            } catch { stop.end(with: error) }
        }
        if let failure = stop.error { throw failure }
        return results.withLock { $0.compactMap { $0 } }
    }

    /// Runs `work` for each item, at most `perSlot` times `slots.count` at a time, until all are
    /// done or `stop` has an error.
    func inParallel<Item: Sendable>(
        _ items: some Sequence<Item>, perSlot: Int = 1, until stop: TransferStop,
        _ work: @escaping @Sendable (Item) async -> Void
    ) async {
        await withTaskGroup(of: Void.self) { group in
            var runningCount = 0
            for item in items {
                while runningCount >= perSlot * self.slots.count {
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
