import Catalog
import Placement
import Primitives

/// A chunk that is durable on enough stores, but that no command references yet.
package struct StoredChunk: Sendable {
    var reference: ChunkReference
    let placedBy: LayoutVersion
    /// The wall-clock time before the chunk was first sent to a store.
    let sealed: Timestamp
    /// When the chunk was sealed. It may stay uncommitted only for a limited time.
    let since: Instant

    /// Returns the chunk with the hashes of the block that it ends, or without any.
    func ending(_ block: BlockDigest?) -> StoredChunk {
        var chunk = self
        chunk.reference.block = block
        return chunk
    }
}

/// Reorders a body's chunks, which stores acknowledge in any order, and groups them into rows.
struct StoredChunks: Sendable {
    /// The chunks that were stored ahead of an earlier one, by position.
    private var early: [Int: StoredChunk] = [:]
    /// The chunks below `count` that are not in a row yet.
    private var ordered: [StoredChunk] = []

    /// The number of consecutive chunks stored, from the start of the body.
    private(set) var count = 0

    /// Records that the body's chunk at index `position` is stored.
    mutating func stored(_ chunk: StoredChunk, at position: Int) {
        self.early[position] = chunk
        while let chunk = self.early.removeValue(forKey: self.count) {
            self.ordered.append(chunk)
            self.count += 1
        }
    }

    /// Returns the next row of an unfinished body if it is full, or if one of its chunks has been
    /// waiting since before `bound`.
    mutating func takeRow(waitingSince bound: Instant) -> [StoredChunk]? {
        guard
            self.ordered.count >= CatalogLimits.chunksPerRow
                || self.ordered.contains(where: { $0.since < bound })
        else { return nil }
        return self.takeRow()
    }

    /// Returns the next row of a finished body, or `nil` if no chunks are left.
    mutating func takeRow() -> [StoredChunk]? {
        guard !self.ordered.isEmpty else { return nil }
        let row = Array(self.ordered.prefix(CatalogLimits.chunksPerRow))
        self.ordered.removeFirst(row.count)
        return row
    }

    /// Whether the remaining chunks fit into one row.
    var fitsOneRow: Bool { self.ordered.count <= CatalogLimits.chunksPerRow }
}

extension ObjectContent {
    init(_ chunks: [StoredChunk], sealedFor version: VersionID) {
        // The commit carries the oldest layout that placed any of its chunks.
        let placedBy: LayoutVersion? = chunks.map(\.placedBy).min()
        self.init(
            .chunks(chunks.map(\.reference)), placedBy: placedBy ?? .none, sealedFor: version,
            oldestSealed: chunks.map(\.sealed).min())
    }
}
