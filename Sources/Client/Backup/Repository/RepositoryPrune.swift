import Catalog
import OrderedStorage
import Primitives

/// Deletes old backups, and the blobs that no remaining backup needs.
///
/// It may stop at any point. Backups are deleted before their packs, and a pack only after its
/// needed blobs are durable in another. The hold keeps new backups out.
package struct RepositoryPrune {
    package struct Summary: Equatable, Sendable {
        package var deletedBackups: [String] = []
        package var freedBytes: UInt64 = 0
    }

    /// A pack is rewritten once a quarter of it is garbage.
    private static let garbageDivisor = 4

    private let repository: Repository
    private let hold: ActiveHold
    private var progress: ProgressReporter
    private var summary = Summary()

    init(_ repository: Repository, under hold: ActiveHold, _ progress: ProgressReporter) {
        (self.repository, self.hold, self.progress) = (repository, hold, progress)
    }

    mutating func run(keeping count: Int) async throws(BackupError) -> Summary {
        invariant(count > 0, "a prune keeps the newest backup")
        let names = try await self.repository.backupNames()
        let blobs = try await BlobIndex(of: self.repository)
        // This is first, so that old backups aren't deleted in favour of unreadable ones.
        var needed = try await self.neededBlobs(of: names.suffix(1), in: blobs)
        guard needed.allSatisfy(blobs.contains) else {
            throw .damaged("the newest backup lacks some of its data; create another one first")
        }
        needed.formUnion(try await self.neededBlobs(of: names.suffix(count).dropLast(), in: blobs))
        for name in names.dropLast(count) {
            try await self.remove("\(RepositoryFormat.backups)/\(name)")
            self.summary.deletedBackups.append(name)
        }
        for name in try await self.repository.list(RepositoryFormat.packs)
        where name.hasByteSuffix(".new") {
            try await self.remove("\(RepositoryFormat.packs)/\(name)")
        }
        var neededBytes = [Int](repeating: 0, count: blobs.packs.count)
        for id in needed {
            guard let location = blobs.locations[id] else { continue }
            neededBytes[Int(location.pack)] += Int(location.sealedBytes)
        }
        // Unused packs are first, which makes space for rewriting the others.
        for pack in blobs.packs.indices where neededBytes[pack] == 0 {
            try await self.remove(blobs.packs[pack])
            self.summary.freedBytes += UInt64(blobs.packBytes[pack])
        }
        var (batch, batchBytes): ([Int], Int) = ([], 0)
        for pack in blobs.packs.indices where neededBytes[pack] > 0 {
            let garbageBytes = blobs.packBytes[pack] - neededBytes[pack]
            guard garbageBytes * Self.garbageDivisor >= blobs.packBytes[pack] else { continue }
            if batchBytes + neededBytes[pack] > PackWriter.packBytes {
                try await self.rewrite(batch, keeping: needed, in: blobs)
                (batch, batchBytes) = ([], 0)
            }
            batch.append(pack)
            batchBytes += neededBytes[pack]
            self.summary.freedBytes += UInt64(garbageBytes)
        }
        try await self.rewrite(batch, keeping: needed, in: blobs)
        return self.summary
    }

    private mutating func neededBlobs(
        of names: ArraySlice<String>, in blobs: BlobIndex
    ) async throws(BackupError) -> Set<BlobID> {
        var needed: Set<BlobID> = []
        var pagesRead: Set<BlobID> = []
        for name in names {
            self.progress.report("reading backup \(name)")
            for group in try await self.repository.backup(named: name).groups {
                needed.formUnion(group.pageLists)
                for family in CatalogFamilies.all {
                    let pages = try await blobs.pages(of: group, in: family)
                    needed.formUnion(pages.flatMap(\.layers))
                    guard family == CatalogFamilies.rows else { continue }
                    for page in pages.covering(BackupRows.chunks)
                    where pagesRead.insert(page.digest).inserted {
                        let chunks = try await blobs.rows(of: page).referencedChunks()
                        needed.formUnion(chunks.map { BlobID($0.key.name, checksum: $0.checksum) })
                    }
                }
            }
        }
        return needed
    }

    /// Moves the needed blobs of some packs into a new one.
    private mutating func rewrite(
        _ packs: [Int], keeping needed: Set<BlobID>, in blobs: BlobIndex
    ) async throws(BackupError) {
        var writer = PackWriter(self.repository)
        for pack in packs {
            let path = blobs.packs[pack]
            self.progress.report("rewriting \(path)")
            let entries = try await BlobIndex.header(of: path, in: self.repository)
            let start = BlobIndex.headerBytes(of: path) ?? 0
            var rest = try await self.repository.read(path, start..<start + blobs.packBytes[pack])[
                ...]
            for entry in entries {
                let sealed = rest.prefix(Int(entry.sealedBytes))
                rest.removeFirst(sealed.count)
                guard needed.contains(entry.id), blobs.locations[entry.id]?.pack == UInt32(pack)
                else { continue }
                guard sealed.count == entry.sealedBytes else {
                    throw .damaged("\(path) is truncated")
                }
                try await writer.add(PackWriter.Blob(id: entry.id, sealed: Array(sealed)))
            }
        }
        try await writer.flush()
        for pack in packs { try await self.remove(blobs.packs[pack]) }
    }

    private func remove(_ path: String) async throws(BackupError) {
        // A backup by another holder may rely on the file.
        try await self.hold.confirm()
        try await self.repository.remove(path)
    }
}
