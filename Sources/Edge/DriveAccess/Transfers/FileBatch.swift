import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Small files that are stored in one drive by a single command.
package struct FileBatch: Sendable {
    package struct File: Sendable {
        package var path: ItemPath
        package var bytes: [UInt8]
        package var attributes = ObjectAttributes()
        package var details = FileDetails()

        package init(_ bytes: [UInt8], to path: ItemPath) {
            self.path = path
            self.bytes = bytes
        }
    }

    /// The maximum size of a file in a batch.
    package static let largestFileBytes = 256 << 10
    /// Limits the total size, since the content stays in memory until the command completes.
    private static let maxBytes = 512 << 10
    /// Limits the total size of the files that are inlined in the command.
    private static let maxCarriedBytes = 128 << 10

    /// Limits the path components that differ from the previous file's. Each may be a new folder,
    /// and together they must stay within `CatalogLimits.rowsPerCommand`.
    private static let maxDistinctNames = 384

    package private(set) var files: [File] = []
    private let inlineBytes: Int
    private var sizeBytes = 0
    private var carriedBytes = 0
    private var distinctNames = 0

    package init(for drives: DriveAccess) { self.inlineBytes = drives.objects.bodies.inlineBytes }

    package var isFull: Bool {
        self.files.count == CatalogLimits.filesPerCommand || self.sizeBytes >= Self.maxBytes
            || self.carriedBytes >= Self.maxCarriedBytes
            || self.distinctNames >= Self.maxDistinctNames
    }

    /// Adds a file of at most `largestFileBytes`. The batch must not be full.
    package mutating func add(_ file: File) {
        let shared = zip(file.path.names, self.files.last?.path.names ?? []).prefix { $0 == $1 }
        self.distinctNames += file.path.names.count - shared.count
        self.files.append(file)
        self.sizeBytes += file.bytes.count
        if file.bytes.count <= self.inlineBytes { self.carriedBytes += file.bytes.count }
    }
}

extension DriveAccess {
    /// The number of a batch's files that are written to the stores concurrently.
    private static let maxConcurrentWrites = 8

    /// Stores a batch, creating missing folders.
    ///
    /// - Returns: Each file's stored name or error, in order.
    /// - Throws: `DriveError` if the whole batch fails.
    package func store(
        _ batch: FileBatch, in drive: BucketName, by subject: LiveSubject,
        on loop: any EventLoop, deadline: Instant
    ) async throws(DriveError) -> [Result<ItemName, DriveError>] {
        let bucket = try await self.open(drive, deadline: deadline)
        let files = try await self.write(batch.files, in: bucket, on: loop, deadline: deadline)
        let outcome = try await self.submit(
            PutFiles(files, in: drive, by: try await subject.current(deadline: deadline)),
            deadline: deadline)
        return outcome.files.map { file in
            switch file {
            case .stored(let file): .success(file.name)
            case .refused(let refusal): .failure(.refused(refusal))
            case .bucketReplaced: .failure(.access(self.objects.buckets.bucketReplaced(bucket)))
            case .chunkMarkedForDeletion: .failure(.access(self.objects.bodies.lateCommit()))
            }
        }
    }

    /// Stores the files' content, and returns their entries for the command, in order.
    private func write(
        _ files: [FileBatch.File], in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws(DriveError) -> [PutFiles.File] {
        var written = [PutFiles.File?](repeating: nil, count: files.count)
        var failure: AccessError?
        await withTaskGroup(of: (Int, Result<PutFiles.File, AccessError>).self) { group in
            var waiting = files.enumerated().makeIterator()
            func beginNext() {
                guard failure == nil, let (place, file) = waiting.next() else { return }
                group.addTask {
                    let result = await self.write(file, in: bucket, on: loop, deadline: deadline)
                    return (place, result)
                }
            }
            for _ in 0..<Self.maxConcurrentWrites { beginNext() }
            while let (place, result) = await group.next() {
                switch result {
                case .success(let file): written[place] = file
                case .failure(let error): failure = failure ?? error
                }
                beginNext()
            }
        }
        if let failure { throw .access(failure) }
        return written.compactMap(\.self)
    }

    private func write(
        _ file: FileBatch.File, in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async -> Result<PutFiles.File, AccessError> {
        do throws(AccessError) {
            let (new, body) = try await self.write(
                BytesSource(file.bytes), DeclaredBody(sizeBytes: UInt64(file.bytes.count)),
                file.attributes, file.details, in: bucket, on: loop, deadline: deadline)
            // A body this small becomes a multipart upload only after a long wait for memory.
            guard case .row(let row) = body.content else { return .failure(.overloaded) }
            return .success(PutFiles.File(new, row.content(in: bucket), to: file.path))
        } catch { return .failure(error) }
    }
}
