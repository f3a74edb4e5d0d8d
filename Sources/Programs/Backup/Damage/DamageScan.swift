import Catalog
import Primitives

/// What is left of a chunk, from best to worst.
package enum DamageVerdict: Comparable, Sendable {
    case readable
    /// The stores have it intact, in records that its row doesn't list. Repair will use them.
    case recovering
    /// A store or disk that may have it can't be asked.
    case unavailable
    /// Every store was asked, and what they have doesn't give it back.
    case lost
}

/// A version of a file or an object that needs a chunk which can't be read.
package struct DamagedFile: Sendable, CustomStringConvertible {
    enum Entry: Sendable {
        case item(ItemNumber)
        case object(ObjectKey)
    }

    package enum State: Sendable { case current, inTrash, oldVersion }

    let bucket: Bucket
    let entry: Entry
    let head: ObjectHead
    /// Begins with the drive or bucket.
    package let path: String
    package let state: State
    /// That of its worst chunk.
    package let verdict: DamageVerdict

    package var isLost: Bool { self.verdict == .lost }
    package var isCurrent: Bool { self.state == .current }
    package var owner: String { self.bucket.owner.text }

    package var description: String {
        let kind =
            switch self.state {
            case .current: self.bucket.isDrive ? "file" : "object"
            case .inTrash: "in the trash"
            case .oldVersion: "old version \(self.head.version)"
            }
        return "\(self.path) (\(kind), owner \(self.bucket.owner))"
    }
}

/// Finds the files of unreadable chunks. No index leads from a chunk to its files, so it reads all
/// chunks' rows, the manifests of the affected slots, and the files of the affected buckets.
struct DamageScan {
    typealias Verdict = DamageVerdict

    /// Bounds memory. A slot with more takes several passes, each of which may name a file.
    private static let maxChunks = 1 << 20

    let rows: any RowSource

    /// Visits a bucket's old versions before its files.
    ///
    /// - Returns: The number of unreadable chunks. Those of uploads and thumbnails are in no file.
    @discardableResult
    func run(
        judge: (ChunkKey, ChunkRow) async throws -> Verdict,
        visit: (DamagedFile) async throws -> Void
    ) async throws -> Int {
        var (slot, chunks, count) = (Slot(rawValue: 0), [ChunkName: Verdict](), 0)
        for owner in self.rows.owners {
            try await self.rows.forEach(FileRows.chunks(in: owner.slots)) { key, row in
                guard row.references > 0 else { return }
                let verdict = try await judge(key, row)
                guard verdict != .readable else { return }
                if key.slot != slot || chunks.count == Self.maxChunks {
                    try await self.name(exchange(&chunks, with: [:]), in: slot, visit)
                }
                (slot, chunks[key.name]) = (key.slot, verdict)
                count += 1
            }
        }
        try await self.name(chunks, in: slot, visit)
        return count
    }

    private func name(
        _ chunks: [ChunkName: Verdict], in slot: Slot,
        _ visit: (DamagedFile) async throws -> Void
    ) async throws {
        guard !chunks.isEmpty else { return }
        var damaged: [BucketName: [ManifestID: Verdict]] = [:]
        var nested: [(bucket: BucketName, outer: ManifestID, inner: ManifestID)] = []
        var root: Manifest?
        func note(_ verdict: Verdict?, _ bucket: BucketName, _ id: ManifestID) {
            guard let verdict, verdict > damaged[bucket]?[id] ?? .readable else { return }
            damaged[bucket, default: [:]][id] = verdict
        }
        try await self.rows.forEach(FileRows.manifests(in: slot)) { bucket, id, row in
            guard row.follow(&root) else { return }
            note(row.chunks.compactMap { chunks[$0.name] }.max(), bucket, id)
            if let inner = row.nested { nested.append((bucket, id, inner)) }
        }
        // A part may have a manifest of its own. Files name only the outer one, which therefore
        // inherits the damage.
        for (bucket, outer, inner) in nested { note(damaged[bucket]?[inner], bucket, outer) }
        for (name, manifests) in damaged.sorted(by: { $0.key < $1.key }) {
            for bucket in try await self.rows.all(FileRows.bucket(name)) {
                try await self.name(manifests, in: bucket, visit)
            }
        }
    }

    private func name(
        _ manifests: [ManifestID: Verdict], in bucket: Bucket,
        _ visit: (DamagedFile) async throws -> Void
    ) async throws {
        let (rows, name) = (self.rows, bucket.name)
        func check(_ head: ObjectHead?, _ entry: DamagedFile.Entry?, isOld: Bool) async throws {
            guard let head, let entry, let verdict = manifests[head.manifest] else { return }
            let place: (path: String, isPresent: Bool)?
            switch entry {
            case .item(let number): place = try await rows.place(of: number, in: name)
            case .object(let key): place = ("\(name)/\(key)", true)
            }
            guard let place else { return }
            try await visit(
                DamagedFile(
                    bucket: bucket, entry: entry, head: head, path: place.path,
                    state: isOld ? .oldVersion : place.isPresent ? .current : .inTrash,
                    verdict: verdict))
        }
        try await rows.forEach(FileRows.fileVersions(in: name)) { row in
            try await check(row.1.file.head, .item(row.0), isOld: true)
        }
        try await rows.forEach(FileRows.items(in: name)) { item in
            try await check(item.file?.head, .item(item.number), isOld: false)
        }
        try await rows.forEach(FileRows.objectVersions(in: name)) { row in
            guard case .object(let head) = row.1 else { return }
            try await check(head, ObjectKey(utf8: row.0).map { .object($0) }, isOld: true)
        }
        try await rows.forEach(FileRows.objects(in: name)) { row in
            try await check(row.1, ObjectKey(utf8: row.0).map { .object($0) }, isOld: false)
        }
    }
}

extension BackupReader {
    /// Visits the backup's files that need a chunk which the repository doesn't have.
    package func lackingFiles(_ visit: (DamagedFile) -> Void) async throws {
        try await DamageScan(rows: self).run(
            judge: { key, row in
                try await self.has(key.name, checksum: row.checksum) ? .readable : .lost
            }, visit: { visit($0) })
    }

    /// Visits the backup's files that need one of these chunks.
    package func files(using chunks: Set<ChunkName>, _ visit: (DamagedFile) -> Void) async throws {
        try await DamageScan(rows: self).run(
            judge: { key, _ in chunks.contains(key.name) ? .lost : .readable }, visit: { visit($0) }
        )
    }
}
