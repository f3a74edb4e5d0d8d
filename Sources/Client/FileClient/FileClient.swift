import Cryptography
import IORuntime
import Synchronization

/// Puts and gets files through any edge. If one edge fails, it uses the next. A write that no edge
/// has confirmed is a fault.
///
/// Only tasks of one loop may use a client. It can repeat every request, because the same bytes go
/// to the same key.
package final class FileClient: Sendable {
    package let objects: ObjectClient
    package let versions: VersionClient
    package let links: LinkClient
    /// Nil for a client with an access key, which the files API does not accept.
    package let drives: DriveClient?
    let options: FileClientOptions
    let environment: any Environment
    let slots: TransferSlots
    let partialFiles = PartialFiles()
    /// Uploads that read from a pipe, by their ids.
    let streamedUploads = Mutex<[String: MultipartUpload]>([:])
    private let edges: EdgeClient
    /// Once a path was located.
    private let driveNames = Mutex<[String]?>(nil)

    /// `security` is for edges with `https://`; without it they are refused.
    package init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        security: (any ChannelSecurity)? = nil
    ) {
        self.edges = EdgeClient(
            environment, loop: loop, options: options, signer: RequestSigner(options),
            security: security)
        self.objects = ObjectClient(edges: self.edges)
        self.versions = VersionClient(objects: self.objects)
        self.links = LinkClient(edges: self.edges, environment: environment, jobs: options.jobs)
        if case .session = options.credentials {
            self.drives = DriveClient(edges: self.edges)
        } else {
            self.drives = nil
        }
        self.options = options
        self.environment = environment
        self.slots = TransferSlots(count: options.jobs)
    }

    /// As whom the client acts; nil for a user's session.
    package var accessKey: String? {
        if case .accessKey(let key, _) = self.options.credentials { key } else { nil }
    }

    /// The same path, and how edges reach it.
    package func located(_ path: RemotePath) async throws(FileClientError) -> RemotePath {
        guard let drives, path.home == .bucket, !path.bucket.isEmpty else { return path }
        let names: [String]
        if let known = self.driveNames.withLock({ $0 }) {
            names = known
        } else {
            names = try await drives.names()
            self.driveNames.withLock { $0 = names }
        }
        var located = path
        if names.first == path.bucket {
            located.home = .ownDrive
        } else if names.contains(path.bucket) {
            located.home = .sharedDrive
        }
        return located
    }

    /// Closes the connections that are not in use.
    package func close() { self.edges.close() }

    /// Does `work` for the object with the key `path.key` and for all objects in the folder of that
    /// name, several at once. Throws if there are none, unless `path` is a bucket.
    ///
    /// Reports an object that fails, counts it in `progress.filesFailed` and continues. Throws a
    /// fault that would affect all objects.
    ///
    /// - Parameters:
    ///   - folderError: thrown if the folder has objects.
    ///   - choose: gets a page of objects, and returns those that need the work.
    func forEachObject(
        at path: RemotePath, _ filter: PathFilter, _ progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void, folderError: FileClientError? = nil,
        needsHashes: Bool = false,
        choosing choose: @Sendable ([ListedObject]) async -> [ListedObject] = { $0 },
        _ work: @escaping @Sendable (ListedObject) async throws(FileClientError) -> Void
    ) async throws(FileClientError) {
        let stop = TransferStop()
        let transfer: @Sendable (ListedObject) async -> Void = { object in
            do throws(FileClientError) { try await work(object) } catch {
                progress.failed(bytes: object.sizeBytes)
                if error.befallsAll { stop.end(with: error) } else { report(.failed(error)) }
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
            progress.found(files: wanted.count, bytes: wanted.reduce(0) { $0 + $1.sizeBytes })
            if token == nil { progress.foundAll() }
            await self.inParallel(await choose(wanted), until: stop, transfer)
            if let failure = stop.error { throw failure }
        } while token != nil
        // An empty bucket has nothing to transfer; a misspelt name is an error.
        if !foundAny, !path.isBucket { throw .nothingThere(path) }
    }

    /// Does `work` for each item, at most `options.jobs` at once, until all are done or stopped.
    func inParallel<Item: Sendable>(
        _ items: [Item], until stop: TransferStop,
        _ work: @escaping @Sendable (Item) async -> Void
    ) async {
        await withTaskGroup(of: Void.self) { group in
            for (index, item) in items.enumerated() {
                if index >= self.options.jobs { await group.next() }
                if stop.error != nil { break }
                group.addTask { await work(item) }
            }
        }
    }
}
