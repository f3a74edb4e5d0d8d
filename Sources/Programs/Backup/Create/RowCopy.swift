import Catalog
import ClusterClient
import OrderedStorage
import Primitives

/// Copies every row of every group into a repository, and notes which chunks it lacks for them.
@Memberwise struct RowCopy {
    @Label("from") private let cluster: ClusterClient
    @Label("to") private let blobs: BlobIndex
    /// The newest backup, unless there is none or it is damaged.
    @Label("after") private let previous: BackupRecord?

    private(set) var groups: [BackupRecord.Group] = []
    /// The size of the chunks to copy, whose rows are in `IndexStore.work`.
    private(set) var missingBytes: UInt64 = 0
    /// The size of the rows and of all their chunks.
    private(set) var sizeBytes: UInt64 = 0
    /// The digest of the current group's rows so far, which its witness must confirm.
    private var digest = RowDigest()

    /// Copies the views and closes them. It discards the results of an earlier attempt.
    mutating func copy(
        _ views: [GroupView], into packs: inout PackWriter, _ progress: inout ProgressReporter
    ) async throws {
        (self.groups, self.missingBytes, self.sizeBytes) = ([], 0, 0)
        try await self.blobs.store.clearWork()
        for view in views {
            var lists: [BlobID] = []
            self.digest = RowDigest()
            for family in CatalogFamilies.all {
                lists.append(try await self.copy(family, of: view, into: &packs, &progress))
            }
            do {
                try await view.confirm(self.digest, self.cluster) {
                    progress.report("checking the rows of group \(view.group)")
                }
            } catch { throw BackupError.cluster(error) }
            await view.close(self.cluster)
            self.groups.append(
                BackupRecord.Group(
                    id: view.group, applied: view.applied, slots: view.slots, pageLists: lists))
        }
    }

    private mutating func copy(
        _ family: Family, of view: GroupView, into packs: inout PackWriter,
        _ progress: inout ProgressReporter
    ) async throws -> BlobID {
        var writer = PageWriter(
            previous: try await self.previousPages(of: view.group, in: family), in: self.blobs)
        var (start, count): ([UInt8], Int) = ([], 0)
        while true {
            let rows = try await BackupError.mapping {
                try await view.rows(in: family, from: start, self.cluster)
            }
            guard let last = rows.last else { return try await writer.finish(&packs) }
            // The smallest key after `last.key`.
            start = last.key + [0]
            count += rows.count
            for row in rows { self.digest.add(row, in: family) }
            self.sizeBytes += UInt64(rows.reduce(0) { $0 + $1.sizeBytes })
            if family == CatalogFamilies.rows { try await self.noteChunks(in: rows, of: view) }
            try await writer.add(rows, to: &packs)
            progress.report("read \(count) \(family) of group \(view.group)")
        }
    }

    private func previousPages(of id: GroupID, in family: Family) async throws -> [BackupPage] {
        guard let group = self.previous?.groups.first(where: { $0.id == id }) else { return [] }
        do {
            return try await self.blobs.pages(of: group, in: family)
        } catch let error as BackupError where error.isDamage { return [] }
    }

    private mutating func noteChunks(in rows: [KeyValue], of view: GroupView) async throws {
        var chunks: [(id: BlobID, sizeBytes: UInt64, row: KeyValue)] = []
        for row in rows where BackupRows.chunks.contains(row.key) {
            // During a slot move, a group also has rows of slots that it doesn't own. A restore
            // ignores those, so their chunks count only in the owner's view.
            guard let chunk = try [row].referencedChunks().first,
                view.slots.contains(where: { $0.contains(chunk.key.slot) })
            else { continue }
            self.sizeBytes += UInt64(chunk.sealedBytes)
            let id = BlobID(chunk.key.name, checksum: chunk.checksum)
            chunks.append((id, UInt64(chunk.sealedBytes), row))
        }
        let missing = try await self.blobs.missing(among: chunks.map(\.id))
        chunks.removeAll { !missing.contains($0.id) }
        self.missingBytes += chunks.reduce(0) { $0 + $1.sizeBytes }
        try await self.blobs.store.write {
            for chunk in chunks { $0.put(IndexStore.work, chunk.row.key, chunk.row.value) }
        }
    }
}

extension [KeyValue] {
    /// Returns the referenced chunks among rows of the `rows` family.
    func referencedChunks() throws -> [ChunkCopy.Wanted] {
        var chunks: [ChunkCopy.Wanted] = []
        for row in self {
            do {
                if let chunk = try BackupRows.referencedChunk(row) { chunks.append(chunk) }
            } catch { throw BackupError.damaged("row \(Hex.encode(row.key)): \(error)") }
        }
        return chunks
    }
}
