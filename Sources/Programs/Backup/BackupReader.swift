import Catalog
import ChunkProtocol
import OrderedStorage
import Primitives
import Synchronization
import Wire

/// Reads the rows and chunks of one backup. Several tasks may use it at once.
///
/// Calls throw `BackupError.damaged` if something is missing or not authentic, and `.storage` if
/// the storage fails.
package final class BackupReader: RowSource, Sendable {
    private static let maxCachedPages = 32

    package let backup: BackupRecord
    let blobs: BlobIndex
    let owners: [(slots: SlotRange, group: GroupID)]
    private let lists = Mutex<[GroupID: [Family: [BackupPage]]]>([:])
    private let cache = Mutex<[(digest: BlobID, rows: [KeyValue])]>([])

    init(backup: BackupRecord, blobs: BlobIndex) {
        self.backup = backup
        self.blobs = blobs
        self.owners = backup.groups.flatMap { group in group.slots.map { ($0, group.id) } }
    }

    /// Returns a reader of another backup in the repository, which shares this one's index.
    package func reading(_ other: BackupRecord) -> BackupReader {
        BackupReader(backup: other, blobs: self.blobs)
    }

    /// Returns whether the repository has a chunk, without reading it.
    package func has(_ name: ChunkName, checksum: UInt32) async throws -> Bool {
        try await self.blobs.missing(among: [BlobID(name, checksum: checksum)]).isEmpty
    }

    /// Visits all of a group's rows in one family, in key order and at most about 2 MiB at a time.
    /// An unreadable page is visited as a failure, so that the caller can continue after it.
    ///
    /// With `checksDigests`, a page also fails if the rows that its layers add up to don't have the
    /// page's digest.
    ///
    /// - Throws: The error of `visit`.
    package func scan(
        _ family: Family, of group: BackupRecord.Group, checksDigests: Bool = false,
        _ visit: (Result<[KeyValue], any Error>) async throws -> Void
    ) async throws {
        let pages: [BackupPage]
        do { pages = try await self.blobs.pages(of: group, in: family) } catch {
            return try await visit(.failure(error))
        }
        for page in pages {
            var result: Result<[KeyValue], any Error>
            do { result = .success(try await self.blobs.rows(of: page)) } catch {
                result = .failure(error)
            }
            if checksDigests, case .success(let rows) = result {
                let whole = Listed(RowChange.between([], and: rows)).encoded
                if BlobID(hashing: whole, key: self.blobs.repository.key) != page.digest {
                    result = .failure(
                        BackupError.damaged("the layers of \(page.digest) don't add up to its rows")
                    )
                }
            }
            try await visit(result)
        }
    }

    func page(_ keys: KeyRange, in family: Family, of id: GroupID) async throws -> [KeyValue] {
        var list = self.lists.withLock { $0[id]?[family] }
        if list == nil, let group = self.backup.groups.first(where: { $0.id == id }) {
            list = try await self.blobs.pages(of: group, in: family)
            self.lists.withLock { $0[id, default: [:]][family] = list }
        }
        for page in (list ?? []).covering(keys) {
            let rows = try await self.cachedRows(of: page).filter { keys.contains($0.key) }
            if !rows.isEmpty { return rows }
        }
        return []
    }

    private func cachedRows(of page: BackupPage) async throws -> [KeyValue] {
        if let known = self.cache.withLock({ $0.first { $0.digest == page.digest } }) {
            return known.rows
        }
        let rows = try await self.blobs.rows(of: page)
        self.cache.withLock { $0 = [(page.digest, rows)] + $0.prefix(Self.maxCachedPages - 1) }
        return rows
    }

    /// Returns a chunk as the stores had it. The backup has the chunks whose rows are `referenced`.
    package func chunk(_ name: ChunkName, checksum: UInt32) async throws -> ChunkBlob {
        let chunk: ChunkBlob = try await self.blobs.read(BlobID(name, checksum: checksum))
        guard chunk.frames.checksum == checksum else {
            throw BackupError.damaged("chunk \(name) doesn't match its checksum")
        }
        return chunk
    }
}

/// A chunk's encrypted frames.
@Wire package struct ChunkBlob: WireMessage, Equatable {
    @Limit(SegmentFormat.maxFrames) package let frames: [SealedFrame]
    /// The frames, concatenated.
    @Limit(RepositoryFormat.maxBlobBytes) package let bytes: [UInt8]

    private var isWellFormed: Bool { self.bytes.count == self.frames.sealedBytes }
}
