import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// Small files that are stored in one drive by one query, one call per store and one command.
///
/// For a small file, the round trips cost more than the bytes. A batch has three steps: a query
/// finds the files that would be refused, the others' chunks are written, and `PutFiles` commits
/// them. The query only saves work; the command checks everything again. Each file succeeds or
/// fails by itself.
package struct FileBatch: Sendable {
    package struct File: Sendable {
        package var path: ItemPath
        package var bytes: [UInt8]
        package var attributes = ObjectAttributes()
        package var details = FileDetails()
        /// Checksums of `bytes` to record in addition to the usual ones.
        package var checksums: [ObjectChecksum] = []
        package var declared: DeclaredBody
        package var precondition = ItemPrecondition.none
        /// See `PutFiles.File.mayBeAtomicSave`.
        package var mayBeAtomicSave = false
        package var plannedMove: PlannedMove?
        /// See `NewFile.text`.
        var text: Derivation?

        fileprivate var metadataBytes: Int {
            self.attributes.encoded.count + (self.text?.filter.count ?? 0)
        }

        package init(_ bytes: [UInt8], to path: ItemPath) {
            self.path = path
            self.bytes = bytes
            self.declared = DeclaredBody(sizeBytes: UInt64(bytes.count), wantsMD5: false)
        }
    }

    /// The outcome for a file that wasn't refused.
    package enum Outcome: Sendable {
        case stored(PutFiles.Stored, NewFile)
        /// The precondition failed only because the drive already has this very file, as it does
        /// when a write is retried after a lost response.
        case unchanged(LocatedItem)
    }

    /// The number of batches that one request stores concurrently.
    static let maxConcurrency = 16
    /// The size up to which a file gains from being in a batch.
    package static let largestFileBytes = BodyWriter.largestBatchedBytes
    /// Limits the total size, since the content stays in memory until the command completes.
    private static let maxBytes = 512 << 10
    /// Limits the size of the paths, inline files and filters, which must fit into the head of a
    /// call.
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

    package func isTooFull(for file: File) -> Bool {
        self.files.count == CatalogLimits.filesPerCommand || self.sizeBytes >= Self.maxBytes
            || self.carriedBytes + file.metadataBytes >= Self.maxCarriedBytes
            || self.distinctNames >= Self.maxDistinctNames
    }

    /// Adds a file whose chunks fit into one row. The batch must not be too full for it.
    package mutating func add(_ file: File) {
        let previous = self.files.last?.path
        let names = previous?.start == file.path.start ? previous?.names : nil
        let shared = zip(file.path.names, names ?? []).prefix { $0 == $1 }
        self.distinctNames += file.path.names.count - shared.count
        self.files.append(file)
        self.sizeBytes += file.bytes.count
        self.carriedBytes += file.path.encoded.count + file.metadataBytes
        if file.bytes.count <= self.inlineBytes { self.carriedBytes += file.bytes.count }
    }
}

extension DriveAccess {
    /// Stores small files with as few commands as possible, creating missing folders.
    ///
    /// - Returns: Each file's outcome or error, in order.
    package func store(
        _ files: [FileBatch.File], in drive: BucketName, by subject: Subject,
        on loop: any EventLoop, deadline: Instant
    ) async -> [Result<FileBatch.Outcome, any Error>] {
        var (files, deadline, batches) = (files, deadline, [FileBatch]())
        await UploadIndexing(self, for: subject)?.index(&files, in: drive, deadline: &deadline)
        for file in files {
            if batches.last?.isTooFull(for: file) ?? true { batches.append(FileBatch(for: self)) }
            batches[batches.count - 1].add(file)
        }
        let sender = LiveSubject(subject, self)
        let results = await batches.concurrentResults(limit: FileBatch.maxConcurrency) {
            [deadline] batch in
            try await self.store(batch, in: drive, by: sender, on: loop, deadline: deadline)
        }
        return zip(batches, results).flatMap {
            (batch, result) -> [Result<FileBatch.Outcome, any Error>] in
            switch result {
            case .success(let outcomes): outcomes
            case .failure(let error): batch.files.map { _ in .failure(error) }
            }
        }
    }

    /// Stores a batch, creating missing folders.
    ///
    /// - Returns: Each file's outcome or error, in order.
    /// - Throws: If the whole batch fails.
    private func store(
        _ batch: FileBatch, in drive: BucketName, by sender: LiveSubject, isRetry: Bool = false,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> [Result<FileBatch.Outcome, any Error>] {
        var deadline = self.objects.bodies.allowingForSlowNetwork(deadline)
        let bucket = try await self.open(drive, deadline: deadline)
        let subject = try await sender.current(deadline: deadline)
        var known = await self.preflight(batch.files, in: drive, by: subject, deadline: deadline)
        let wanted = known.indices.filter { known[$0] == nil }
        let written = try await self.write(
            wanted.map { batch.files[$0] }, in: bucket, on: loop, deadline: deadline)
        deadline = self.objects.bodies.allowingForSlowNetwork(deadline)
        var (sent, files) = ([FileBatch.File](), [PutFiles.File]())
        for (index, result) in zip(wanted, written) {
            switch result {
            case .success(let file):
                sent.append(batch.files[index])
                files.append(file)
            case .failure(let error): known[index] = .failure(error)
            }
        }
        var results = try await self.commit(
            sent, as: files, in: bucket, by: sender, deadline: deadline)[...]
        for index in known.indices where known[index] == nil {
            known[index] = results.removeFirst()
        }
        // A file still has no result if the group has refused one of its chunks, as it does when it
        // and this edge disagree about a drain. Write those files once more.
        let refused = known.indices.filter { known[$0] == nil }
        if !refused.isEmpty, !isRetry {
            var rest = FileBatch(for: self)
            for index in refused { rest.add(batch.files[index]) }
            do {
                try await self.objects.bodies.agreeOnLayout(for: drive, on: loop, by: deadline)
                let again = try await self.store(
                    rest, in: drive, by: sender, isRetry: true, on: loop, deadline: deadline)
                for (index, result) in zip(refused, again) { known[index] = result }
            } catch {
                for index in refused { known[index] = .failure(error) }
            }
        }
        return known.map { $0 ?? .failure(self.objects.bodies.lateCommit()) }
    }

    /// Returns the result of each file that mustn't be written, and `nil` for the others. A refused
    /// file's chunks would take up space that nobody is charged for. Inline files have none.
    private func preflight(
        _ files: [FileBatch.File], in drive: BucketName, by subject: Subject, deadline: Instant
    ) async -> [Result<FileBatch.Outcome, any Error>?] {
        var results = [Result<FileBatch.Outcome, any Error>?](repeating: nil, count: files.count)
        let inlineBytes = self.objects.bodies.inlineBytes
        var rest = ArraySlice(files.indices.filter { files[$0].bytes.count > inlineBytes })
        var changed: [Int] = []
        do {
            while !rest.isEmpty {
                let asked = rest.map { files[$0] }.map {
                    BatchPreflightQuery.File(UInt64($0.bytes.count), $0.path, $0.precondition)
                }
                let query = BatchPreflightQuery(asked, in: drive, by: subject, at: self.clusterTime)
                let answers = try await self.query(query, deadline: deadline).files
                for (index, answer) in zip(rest, answers) {
                    guard let refusal = answer.refusal else { continue }
                    results[index] = .failure(refusal)
                    if refusal == .changed { changed.append(index) }
                }
                rest = rest.dropFirst(answers.count)
            }
        } catch {
            for index in rest { results[index] = .failure(error) }
        }
        let repeated = await changed.map { files[$0] }.concurrentResults(
            limit: DriveAccess.maxCalls
        ) {
            (file) async throws -> FileBatch.Outcome in
            // The content hash is the SHA-256 of the blocks' SHA-256s, so this recognizes only a
            // file of a single block.
            let hash = SHA256.hash(SHA256.hash(file.bytes))
            return try await self.findSame(file, hash, in: drive, for: subject, by: deadline).get()
        }
        for (index, result) in zip(changed, repeated) { results[index] = result }
        return results
    }

    /// Stores files whose content is written, with one command.
    ///
    /// - Returns: Each file's result, or `nil` if one of its chunks was refused.
    private func commit(
        _ sent: [FileBatch.File], as files: [PutFiles.File], in bucket: OpenBucket,
        by sender: LiveSubject, deadline: Instant
    ) async throws -> [Result<FileBatch.Outcome, any Error>?] {
        guard !sent.isEmpty else { return [] }
        let drive = bucket.bucket.name
        // Bytes that were written but end up in no file are charged to the tenant as discarded.
        var unused = files.map { $0.file.size > self.objects.bodies.inlineBytes ? $0.file.size : 0 }
        defer { self.objects.bodies.discard(unused.reduce(0, +), sentTo: bucket.bucket) }
        let subject = try await sender.current(deadline: deadline)
        let outcomes = try await self.submit(
            PutFiles(files, in: drive, by: subject), deadline: deadline)
        var results: [Result<FileBatch.Outcome, any Error>?] = []
        for (index, outcome) in zip(files.indices, outcomes.files) {
            let file = files[index].file
            switch outcome {
            case .stored(let stored):
                unused[index] = 0
                results.append(.success(.stored(stored, file)))
            // This may be a retry of a write whose response was lost, which is no conflict.
            case .refused(.changed):
                results.append(
                    await self.findSame(
                        sent[index], file.details.contentHash, in: drive, for: subject, by: deadline
                    ))
            case .refused(let refusal): results.append(.failure(refusal))
            case .bucketReplaced:
                results.append(.failure(self.objects.buckets.bucketReplaced(bucket)))
            case .chunkMarkedForDeletion: results.append(nil)
            }
        }
        return results
    }

    /// Returns the file at the destination if it has the same name, content hash, time and flags.
    private func findSame(
        _ file: FileBatch.File, _ contentHash: [UInt8]?, in drive: BucketName, for subject: Subject,
        by deadline: Instant
    ) async -> Result<FileBatch.Outcome, any Error> {
        if case .at = file.precondition { return .failure(DriveRefusal.changed) }
        var details = file.details
        do {
            let located = try await self.find(
                file.path, in: drive, for: subject, deadline: deadline
            )
            .located
            // Copy what the server adds to a stored file, so that only the client's part is
            // compared.
            details.author = located.item.author
            details.inherit(from: located.item.file?.details)
            guard let stored = located.item.file, stored.hasTrustedHashes else {
                return .failure(DriveRefusal.changed)
            }
            details.describeContent(as: stored.details)
            details.contentHash = contentHash
            let isSame =
                located.isPresent && stored.details == details
                && file.path.names.last ?? located.item.name == located.item.name
            return isSame ? .success(.unchanged(located)) : .failure(DriveRefusal.changed)
        } catch {
            return .failure(error as? DriveRefusal == .noSuchItem ? DriveRefusal.changed : error)
        }
    }

    /// Stores the files' content, and returns each one's entry for the command, or its error.
    private func write(
        _ files: [FileBatch.File], in bucket: OpenBucket, on loop: any EventLoop, deadline: Instant
    ) async throws -> [Result<PutFiles.File, any Error>] {
        let bodies = try await self.objects.bodies.write(
            all: files.map { (bytes: $0.bytes, declared: $0.declared) },
            for: BodyDestination(key: OpenFileUpload.key, bucket: bucket), on: loop,
            deadline: deadline)
        return zip(files, bodies).map { file, written in
            Result { () throws -> PutFiles.File in
                let body = try written.get()
                // A body this small becomes a multipart upload only after a long wait for memory.
                guard case .row(let row) = body.content else { throw OverloadError(.uploadMemory) }
                var new = self.describe(
                    body, attributes: file.attributes, details: file.details)
                new.checksums += file.checksums
                new.text = file.text
                return PutFiles.File(
                    new, row.content(in: bucket), to: file.path, precondition: file.precondition,
                    mayBeAtomicSave: file.mayBeAtomicSave, plannedMove: file.plannedMove)
            }
        }
    }
}
