import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Copies files, or their old versions, to another drive, and re-encrypts them with its key.
///
/// Every such copy goes this way, and a single file is a batch of one. The files of a batch share
/// their queries, the check of their readers, and the commit. Each is stored by an ordinary
/// `PutFile`, which `BatchedChanges` sends with the others if the cluster's version allows it.
///
/// Invariants of a file that succeeds, which let a move delete the original:
///
/// - This transfer's command has stored it. A file that was there already fails its precondition,
///   even if it is equal, since it may be somebody else's to delete.
/// - The user could read it, and virus scanning didn't withhold it, at most a second before that.
///
/// A batch goes in one *round*, unless the target lacks the space for all of it. Bytes that are
/// written and then refused count against the user's uploads, so a round takes only what fits. For
/// example, ada moves six videos of 10 MB to a drive that has 35 MB left. The first round stores
/// three. The second has only the fourth, which is refused before it is read, and ends the batch.
struct ContentTransfer: Sendable {
    struct File: Sendable {
        let number: ItemNumber
        /// The size when it was listed. The content is looked up again.
        let sizeBytes: UInt64
        let place: ItemPath
        var precondition = ItemPrecondition.none
        /// The old version to add to the file at `place`, or `nil` to copy the current content.
        var imported: ImportedVersion?
    }

    /// An old version is gone since it was listed. `DriveRefusal.noSuchItem` could also mean that
    /// the copy is gone, and then the original must stay.
    struct ExpiredVersionError: Error {}

    /// A file that was looked up, and what it is to be stored as.
    struct Source: Sendable {
        let number: ItemNumber
        let object: FoundObject
        var upload: DriveAccess.Upload

        var sizeBytes: UInt64 { self.object.head.size }
    }

    /// The content of a batch, which stays uncommitted until its end. A larger file needs several
    /// rows of chunks, and so commands of its own.
    private static let maxBatchBytes = UInt64(CatalogLimits.chunksPerRow) * CatalogLimits.blockBytes

    let source: BucketName
    let target: BucketName
    /// Whether the files keep their authors.
    let isMove: Bool
    let createsParents: Bool
    let drives: DriveAccess
    let user: LiveSubject
    let loop: any EventLoop

    /// Divides files into batches for `run`. Those that would fill a batch alone come last.
    static func batches<Element>(
        of files: [Element], sizeBytes: (Element) -> UInt64
    ) -> [[Element]] {
        var (batches, large, totalBytes) = ([[Element]](), [Element](), UInt64(0))
        for file in files {
            let size = sizeBytes(file)
            guard size <= Self.maxBatchBytes else {
                large.append(file)
                continue
            }
            if batches.last?.count ?? .max >= CatalogLimits.filesPerCommand
                || totalBytes + size > Self.maxBatchBytes
            {
                batches.append([])
                totalBytes = 0
            }
            batches[batches.count - 1].append(file)
            totalBytes += size
        }
        return batches + large.batches(of: ContentWriter.maxReaders)
    }

    /// Copies a batch, either of current files or of old versions.
    ///
    /// - Returns: Each file's copy or error. After one that `CopyJob.isFatal`, the files that
    ///   weren't tried have the same.
    func run(_ files: [File]) async -> [Result<LocatedItem, any Error>] {
        // Such a file must not wait hours for a larger one, while its upload expires.
        if files.count > 1, files.allSatisfy({ $0.sizeBytes > Self.maxBatchBytes }) {
            return await files.concurrentMap { await self.run([$0])[0] }
        }
        var results = [Result<LocatedItem, any Error>?](repeating: nil, count: files.count)
        var repeatsLeft = files.count
        do {
            while results.contains(where: { $0 == nil }) {
                let round = try await self.nextRound(of: files, &results)
                let ends = try await self.copy(round.map { files[$0] })
                // The next lookup shows which file it was, and fails only that.
                let isRepeated = repeatsLeft > 0 && ends.contains(where: self.wasStoppedByOneFile)
                if isRepeated { repeatsLeft -= 1 }
                for (index, end) in zip(round, ends)
                where !isRepeated || !self.wasStoppedByOneFile(end) { results[index] = end }
                for case .failure(let error)? in round.map({ results[$0] })
                where !(error is ExpiredVersionError) && CopyJob.isFatal(error) { throw error }
            }
            return results.compactMap { $0 }
        } catch { return results.map { $0 ?? .failure(error) } }
    }

    /// Returns whether the readers' common check has failed for a reason that may concern only one
    /// file of the round: a virus was found in it, or it was purged or can no longer be seen.
    private func wasStoppedByOneFile(_ end: Result<LocatedItem, any Error>) -> Bool {
        // A denial of the whole job or request is final.
        if case .request(let authorization) = self.drives.authority, authorization.denial != nil {
            return false
        }
        return switch end.failure as? Denial {
        case .revoked(.quarantined)?, .revoked(.invisibleItem)?: true
        case _: false
        }
    }

    /// Returns the first files without a result that fit into the target together. An old version
    /// that doesn't even fit alone gets its refusal here, since imports have no preflight.
    private func nextRound(
        of files: [File], _ results: inout [Result<LocatedItem, any Error>?]
    ) async throws -> [Int] {
        let open = files.indices.filter { results[$0] == nil }
        let isImport = files.contains { $0.imported != nil }
        guard open.count > 1 || isImport,
            let usage = try await self.drives.usage(
                of: self.target, deadline: self.drives.stepDeadline)
        else { return open }
        var (round, totalBytes) = ([Int](), UInt64(0))
        for index in open {
            let size = files[index].sizeBytes
            if isImport, !usage.row.admitsImports(count: 1, sizeBytes: size) {
                results[index] = .failure(DriveRefusal.trashFull)
                continue
            }
            totalBytes += size
            let fits =
                isImport
                ? usage.row.admitsImports(count: round.count + 1, sizeBytes: totalBytes)
                : totalBytes <= usage.freeBytes ?? .max
            guard fits || round.isEmpty else { break }
            round.append(index)
        }
        return round
    }

    // MARK: A round

    private func copy(_ files: [File]) async throws -> [Result<LocatedItem, any Error>] {
        guard !files.isEmpty else { return [] }
        let subject = try await self.user.current(deadline: self.drives.stepDeadline)
        return try await self.lookUp(files, for: subject).continuing { sources in
            let versions = sources.map {
                ContentsQuery.File($0.number, version: $0.object.head.version)
            }
            let permission = ReadPermission(
                in: self.source, for: subject, self.drives, ending: .readers, on: self.loop,
                check: ReadPermission.check(ofReading: versions, in: self.source))
            return await self.preflight(sources).continuing {
                try await self.store($0, under: permission, by: subject)
            }
        }
    }

    private func lookUp(
        _ files: [File], for subject: Subject
    ) async throws -> [Result<Source, any Error>] {
        let versions = files.map {
            ContentsQuery.File($0.number, version: $0.imported?.original.file.head.version)
        }
        let answers = try await self.drives.drive(self.source, for: subject).verdicts
            .find(all: versions)
        return zip(files, answers).map { file, answer in
            if file.imported != nil, answer.failure as? DriveRefusal == .noSuchItem {
                return .failure(ExpiredVersionError())
            }
            return Result { try self.source(of: file, answer.get(), for: subject) }
        }
    }

    private func source(of file: File, _ found: FoundItem, for subject: Subject) throws -> Source {
        try found.scan?.requireReadable()
        guard let object = found.object,
            let stored = file.imported?.original.file ?? found.item.file
        else { throw DriveRefusal.noSuchItem }
        var upload = DriveAccess.Upload(to: file.place, in: self.target, by: subject)
        (upload.attributes, upload.details) = (object.head.attributes, stored.details)
        if !self.isMove { upload.details.author = nil }
        (upload.precondition, upload.imported) = (file.precondition, file.imported)
        upload.createsParents = self.createsParents
        // With a declared size, a body that ends early fails instead of becoming a shorter file.
        upload.declared.sizeBytes = object.head.size
        upload.recordsMD5 = !object.head.etag.isFromSHA256
        try self.drives.objects.bodies.checkSize(upload.declared)
        return Source(number: file.number, object: object, upload: upload)
    }

    private func hasChunks(_ source: Source) -> Bool {
        source.sizeBytes > self.drives.objects.bodies.inlineBytes
    }

    /// Fails the files whose chunks would be written in vain. The commit checks all of them again.
    private func preflight(_ sources: [Source]) async -> [Result<Source, any Error>] {
        // An old version doesn't count against the quota for files.
        let asked = sources.indices.filter {
            self.hasChunks(sources[$0]) && sources[$0].upload.imported == nil
        }
        let answers = await self.drives.query(
            all: asked.map { self.drives.preflightQuery(sources[$0].upload) },
            deadline: self.drives.stepDeadline)
        var results = sources.map { Result<Source, any Error>.success($0) }
        for (index, answer) in zip(asked, answers) {
            do { if let refusal = try answer.get().refusal { throw refusal } } catch {
                results[index] = .failure(error)
            }
        }
        return results
    }

    private func store(
        _ sources: [Source], under permission: ReadPermission, by subject: Subject
    ) async throws -> [Result<LocatedItem, any Error>] {
        let bucket = try await self.drives.open(self.target, deadline: self.drives.stepDeadline)
        // This only ends a long transfer early. All files go below one folder, so any can stand
        // for the others.
        let guarded = sources.first(where: self.hasChunks)
        let requirement = guarded.flatMap { source -> Authorization.Requirement? in
            guard bucket.bucket.owner != subject.user.owner else { return nil }
            return self.drives.requireWritePermission(
                at: source.upload.path, in: self.target, for: subject)
        }
        defer { self.drives.authority.release(requirement) }
        let writer = ContentWriter(
            bucket: bucket, permission: permission, drives: self.drives, user: self.user,
            loop: self.loop)
        return await writer.store(sources)
    }
}
