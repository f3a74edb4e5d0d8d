import Catalog
import ClusterClient
import OrderedStorage
import Primitives

/// Copies every row of every group into a repository, and notes which chunks it lacks for them.
struct RowCopy {
    private let cluster: ClusterClient
    private var blobs: BlobIndex
    /// The newest backup, unless there is none or it is damaged.
    private(set) var previous: BackupRecord?

    private(set) var groups: [BackupRecord.Group] = []
    private(set) var missingChunks: [ChunkCopy.Wanted] = []
    /// The size of the rows and of all their chunks.
    private(set) var sizeBytes: UInt64 = 0

    init(from cluster: ClusterClient, to repository: Repository) async throws(BackupError) {
        self.cluster = cluster
        self.blobs = try await BlobIndex(of: repository)
        try await self.blobs.dropTruncatedBlobs()
        do throws(BackupError) { self.previous = try await repository.backup() } catch {
            guard error.isDamage || error == .noBackup(name: nil) else { throw error }
        }
    }

    /// Copies the views and closes them. It discards the results of an earlier attempt.
    mutating func copy(
        _ views: [GroupView], into packs: inout PackWriter, _ progress: inout ProgressReporter
    ) async throws(BackupError) {
        (self.groups, self.missingChunks, self.sizeBytes) = ([], [], 0)
        for view in views {
            var lists: [BlobID] = []
            for family in CatalogFamilies.all {
                lists.append(try await self.copy(family, of: view, into: &packs, &progress))
            }
            await view.close(self.cluster)
            self.groups.append(
                BackupRecord.Group(
                    id: view.group, applied: view.applied, slots: view.slots, pageLists: lists))
        }
        // Pages become garbage sooner than chunks, so they get packs of their own.
        try await packs.flush()
    }

    private mutating func copy(
        _ family: Family, of view: GroupView, into packs: inout PackWriter,
        _ progress: inout ProgressReporter
    ) async throws(BackupError) -> BlobID {
        var writer = PageWriter(
            previous: try await self.previousPages(of: view.group, in: family), in: self.blobs)
        var (start, count): ([UInt8], Int) = ([], 0)
        while true {
            let rows = try await BackupError.mapping { () async throws(ClusterError) in
                try await view.rows(in: family, from: start, self.cluster)
            }
            guard let last = rows.last else { return try await writer.finish(&packs) }
            start = last.key + [0]
            count += rows.count
            self.sizeBytes += UInt64(rows.reduce(0) { $0 + $1.sizeBytes })
            if family == CatalogFamilies.rows { try self.noteChunks(in: rows, of: view) }
            try await writer.add(rows, to: &packs)
            progress.report("read \(count) \(family) of group \(view.group)")
        }
    }

    private func previousPages(
        of id: GroupID, in family: Family
    ) async throws(BackupError) -> [BackupPage] {
        guard let group = self.previous?.groups.first(where: { $0.id == id }) else { return [] }
        do throws(BackupError) { return try await self.blobs.pages(of: group, in: family) } catch {
            guard error.isDamage else { throw error }
            return []
        }
    }

    private mutating func noteChunks(in rows: [KeyValue], of view: GroupView) throws(BackupError) {
        for chunk in try rows.referencedChunks()
        where view.slots.contains(where: { $0.contains(chunk.key.slot) }) {
            self.sizeBytes += UInt64(chunk.sealedBytes)
            if !self.blobs.contains(BlobID(chunk.key.name, checksum: chunk.checksum)) {
                self.missingChunks.append(chunk)
            }
        }
    }
}

extension [KeyValue] {
    /// Returns the referenced chunks among rows of the `rows` family.
    func referencedChunks() throws(BackupError) -> [ChunkCopy.Wanted] {
        var chunks: [ChunkCopy.Wanted] = []
        for row in self {
            do throws(FormatError) {
                if let chunk = try BackupRows.referencedChunk(row) { chunks.append(chunk) }
            } catch { throw .damaged("row \(Hex.encode(row.key)): \(error)") }
        }
        return chunks
    }
}
