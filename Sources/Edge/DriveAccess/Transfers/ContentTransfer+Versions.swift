import Catalog
import ObjectAccess
import Primitives

extension ContentTransfer {
    /// A file that is being moved, and its copy in the target.
    typealias Pair = (original: ItemNumber, copy: ItemNumber)

    /// How far the versions of a pair have been listed.
    private struct Cursor {
        let index: Int
        var rank = 0
        var after: KeySuffix?
    }

    /// The number of a file's newest versions that move with it.
    private static let maxVersions = CatalogLimits.listPage
    /// The number of versions, of all files together, that are listed at once.
    private static let maxListed = 512

    /// Copies the old versions that the user may read, newest first, as far as they fit into the
    /// target's allowance. The originals keep all of them, and are alone in keeping those that
    /// virus scanning withholds.
    ///
    /// - Parameter pairs: At most `CatalogLimits.filesPerCommand`.
    /// - Returns: For each pair, its copy if that now has the versions, or else the error.
    /// - Throws: An error that `CopyJob.isFatal`.
    func copyVersions(of pairs: [Pair]) async throws -> [Result<ItemNumber, any Error>] {
        var results = pairs.map { Result<ItemNumber, any Error>.success($0.copy) }
        var cursors = pairs.indices.map { Cursor(index: $0) }
        while !cursors.isEmpty {
            let pages = try await self.pages(at: cursors, of: pairs)
            var versions: [(index: Int, file: File)] = []
            for (cursor, page) in zip(exchange(&cursors, with: []), pages) {
                guard case .success(let page) = page else {
                    results[cursor.index] = page.flatMap { _ in results[cursor.index] }
                    continue
                }
                let pair = pairs[cursor.index]
                for (rank, version) in zip(cursor.rank..., page.items) {
                    // Its ID in the target follows from these, so a resumed move adds no duplicate.
                    let file = File(
                        number: pair.original, sizeBytes: version.file.head.size,
                        place: ItemPath(from: pair.copy),
                        imported: ImportedVersion(version, rank: UInt16(rank)))
                    versions.append((cursor.index, file))
                }
                let next = Cursor(
                    index: cursor.index, rank: cursor.rank + page.items.count, after: page.next)
                if next.after != nil, next.rank < Self.maxVersions { cursors.append(next) }
            }
            for batch in Self.batches(of: versions, sizeBytes: \.file.sizeBytes) {
                let ends = await self.run(batch.map(\.file))
                for case (let version, .failure(let error)) in zip(batch, ends)
                where !Self.isHarmless(error) {
                    if CopyJob.isFatal(error) { throw error }
                    results[version.index] = .failure(error)
                }
            }
            cursors.removeAll { results[$0.index].failure != nil }
        }
        return results
    }

    private func pages(
        at cursors: [Cursor], of pairs: [Pair]
    ) async throws -> [Result<Page<FileVersion, KeySuffix>, any Error>] {
        // A long history takes time. A mover who is disabled or leaves a team meanwhile must not go
        // on reading with the old memberships.
        let subject = try await self.user.current(deadline: self.drives.stepDeadline)
        let queries = cursors.map { cursor -> FileVersionsQuery in
            // Each version comes with the users and teams that may read it, and the import records
            // them.
            var query = FileVersionsQuery(
                of: ItemPath(from: pairs[cursor.index].original), in: self.source, for: subject,
                limit: min(Self.maxListed / cursors.count, Self.maxVersions - cursor.rank),
                includesReaders: true)
            query.after = cursor.after
            return query
        }
        return await self.drives.query(all: queries, deadline: self.drives.stepDeadline)
    }

    /// Returns whether a move goes on although a version has failed with this error.
    private static func isHarmless(_ error: any Error) -> Bool {
        switch error {
        case is ExpiredVersionError, Denial.quarantined: true
        // An import evicts nothing from the target.
        case DriveRefusal.trashFull: true
        // An edge that failed during this move has already copied it.
        case DriveRefusal.nameTaken: true
        case _: false
        }
    }
}
