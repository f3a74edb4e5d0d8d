import ChunkProtocol
import OrderedStorage
import Primitives
import Wire

/// Reads the rows and chunks of one backup. Several tasks may use it at once.
///
/// Calls throw `BackupError.damaged` if something is missing or not authentic, and `.storage` if
/// the storage fails.
package struct BackupReader: Sendable {
    package let backup: BackupRecord
    let blobs: BlobIndex

    /// Returns a reader of another backup in the repository, which shares this one's index.
    package func reading(_ other: BackupRecord) -> BackupReader {
        BackupReader(backup: other, blobs: self.blobs)
    }

    /// Returns whether the repository has a chunk, without reading it.
    package func has(_ name: ChunkName, checksum: UInt32) async throws(BackupError) -> Bool {
        try await self.blobs.missing(among: [BlobID(name, checksum: checksum)]).isEmpty
    }

    /// Returns a cursor over a group's rows in one of the `CatalogFamilies`.
    package func rows(
        of group: BackupRecord.Group, in family: Family, _ range: KeyRange = .all
    ) async throws(BackupError) -> RowCursor {
        let pages = try await self.blobs.pages(of: group, in: family)
        return RowCursor(blobs: self.blobs, range: range, pages: pages.covering(range))
    }

    /// Returns a chunk as the stores had it. The backup has the chunks whose rows are `referenced`.
    package func chunk(_ name: ChunkName, checksum: UInt32) async throws(BackupError) -> ChunkBlob {
        let chunk: ChunkBlob = try await self.blobs.read(BlobID(name, checksum: checksum))
        guard chunk.frames.checksum == checksum else {
            throw .damaged("chunk \(name) doesn't match its checksum")
        }
        return chunk
    }
}

/// Reads rows in key order, a page at a time.
package struct RowCursor: Sendable {
    let blobs: BlobIndex
    let range: KeyRange
    var pages: ArraySlice<BackupPage>

    /// Returns the next rows, at most about 2 MiB and possibly none, or `nil` at the end. After an
    /// error, the next call continues with the following page.
    package mutating func next() async throws(BackupError) -> [KeyValue]? {
        guard let page = self.pages.popFirst() else { return nil }
        return try await self.blobs.rows(of: page).filter { self.range.contains($0.key) }
    }
}

/// A chunk's encrypted frames.
@Wire package struct ChunkBlob: WireMessage, Equatable {
    @Limit(SegmentFormat.maxFrames) package let frames: [SealedFrame]
    /// The frames, concatenated.
    @Limit(RepositoryFormat.maxBlobBytes) package let bytes: [UInt8]

    private var isWellFormed: Bool { self.bytes.count == self.frames.sealedBytes }
}
