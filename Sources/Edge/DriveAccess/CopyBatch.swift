import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Copies many of a job's items with one command, and with no query for each.
///
/// It takes only the plain cases, and reports no errors. An item for which it returns no copy is
/// left to `CopyJob`, which copies it alone, and so has the only rules for taken names, old
/// versions, virus scans and failures. That second attempt is safe even if the batch's command was
/// applied and only its response was lost: the job then meets its own copy, as a resumed one does.
///
/// Invariants of a file for which it returns a copy, which let a move delete the original:
///
/// - This batch's command has created the copy. A file that was there already doesn't count, even
///   if it is equal, since it is somebody else's to delete.
/// - For a move, the copy has the content of the given `Item.change`, and the original had no old
///   version that the user can read.
///
/// For example, ada moves a.txt, b.txt, c.txt and video.mp4 to a team. b.txt has an old version,
/// and the team has a c.txt. The batch reads a.txt and c.txt, and returns a copy for a.txt only.
struct CopyBatch: Sendable {
    /// An item, and the path of its copy.
    typealias Entry = (item: Item, place: ItemPath)

    /// The size up to which a file for another drive is read into memory.
    private static let maxFileBytes: UInt64 = 64 << 10
    /// The content that is in memory at once.
    private static let maxBytes: UInt64 = 1 << 20
    /// The number of files that are read at once, of those that need a reader of their own.
    private static let maxReaders = 8

    let job: DriveJob
    /// Bound to the job's credential.
    let drives: DriveAccess
    let user: LiveSubject
    let loop: any EventLoop

    private var sharesChunks: Bool {
        self.job.source.drive == self.job.target.drive && !self.job.isMove
    }

    /// Returns whether an item may be copied in a batch. A folder is created without its contents.
    func takes(_ item: Item) -> Bool {
        if item.isFolder { return !item.isOwnerOnly && item.properties.isEmpty }
        return self.sharesChunks || item.bytes <= Self.maxFileBytes
    }

    /// Copies either folders or files, which must have different paths.
    ///
    /// - Parameter entries: At most `CatalogLimits.filesPerCommand`.
    /// - Returns: Each item's copy, or `nil` if it must be copied alone.
    func copy(_ entries: [Entry]) async -> [ItemNumber?] {
        var copies = [ItemNumber?](repeating: nil, count: entries.count)
        var rest = entries.indices.filter { self.takes(entries[$0].item) }[...]
        guard rest.count > 1 else { return copies }
        let needsContent = !self.sharesChunks && !rest.contains { entries[$0].item.isFolder }
        while !rest.isEmpty {
            var sizeBytes: UInt64 = 0
            let indices = rest.prefix { index in
                if needsContent { sizeBytes += entries[index].item.bytes }
                return sizeBytes <= Self.maxBytes
            }
            rest = rest.dropFirst(indices.count)
            let round = indices.map { entries[$0] }
            let created: [ItemNumber?]
            do {
                created = try await needsContent ? self.transfer(round) : self.create(round)
            } catch { break }
            for (index, copy) in zip(indices, created) { copies[index] = copy }
            // The drive may be full, or the job ended. Copying one file alone finds that out.
            if created.allSatisfy({ $0 == nil }) { break }
        }
        return copies
    }

    /// Creates folders, or copies that share their originals' chunks.
    private func create(_ entries: [Entry]) async throws -> [ItemNumber?] {
        let subject = try await self.user.current(deadline: self.drives.stepDeadline)
        let drive = self.job.target.drive
        let changes = entries.map { item, place -> ChangeItems.Change in
            if item.isFolder {
                return .createFolder(
                    CreateFolder(place, in: drive, by: subject, createsParents: true))
            }
            invariant(self.sharesChunks, "an item's number means nothing in another drive")
            return .copy(
                CopyFile(
                    ItemPath(from: item.number), to: place, in: drive, by: subject,
                    missingFolders: .created, precondition: .absent))
        }
        return await self.drives.change(all: changes, deadline: self.drives.stepDeadline).map {
            if case .success(let copy) = $0 { copy.item.number } else { nil }
        }
    }

    /// Reads small files, and stores them in the other drive as a batch of uploads is stored.
    private func transfer(_ entries: [Entry]) async throws -> [ItemNumber?] {
        var subject = try await self.user.current(deadline: self.drives.stepDeadline)
        let sources = await self.sources(among: entries.map(\.item), for: subject)
        let permission = ReadPermission(
            toRead: sources.map { ContentsQuery.File($0.item.number, reading: $0.object) },
            in: self.job.source.drive, for: subject, self.drives, ending: .readers, on: self.loop)
        let contents = try await self.read(sources.map(\.object), under: permission)
        var (indices, files) = ([Int](), [FileBatch.File]())
        for case (let source, .success(let bytes)) in zip(sources, contents) {
            let head = source.object.head
            guard let details = source.item.file?.details, bytes.count == head.size else {
                continue
            }
            var file = FileBatch.File(bytes, to: entries[source.index].place)
            (file.attributes, file.details, file.precondition) = (head.attributes, details, .absent)
            if !self.job.isMove { file.details.author = nil }
            (file.declared.wantsSHA256, file.declared.wantsMD5) = (true, !head.etag.isFromSHA256)
            indices.append(source.index)
            files.append(file)
        }
        // Slow disks may have taken long, and the user may have lost access meanwhile.
        try await permission.validate()
        subject = try await self.user.current(deadline: self.drives.stepDeadline)
        let outcomes = await self.drives.store(
            files, in: self.job.target.drive, by: subject, on: self.loop,
            deadline: self.drives.stepDeadline)
        var copies = [ItemNumber?](repeating: nil, count: entries.count)
        for case (let index, .success(.stored(let stored, _))) in zip(indices, outcomes) {
            copies[index] = stored.number
        }
        return copies
    }

    private typealias Source = (index: Int, item: Item, object: FoundObject)

    /// Looks up the content of the files that are unchanged, can be read at once, and have no old
    /// versions to move. They were listed earlier, perhaps hours ago.
    private func sources(among files: [Item], for subject: Subject) async -> [Source] {
        let (drive, deadline) = (self.job.source.drive, self.drives.stepDeadline)
        let lookups = files.map {
            ItemQuery(ItemPath(from: $0.number), in: drive, for: subject, withManifest: true)
        }
        let answers = await self.drives.query(all: lookups, deadline: deadline)
        let verdicts = VerdictWait(in: drive, for: subject, self.drives, by: deadline)
        var sources: [Source] = []
        for case (let index, .success(let found)) in answers.enumerated() {
            guard let object = found.object, found.located.isPresent,
                found.item.change == files[index].change, verdicts.allowsReading(found)
            else { continue }
            sources.append((index, found.item, object))
        }
        guard self.job.isMove else { return sources }
        // A version that is added later is a change, which keeps the original in place.
        let queries = sources.map {
            FileVersionsQuery(of: ItemPath(from: $0.item.number), in: drive, for: subject, limit: 1)
        }
        let pages = await self.drives.query(all: queries, deadline: deadline)
        return zip(sources, pages).compactMap { source, page in
            guard case .success(let page) = page else { return nil }
            return page.items.isEmpty && page.next == nil ? source : nil
        }
    }

    private func read(
        _ objects: [FoundObject], under permission: ReadPermission
    ) async throws -> [Result<[UInt8], any Error>] {
        let known = try await permission.read(small: objects)
        let others: [FoundObject] = zip(objects, known).filter { $0.1 == nil }.map { $0.0 }
        var rest = await others.concurrentResults(limit: Self.maxReaders) {
            (object) async throws -> [UInt8] in
            try await permission.open(object).collect(0..<object.head.size)
        }[...]
        return known.map { $0 ?? rest.removeFirst() }
    }
}
