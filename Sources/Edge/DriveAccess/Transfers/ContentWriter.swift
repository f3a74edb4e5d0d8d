import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Reads the files of a `ContentTransfer`'s round, writes them to the target's stores, and commits
/// them together.
///
/// Small files share their calls to the stores, for which they must be in memory. The others are
/// streamed, within the edge's budgets for reads and uploads.
struct ContentWriter: Sendable {
    typealias Source = ContentTransfer.Source
    private typealias Written = (upload: DriveAccess.Upload, file: WrittenFile)

    /// The number of files that are read at once, of those that need a reader of their own.
    static let maxReaders = 8
    /// The content of small files that is in memory at once.
    private static let maxBufferedBytes: UInt64 = 1 << 20

    let bucket: OpenBucket
    let permission: ReadPermission
    let drives: DriveAccess
    let user: LiveSubject
    let loop: any EventLoop

    private var bodies: BodyWriter { self.drives.objects.bodies }

    /// Returns each file's copy or error.
    func store(_ sources: [Source]) async -> [Result<LocatedItem, any Error>] {
        var files: [Int: Result<WrittenFile, any Error>] = [:]
        // Without stores, each further file would only wait for its own timeout.
        let fatal = Mutex<(any Error)?>(nil)
        var small = sources.indices.filter { sources[$0].sizeBytes <= SmallFiles.maxBytes }[...]
        while !small.isEmpty, fatal.withLock({ $0 == nil }) {
            var totalBytes: UInt64 = 0
            let group = small.prefix { index in
                totalBytes += sources[index].sizeBytes
                return totalBytes <= Self.maxBufferedBytes
            }
            small = small.dropFirst(group.count)
            let results = await self.read(group.map { sources[$0] }).continuing(self.write)
            for (index, result) in zip(group, results) { files[index] = result }
            fatal.withLock { $0 = results.compactMap(\.failure).first(where: CopyJob.isFatal) }
        }
        let rest = sources.indices.filter { files[$0] == nil }
        let results = await rest.concurrentResults(limit: Self.maxReaders) {
            (index) async throws -> WrittenFile in
            if let error = fatal.withLock({ $0 }) { throw error }
            do { return try await self.stream(sources[index]) } catch {
                if CopyJob.isFatal(error) { fatal.withLock { $0 = error } }
                throw error
            }
        }
        for (index, result) in zip(rest, results) { files[index] = result }
        let written = sources.enumerated().compactMap { index, source in
            files[index]?.map { file -> Written in
                (source.upload, file.keepingChecksums(of: source.object.head))
            }
        }
        return await written.continuing(self.commit)
    }

    // MARK: Content

    private func stream(_ source: Source) async throws -> WrittenFile {
        // The lookup may be minutes old, and a file may have been found infected since.
        try await self.permission.validate()
        return try await self.drives.write(
            ObjectBody(try await self.permission.open(source.object)), source.upload,
            in: self.bucket, on: self.loop, deadline: self.drives.stepDeadline)
    }

    private func read(_ sources: [Source]) async -> [Result<(Source, [UInt8]), any Error>] {
        let known: [Result<[UInt8], any Error>?]
        do { known = try await self.permission.read(small: sources.map(\.object)) } catch {
            return sources.map { _ in .failure(error) }
        }
        let others = zip(sources, known).filter { $0.1 == nil }.map { $0.0.object }
        var rest = await others.concurrentResults(limit: Self.maxReaders) {
            (object) async throws -> [UInt8] in
            try await self.permission.open(object).collect(0..<object.head.size)
        }[...]
        return zip(sources, known).map { source, bytes in
            (bytes ?? rest.removeFirst()).map { (source, $0) }
        }
    }

    private func write(
        _ contents: [(Source, [UInt8])]
    ) async throws -> [Result<WrittenFile, any Error>] {
        var files = contents.map { source, bytes -> FileBatch.File in
            let upload = source.upload
            var file = FileBatch.File(bytes, to: upload.path)
            (file.attributes, file.details) = (upload.attributes, upload.details)
            file.declared = upload.declared
            (file.declared.wantsSHA256, file.declared.wantsMD5) = (true, upload.recordsMD5)
            return file
        }
        var deadline = self.drives.stepDeadline
        if let upload = contents.first?.0.upload, upload.imported == nil {
            await UploadIndexing(self.drives, for: upload.subject)?
                .index(&files, in: upload.drive, deadline: &deadline)
        }
        let bodies = try await self.bodies.write(
            all: files.map { (bytes: $0.bytes, declared: $0.declared) },
            for: BodyDestination(key: OpenFileUpload.key, bucket: self.bucket), on: self.loop,
            deadline: deadline)
        return zip(files, bodies).map { file, result in
            result.map { body in
                var new = self.drives.describe(
                    body, attributes: file.attributes, details: file.details)
                new.text = file.text
                return WrittenFile(
                    file: new, content: body.content, bucket: self.bucket,
                    deadline: body.commitDeadline)
            }
        }
    }

    // MARK: The commit

    private func commit(_ files: [Written]) async throws -> [Result<LocatedItem, any Error>] {
        var (files, rows) = (files, [(index: Int, row: BodyRow)]())
        for case (let index, .row(let row)) in files.map(\.file.content).enumerated() {
            rows.append((index, row))
        }
        let (secured, subject): ([BodyRow], Subject)
        do {
            // The first chunks may have been stored minutes ago, and the user may have lost access
            // meanwhile.
            secured = try await self.bodies.secured(rows.map(\.row), in: self.bucket, on: self.loop)
            try await self.permission.validate()
            subject = try await self.user.current(deadline: self.drives.stepDeadline)
        } catch {
            for file in files { self.discard(file.file) }
            throw error
        }
        for index in files.indices { files[index].upload.subject = subject }
        let puts = zip(rows, secured).map { old, row -> ChangeItems.Change in
            files[old.index].file.content = .row(row)
            let (upload, file) = files[old.index]
            return .put(file.put(.object(row.content(in: self.bucket)), as: upload))
        }
        let outcomes = await BatchedChanges(drives: self.drives, deadline: self.drives.stepDeadline)
            .submit(puts)
        let known = Dictionary(uniqueKeysWithValues: zip(rows.map(\.index), outcomes))
        var results: [Result<LocatedItem, any Error>] = []
        for (index, file) in files.enumerated() {
            do {
                results.append(.success(try await self.finish(file, after: known[index])))
            } catch { results.append(.failure(error)) }
        }
        return results
    }

    /// Returns a file's copy. It takes a command of its own if it has several rows, or if one of
    /// its chunks was refused and must be stored again, as after the start of a drain.
    private func finish(
        _ written: Written, after outcome: Result<DriveOutcome, any Error>?
    ) async throws -> LocatedItem {
        var file = written.file
        switch outcome {
        case nil, .success(.chunkMarkedForDeletion)?:
            do { try await self.permission.validate() } catch {
                self.discard(file)
                throw error
            }
            file.deadline = self.drives.stepDeadline
            return try await file.commit(as: written.upload, self.drives.objects, on: self.loop)
        case let outcome?:
            do { return try file.item(in: outcome.get(), self.drives.objects) } catch {
                self.discard(file)
                throw error
            }
        }
    }

    /// Charges the user for chunks that no file has.
    private func discard(_ file: WrittenFile) {
        switch file.content {
        case .row(.inline): break
        case .row(.chunks): self.bodies.discard(file.file.size, sentTo: self.bucket.bucket)
        case .upload(let long): self.bodies.abandon(long, on: self.loop)
        }
    }
}

extension WrittenFile {
    /// Returns the file with its original's checksums of the whole content, one per algorithm.
    /// Otherwise each copy of a copy would have one more CRC-32, until they exceed their limit.
    fileprivate func keepingChecksums(of original: ObjectHead) -> WrittenFile {
        var (copy, algorithms) = (self, Set<ChecksumAlgorithm>())
        copy.file.checksums = (self.file.checksums + original.checksums).filter {
            $0.partCount == 0 && algorithms.insert($0.algorithm).inserted
        }
        return copy
    }
}
