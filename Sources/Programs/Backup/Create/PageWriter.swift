import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Stores the rows of one family as `BackupPage`s. It keeps the previous backup's page boundaries,
/// and adds to each page only the rows that have changed.
///
/// With new boundaries, one inserted row would shift all later pages, and each would be stored
/// again. Say that the previous pages begin at the keys a, k and t, and only row m has changed.
/// Then pages a and t are reused as they are, and page k gets a layer that holds just m.
struct PageWriter {
    /// The size of a new page. A page is split once it has grown to `maxPageBytes`, and joins the
    /// next if it is rewritten below `minPageBytes`.
    private static let pageBytes = 256 << 10
    private static let maxPageBytes = 4 * Self.pageBytes
    private static let minPageBytes = Self.pageBytes / 8
    /// The number of layers at which a page is rewritten. It varies, so that pages which change
    /// every day aren't all rewritten on the same day.
    private static let maxLayers = 12..<28

    private let blobs: BlobIndex
    /// The previous backup's pages, from the one whose key range is being filled.
    private var previous: ArraySlice<BackupPage>
    private var rows: [KeyValue] = []
    private var rowBytes = 0
    private var pages: [BackupPage] = []

    init(previous: [BackupPage], in blobs: BlobIndex) {
        self.blobs = blobs
        self.previous = previous[...]
    }

    /// Adds the next rows, in key order.
    mutating func add(_ rows: [KeyValue], to packs: inout PackWriter) async throws {
        for row in rows {
            while let next = self.previous.dropFirst().first,
                !row.key.lexicographicallyPrecedes(next.firstKey)
            { try await self.endRange(&packs) }
            self.rows.append(row)
            self.rowBytes += row.sizeBytes
            if self.rowBytes >= (self.previous.isEmpty ? Self.pageBytes : Self.maxPageBytes) {
                try await self.split(&packs)
            }
        }
    }

    /// Stores the last page and the list of pages, and returns the list's ID.
    mutating func finish(_ packs: inout PackWriter) async throws -> BlobID {
        // Later pages have lost all their rows.
        self.previous = self.previous.prefix(1)
        try await self.endRange(&packs)
        return try await self.store(await self.encode(self.pages), &packs)
    }

    /// Cuts new pages from the rows, and keeps what doesn't fill one.
    private mutating func split(_ packs: inout PackWriter) async throws {
        let all = self.rows
        (self.rows, self.rowBytes) = ([], 0)
        for row in all {
            self.rows.append(row)
            self.rowBytes += row.sizeBytes
            guard self.rowBytes >= Self.pageBytes else { continue }
            let whole = await self.encode(RowChange.between([], and: self.rows))
            try await self.endPage(digest: whole.id, adding: whole, to: nil, &packs)
        }
    }

    /// Stores the rows in the key range of the first previous page.
    ///
    /// A page is rewritten whole if its layers are damaged, too many, or more than twice the size
    /// of its rows. If it would then be smaller than `minPageBytes`, nothing is stored yet: its
    /// rows stay in `rows`, and become part of the next page.
    private mutating func endRange(_ packs: inout PackWriter) async throws {
        var base = self.previous.popFirst()
        guard !self.rows.isEmpty else { return }
        let whole = await self.encode(RowChange.between([], and: self.rows))
        if let base, base.digest == whole.id,
            try await self.blobs.missing(among: base.layers).isEmpty
        {
            self.pages.append(base)
            (self.rows, self.rowBytes) = ([], 0)
            return
        }
        var old: [KeyValue] = []
        do {
            if let base { old = try await self.blobs.rows(of: base) }
        } catch let error as BackupError where error.isDamage { base = nil }
        if let base, let layer = await self.changes(since: base, old),
            Int(base.layerBytes) + layer.content.count <= 2 * whole.content.count
        {
            try await self.endPage(digest: whole.id, adding: layer, to: base, &packs)
        } else if self.rowBytes >= Self.minPageBytes || self.previous.isEmpty {
            try await self.endPage(digest: whole.id, adding: whole, to: nil, &packs)
        }
    }

    /// Returns the layer that turns `base` into the rows, or `nil` if it should be rewritten.
    private func changes(since base: BackupPage, _ old: [KeyValue]) async -> Encoded? {
        let spread = Int(StableHash.of(base.firstKey) % UInt64(Self.maxLayers.count))
        guard base.layers.count < Self.maxLayers.lowerBound + spread else { return nil }
        return await self.encode(RowChange.between(old, and: self.rows))
    }

    private mutating func endPage(
        digest: BlobID, adding layer: Encoded, to base: BackupPage?, _ packs: inout PackWriter
    ) async throws {
        let id = try await self.store(layer, &packs)
        self.pages.append(
            BackupPage(
                firstKey: self.rows[0].key, digest: digest, layers: (base?.layers ?? []) + [id],
                layerBytes: (base?.layerBytes ?? 0) + UInt32(layer.content.count)))
        (self.rows, self.rowBytes) = ([], 0)
    }

    private struct Encoded: Sendable {
        let id: BlobID
        let content: [UInt8]
    }

    private func encode(_ elements: [some WireMessage]) async -> Encoded {
        let repository = self.blobs.repository
        return await repository.environment.blocking(.compute) {
            let content = Listed(elements).encoded
            return Encoded(id: BlobID(hashing: content, key: repository.key), content: content)
        }
    }

    private func store(_ blob: Encoded, _ packs: inout PackWriter) async throws -> BlobID {
        guard blob.content.count <= RepositoryFormat.maxBlobBytes else {
            throw BackupError.storage(
                "a group has too many rows for one backup; move some of its slots")
        }
        if try await !self.blobs.hasIntact(blob.id) {
            try await packs.add(
                await PackWriter.seal(blob.content, as: blob.id, for: self.blobs.repository))
        }
        return blob.id
    }
}

extension KeyValue {
    var sizeBytes: Int { self.key.count + self.value.count }
}
