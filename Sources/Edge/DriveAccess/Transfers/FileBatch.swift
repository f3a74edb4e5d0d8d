import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Small files of one drive that are stored by one command.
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

    /// The largest file that a batch takes.
    package static let largestFileBytes = 256 << 10
    /// The bytes are in memory until the command is answered.
    private static let maxBytes = 512 << 10
    /// Of the files that are so small that the command carries them.
    private static let maxCarriedBytes = 128 << 10

    /// Path components that differ from those of the previous file. Each may be a new folder, and
    /// together they must stay within `CatalogLimits.rowsPerCommand`.
    private static let maxDistinctNames = 384

    package private(set) var files: [File] = []
    private let inlineBytes: Int
    private var sizeBytes = 0
    private var carriedBytes = 0
    private var distinctNames = 0

    package init(for drives: DriveAccess) { self.inlineBytes = drives.bytes.bodies.inlineBytes }

    package var isFull: Bool {
        self.files.count == CatalogLimits.filesPerCommand || self.sizeBytes >= Self.maxBytes
            || self.carriedBytes >= Self.maxCarriedBytes
            || self.distinctNames >= Self.maxDistinctNames
    }

    /// Must not be full, and the file not larger than `largestFileBytes`.
    package mutating func add(_ file: File) {
        let shared = zip(file.path.names, self.files.last?.path.names ?? []).prefix { $0 == $1 }
        self.distinctNames += file.path.names.count - shared.count
        self.files.append(file)
        self.sizeBytes += file.bytes.count
        if file.bytes.count <= self.inlineBytes { self.carriedBytes += file.bytes.count }
    }
}

extension DriveAccess {
    /// Files of a batch that are on their way to the stores at the same time.
    private static let bodiesAtOnce = 8

    /// Stores files with the folders that they lack. Returns the name that each has got, or why it has none, in their order.
    /// What it throws holds for all of them.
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
            case .stored(_, let name, _): .success(name)
            case .refused(let refusal): .failure(.refused(refusal))
            case .bucketReplaced: .failure(.access(self.bytes.buckets.bucketReplaced(bucket)))
            case .chunkCondemned: .failure(.access(self.bytes.bodies.commitCondemned()))
            }
        }
    }

    /// Stores the bytes of files, and returns what names them, in their order.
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
            for _ in 0..<Self.bodiesAtOnce { beginNext() }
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
                BytesSource(file.bytes), StatedBody(sizeBytes: UInt64(file.bytes.count)),
                file.attributes, file.details, in: bucket, on: loop, deadline: deadline)
            // A body this small becomes an upload only if it has waited long for memory.
            guard case .row(let row) = body.content else { return .failure(.overloaded) }
            return .success(PutFiles.File(new, row.content(in: bucket), to: file.path))
        } catch { return .failure(error) }
    }
}
