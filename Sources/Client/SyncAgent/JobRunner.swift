import Cryptography
import FileClient
import IORuntime
import SyncPlan

/// Hashes and transfers files in the background. It writes only to the temporary folder.
///
/// Whatever fails here concerns only the job's items, so `run` turns every error into an
/// `ItemError`.
struct JobRunner: Sendable {
    /// A file that is open for writing is hashed only once it has not changed for this long.
    private static let openQuietNanoseconds: Int64 = 5_000_000_000

    private typealias Outcomes = [Result<Outcome, any Error>]

    let setup: SyncContext
    let tree: any FolderTree
    let remote: RemoteFolder

    func run(_ job: Job) async -> JobResult {
        let outcomes: Outcomes
        do {
            switch job.lane {
            case .local: outcomes = []
            case .hash, .hashLarge: outcomes = try await self.hash(job.items)
            case .send where self.exceedsRequest(job, .upload),
                .fetch where self.exceedsRequest(job, .download), .upload, .download, .downloadHuge:
                outcomes = [.success(try await self.transfer(job.items[0]))]
            case .send: outcomes = try await self.send(job.items)
            case .atomic: outcomes = try await self.rearrange(job.items)
            case .fetch: outcomes = try await self.fetch(job.items)
            }
        } catch { outcomes = job.items.map { _ in .failure(error) } }
        let converted = outcomes.map { $0.mapError(ItemError.init(converting:)) }
        return JobResult(job: job, outcomes: converted)
    }

    /// Returns whether a job has one file that is too large for a batch, which can't resume it.
    private func exceedsRequest(_ job: Job, _ direction: NetworkEstimator.Direction) -> Bool {
        job.items.count == 1
            && job.items[0].sizeBytes
                > self.setup.client.transferLimits(for: direction).requestBytes
    }

    // MARK: Hashing

    /// Hashes files, and makes them durable. Otherwise a power failure could revert a file after
    /// its upload, and the old content would be uploaded as an edit.
    private func hash(_ items: [JobItem]) async throws -> Outcomes {
        // `checkQuiet` compares this time with the files' change times, so it must come from the
        // file system's clock, not from the process's.
        let clock = try await self.onDisk { try self.tree.touch(StatePath.clock) }
        var outcomes: Outcomes = []
        if items.allSatisfy({ !$0.isPrefix && $0.sizeBytes <= RemoteFolder.maxSmallFileBytes }) {
            outcomes = await self.setup.environment.blocking(.compute) {
                items.map { work in
                    Result {
                        try self.checkQuiet(work, at: clock)
                        let hashes =
                            try self.hashUncached(work) ?? BlockHashes(bytes: self.read(work))
                        try self.checkUnchanged(work)
                        return .hashed(hashes)
                    }
                }
            }
        } else {
            for work in items {
                do { outcomes.append(.success(try await self.hashLarge(work, at: clock))) } catch {
                    outcomes.append(.failure(error))
                }
            }
        }
        let paths = zip(items, outcomes).compactMap { work, outcome in
            if case .success = outcome { Array(work.path.utf8) } else { nil }
        }
        try await self.onDisk { try self.tree.sync(paths) }
        return outcomes
    }

    private func hashLarge(_ work: JobItem, at clock: Int64) async throws -> Outcome {
        if work.isPrefix { return try await self.hashPrefix(work) }
        let environment = self.setup.environment
        try await self.onDisk { try self.checkQuiet(work, at: clock) }
        let hashes =
            if let uncached = try await self.onDisk({ try self.hashUncached(work) }) {
                uncached
            } else {
                try await self.reading(work) { try await BlockHashes.of($0, environment) }
            }
        try await self.onDisk { try self.checkUnchanged(work) }
        return .hashed(hashes)
    }

    /// Hashes a file that is being verified. The page cache may have what the disk has lost.
    private func hashUncached(_ work: JobItem) throws -> BlockHashes? {
        guard work.bypassesCache, work.sizeBytes > 0 else { return nil }
        let (file, size) = (
            try self.tree.open(Array(work.path.utf8), .read), BlockHashes.blockBytes
        )
        defer { file.close() }
        let pages = (min(work.sizeBytes, size) - 1) / UInt64(AlignedBuffer.alignmentBytes) + 1
        let buffer = AlignedBuffer(capacityBytes: Int(pages) * AlignedBuffer.alignmentBytes)
        let blocks = try stride(from: 0, to: work.sizeBytes, by: Int(size)).map { offset in
            if self.setup.inbox.isCancelled { throw ItemError.changed }
            let count = try file.readBlocks(into: buffer.bytes, at: offset)
            return SHA256.hash(UnsafeRawBufferPointer(rebasing: buffer.bytes[..<count]))
        }
        return BlockHashes(sizeBytes: work.sizeBytes, blocks: blocks)
    }

    /// Hashes what a growing file has so far. If two reads agree, it had those bytes between them.
    private func hashPrefix(_ work: JobItem) async throws -> Outcome {
        try await self.reading(work) { file in
            let environment = self.setup.environment
            if let start = work.requiredBeginning,
                try await BlockHashes.of(file, environment, maxBytes: start.sizeBytes).contentHash
                    != start.hash
            {
                throw ItemError.changed
            }
            let hashes = try await BlockHashes.of(file, environment)
            guard hashes.sizeBytes >= work.sizeBytes,
                try await BlockHashes.of(file, environment, maxBytes: hashes.sizeBytes) == hashes
            else { throw ItemError.changed }
            return .hashed(hashes)
        }
    }

    private func checkQuiet(_ work: JobItem, at clock: Int64) throws {
        // Another write within the same tick of the clock would not change the stamp.
        guard let changed = work.entry.localStamp?.changed, changed != clock else {
            throw ItemError.changed
        }
        let path = Array(work.path.utf8)
        guard self.tree.isOpenForWriting(path) else { return }
        if (0..<Self.openQuietNanoseconds).contains(clock &- changed) { throw ItemError.inUse }
        // A write through a memory mapping changes the stamp only if its page was clean, so one
        // that follows the read would go unnoticed unless the pages are written back first.
        try self.tree.sync([path])
    }

    private func checkUnchanged(_ work: JobItem) throws {
        let status = try self.tree.status(Array(work.path.utf8))
        guard work.entry.isUnchanged(status) else { throw ItemError.changed }
    }

    /// Reads a link's target, or as much of a small file as the entry has.
    private func read(_ work: JobItem) throws -> [UInt8] {
        let path = Array(work.path.utf8)
        let bytes: [UInt8]
        if work.entry.local?.content?.isLink == true {
            bytes = try self.tree.readLink(path)
        } else {
            let file = try self.tree.open(path, .read)
            defer { file.close() }
            bytes = try file.read(Int(work.sizeBytes), at: 0)
        }
        guard bytes.count == work.sizeBytes else { throw ItemError.changed }
        return bytes
    }

    // MARK: Batches

    private func send(_ items: [JobItem], isAtomic: Bool = false) async throws -> Outcomes {
        let prepared = await self.setup.environment.blocking(.compute) {
            items.map { work in Result { try self.change(for: work) } }
        }
        let changes = prepared.compactMap {
            if case .success(let change) = $0 { change } else { nil }
        }
        var results = try await self.remote.apply(changes, isAtomic: isAtomic).makeIterator()
        return prepared.map { change in
            Result {
                _ = try change.get()
                guard let result = results.next() else { throw ItemError.changed }
                return Outcome.sent(try result.get())
            }
        }
    }

    /// Sends an atomic batch. Its moves create its folders, and only the feed shows if they have.
    private func rearrange(_ items: [JobItem]) async throws -> Outcomes {
        let changes = items.filter { $0.operation != .createFolder(.remote) }
        var outcomes = try await self.send(changes, isAtomic: true)[...]
        return items.map {
            $0.operation == .createFolder(.remote) ? .success(.sent(nil)) : outcomes.removeFirst()
        }
    }

    private func change(for work: JobItem) throws -> RemoteChange {
        if case .change(let change) = work.action { return change }
        guard case .upload(let destination, let attributes, _, _, let condition) = work.action
        else {
            throw ItemError.changed
        }
        let bytes = try self.read(work)
        guard BlockHashes(bytes: bytes).contentHash == work.entry.local?.content?.hash else {
            throw ItemError.changed
        }
        let put = RemoteChange.put(destination, bytes: bytes, attributes)
        return condition.map { .only(put, if: $0) } ?? put
    }

    private func fetch(_ items: [JobItem]) async throws -> Outcomes {
        let files = items.compactMap { work in
            work.entry.remoteStamp.map {
                (number: $0.number, version: $0.version, sizeBytes: work.sizeBytes)
            }
        }
        let contents = try await self.remote.fetch(files)
        return try await self.onDisk {
            var paths: [[UInt8]] = []
            let outcomes = zip(items, contents).map { work, content in
                Result {
                    let outcome = try self.write(content.get(), for: work)
                    paths.append(StatePath.download(work.entry.id))
                    return outcome
                }
            }
            try self.tree.sync(paths)
            return outcomes
        }
    }

    private func write(_ bytes: [UInt8], for work: JobItem) throws -> Outcome {
        let hash = BlockHashes(bytes: bytes).contentHash
        guard let content = work.entry.remote?.content,
            case .download(let stamp, _, let folder) = work.action,
            bytes.count == content.sizeBytes, (content.hash ?? hash) == hash
        else { throw ItemError.corrupted }
        let path = StatePath.download(work.entry.id)
        if try self.tree.status(path) != nil { try self.tree.remove(path) }
        if content.isLink {
            try self.tree.createLink(path, to: bytes)
        } else {
            let file = try self.tree.create(path, asIn: folder)
            defer { file.close() }
            try file.write(bytes, at: 0)
        }
        try self.tree.setModified(path, nanoseconds: stamp.modified)
        return .downloaded(hash: hash)
    }

    // MARK: Single files

    private func transfer(_ work: JobItem) async throws -> Outcome {
        switch work.action {
        case .hash: throw ItemError.changed
        case .change: return try await self.send([work])[0].get()
        case .hashRemote(let stamp):
            return .hashed(try await self.remote.hashes(of: stamp.number, version: stamp.version))
        case .listVersions(let stamp):
            let (ours, base) = (work.entry.local?.content?.hash, work.entry.synced?.content?.hash)
            let baseVersions = work.entry.sent.compactMap(\.baseVersion)
            return .versions(
                try await self.remote.history(
                    of: stamp.number, ours: ours, base: base, baseVersions: baseVersions))
        case .download(let stamp, let base, let folder):
            return try await self.download(work, stamp, base: base, into: folder)
        case .upload(let destination, let attributes, let known, let gate, let condition):
            return try await self.reading(work) { file in
                var hashes = known
                if hashes == nil { hashes = try await BlockHashes.of(file, self.setup.environment) }
                guard let hashes, hashes.contentHash == work.entry.local?.content?.hash else {
                    throw ItemError.changed
                }
                return try await self.setup.inbox.showing(work, isUpload: true) { progress in
                    .sent(
                        try await self.remote.upload(
                            file, hashes, attributes, to: destination, if: condition, gate: gate,
                            progress: progress))
                }
            }
        }
    }

    private func download(
        _ work: JobItem, _ stamp: RemoteStamp, base basePath: String?, into folder: [UInt8]
    ) async throws -> Outcome {
        guard let content = work.entry.remote?.content, !content.isLink else {
            throw ItemError.corrupted
        }
        let path = StatePath.download(work.entry.id)
        let (partial, base) = try await self.onDisk { () -> (any File, (any File)?) in
            let partial: any File
            do { partial = try self.tree.open(path, .update) } catch {
                // An earlier attempt may have left a link, or a file that is already read-only.
                if try self.tree.status(path) != nil { try self.tree.remove(path) }
                partial = try self.tree.create(path, asIn: folder)
            }
            // Without a base, the whole file is downloaded.
            do {
                guard let basePath else { return (partial, nil) }
                return (partial, try self.tree.open(Array(basePath.utf8), .read))
            } catch { return (partial, nil) }
        }
        defer { for file in [partial, base] { file?.close() } }
        let hashes = try await self.setup.inbox.showing(work, isUpload: false) { progress in
            try await self.remote.download(
                stamp.number, version: stamp.version, into: partial, base: base, progress: progress)
        }
        let hash = hashes.contentHash
        guard hashes.sizeBytes == content.sizeBytes, (content.hash ?? hash) == hash else {
            throw ItemError.corrupted
        }
        try await self.onDisk {
            try self.tree.setModified(path, nanoseconds: stamp.modified)
            try self.tree.sync([path])
        }
        return .downloaded(hash: hash)
    }

    // MARK: Files

    private func reading<Value>(
        _ work: JobItem, _ body: (any File) async throws -> Value
    ) async throws -> Value {
        let file = try await self.onDisk { try self.tree.open(Array(work.path.utf8), .read) }
        defer { file.close() }
        return try await body(file)
    }

    private func onDisk<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await self.setup.environment.blocking(.disk, throwing: work)
    }
}
