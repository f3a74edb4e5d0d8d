import OrderedStorage
import Primitives
import Wire

extension AnnouncedParts {
    func add(_ part: ManifestPart, of upload: FileUpload) throws(StoreError) {
        guard upload.plan.namesParts, upload.plan.details.hashState == .sound, part.size > 0,
            let hash = part.sha256
        else { return }
        let key = Tables.announcedParts[self.drive, hash, upload.id]
        guard try self.entry.view.get(key) == nil else { return }
        self.entry.put(key, Entry(item: upload.item, part: part.number, sender: upload.user))
    }
}

/// Looks up parts in a drive's `AnnouncedParts`, and returns those that the subject may read. A
/// link finds nothing.
@Wire public struct AnnouncedPartsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 249, mayAnswerFromMemory: false)
    public static let maxHashes = 256
    /// The maximum number of a file's old versions that are searched for an upload's content.
    private static let maxVersions = 16

    @Label("_") @Limit(Self.maxHashes, 32...32) public let hashes: [[UInt8]]
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> ReusableParts {
        guard self.subject.link == nil else {
            return ReusableParts(examinedCount: self.hashes.count)
        }
        var found = ReusableParts(examinedCount: 0)
        var budget = PageBudget(Self.maxHashes, in: view)
        var sources: [UploadID: Source] = [:]
        for hash in self.hashes where !budget.isSpent {
            budget.step(adding: try self.find(hash, in: drive, &sources), to: &found.matches)
            found.examinedCount += 1
        }
        return found
    }

    /// What has become of an upload, as far as the subject can tell.
    private enum Source {
        case readable(FileUpload.Base)
        /// Its file is hidden, is deleted, or no longer has the content.
        case unusable(Candidates.Kind)
    }

    private func find(
        _ hash: [UInt8], in drive: DriveView, _ sources: inout [UploadID: Source]
    ) throws -> ReusableParts.Match? {
        let cursor = drive.view.scan(Tables.announcedParts.prefix(self.drive, hash))
        var candidates = Candidates()
        while !candidates.isSpent, let row = try cursor.next() {
            let (id, entry) = (try row.fields().2, try row.value())
            let source = try sources[id] ?? self.source(id, of: entry, in: drive)
            sources[id] = source
            switch source {
            case .unusable(let kind): candidates.count(kind)
            case .readable(let base):
                candidates.count(.visible)
                let key = Tables.parts[self.drive, id.manifest, entry.part.rawValue]
                guard let part = try drive.view.get(key), part.sha256 == hash else { continue }
                return ReusableParts.Match(part: part, base: base)
            }
        }
        return nil
    }

    private func source(_ id: UploadID, of entry: AnnouncedParts.Entry, in drive: DriveView) throws
        -> Source
    {
        func unusable(_ found: FoundPath) throws -> Source {
            .unusable(try drive.kind(of: found, by: entry.sender, for: self.subject))
        }
        let upload = try drive.view.fileUpload(UploadName(bucket: self.drive, id: id))
        if let upload, upload.finished == nil {
            if try drive.mayReuseParts(of: upload, as: self.subject) {
                return .readable(FileUpload.Base(entry.item, version: id.version))
            }
            // Another user's unfinished upload is private, even in a shared folder.
            guard upload.user == self.subject.user else { return .unusable(.foreign) }
            return try unusable(drive.find(ItemPath(from: upload.folder)))
        }
        let found = try drive.find(ItemPath(from: upload?.finished?.item ?? entry.item))
        guard let item = found.item, let current = item.file, found.isPresent,
            let access = try drive.access(of: self.subject, to: found.items)
        else { return try unusable(found) }
        var file: StoredFile? = current
        if current.head.manifest != id.manifest {
            let rows = Tables.fileVersions.prefix(self.drive, item.number)
            file = try drive.view.values(rows, limit: Self.maxVersions).first {
                $0.file.head.manifest == id.manifest
                    && $0.isReadable(by: self.subject, with: access)
            }?.file
        }
        return file.map { .readable(FileUpload.Base(item.number, version: $0.head.version)) }
            ?? .unusable(.visible)
    }
}

/// The result of an `AnnouncedPartsQuery`.
@Wire public struct ReusableParts: WireMessage, Equatable {
    /// A part with one of the hashes, and its source for `KeepParts`.
    @Wire public struct Match: WireMessage, Equatable {
        public let part: ManifestPart
        public let base: FileUpload.Base
    }

    /// How many of the hashes were looked up, which is at least one. Ask again for the others.
    @Limit(AnnouncedPartsQuery.maxHashes) public var examinedCount: Int
    @Limit(AnnouncedPartsQuery.maxHashes) public var matches: [Match] = []
}
