import Catalog
import Placement
import Primitives

/// A chunk that is durable on enough stores, but that no command references yet.
///
/// Until its commit the metadata doesn't know it. Nobody repairs it, and after 6 hours its stores
/// may delete it as an orphan. The fields besides `reference` let the edge and the group judge
/// whether it is still safe to commit. To *seal* a chunk is to compress and encrypt it.
package struct StoredChunk: Sendable {
    /// What the manifest will list: the chunk's name, sizes, checksum and holders.
    var reference: ChunkReference
    /// The layout by which the chunk is on all its homes, or `.none` if a home lacks a copy.
    let placedBy: LayoutVersion
    /// The wall-clock time before the chunk was first sent to a store. The group checks it, which
    /// also catches an edge that was suspended after its own check.
    let sealed: Timestamp
    /// That moment on the edge's monotonic clock, for the edge's own time limits.
    let since: Instant
    /// Whether an earlier version has the chunk. The group then judges it, by its row.
    var isReused = false

    /// Returns the chunk with the hashes of the block that it ends, or without any.
    ///
    /// A drive keeps the hashes of each 4 MiB block with the block's last chunk.
    func ending(_ block: BlockDigest?) -> StoredChunk {
        var chunk = self
        chunk.reference.block = block
        return chunk
    }
}

/// Reorders a body's chunks, which stores acknowledge in any order, and groups them into rows.
///
/// A *row* is the list of at most 64 chunks (`CatalogLimits.chunksPerRow`) that one command
/// commits. It has no offsets: the order of its chunks is the order of the file's bytes. Each chunk
/// is authentic by itself, so two that were swapped here would still decrypt, and the file would be
/// wrong. A long body is committed row by row as it arrives, so that no command grows with it and
/// no chunk stays uncommitted until it is taken for an orphan.
///
/// Invariants, given that the caller reports each position once:
///
/// - The rows taken so far, followed by `ordered`, are exactly the chunks `0..<count`, in order.
/// - Every position in `early` is above `count`. So no row reaches past a missing chunk.
///
/// For example, a body of 600 MiB has the chunks 0 to 74. Chunk 1 is stored first, and waits in
/// `early` while `count` is 0. When chunk 0 is stored, both move to `ordered`, and `count` is 2.
/// Once it reaches 64, `takeRow(waitingSince:)` returns the chunks 0 to 63. At the end of the body,
/// the caller checks that `count` is 75, and `takeRow()` returns 64 to 74.
///
/// This type does no I/O, and doesn't know how long the body is.
struct StoredChunks: Sendable {
    /// The chunks that were stored ahead of an earlier one, by position.
    private var early: [Int: StoredChunk] = [:]
    /// The chunks below `count` that are not in a row yet.
    private var ordered: [StoredChunk] = []

    /// The number of consecutive chunks stored, from the start of the body.
    private(set) var count = 0

    /// Records that the body's chunk at index `position` is stored.
    mutating func stored(_ chunk: StoredChunk, at position: Int) {
        guard position == self.count else { return self.early[position] = chunk }
        // One chunk can close the gap before several that were waiting.
        var next: StoredChunk? = chunk
        while let chunk = next {
            self.ordered.append(chunk)
            self.count += 1
            next = self.early.removeValue(forKey: self.count)
        }
    }

    /// Returns the next row of an unfinished body if it is full, or if one of its chunks has been
    /// waiting since before `bound`.
    ///
    /// A client that sends 1 MiB a minute could need over 8 hours to fill a row, and its upload
    /// would fail because the first chunks had become too old. So the caller passes the time 10
    /// minutes ago, by default, and commits a short row.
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
        // The caller now answers for these chunks. Left here, they would be in the file twice.
        self.ordered.removeFirst(row.count)
        return row
    }

    /// Whether the remaining chunks fit into one row. If none was taken before, one command can
    /// then commit the whole body, without an upload in parts.
    var fitsOneRow: Bool { self.ordered.count <= CatalogLimits.chunksPerRow }
}

extension ObjectContent {
    /// Creates the content of a command. It has one layout and one time for all its chunks, so each
    /// is that of the worst chunk.
    ///
    /// - Parameter version: The version of the bucket whose key encrypted the chunks. The group
    ///   refuses them if the bucket has been deleted and created again, with another key.
    init(_ chunks: [StoredChunk], sealedFor version: VersionID) {
        // If one chunk was placed by layout 7 and the others by 8, the commit must say 7. The group
        // then has the placement repaired. With 8, that chunk would count as being on its homes.
        let new = chunks.lazy.filter { !$0.isReused }
        let placedBy: LayoutVersion? = new.map { $0.placedBy }.min()
        let shared: [UInt16] = chunks.indices.filter { chunks[$0].isReused }.map { UInt16($0) }
        self.init(
            .chunks(chunks.map(\.reference)), placedBy: placedBy ?? .none, sealedFor: version,
            // The group refuses new chunks that are older than 6 hours, which may have been
            // deleted. With a later time, it could commit a file whose first chunk is gone.
            oldestSealed: new.map { $0.sealed }.min(), deduplication: Deduplication(shared: shared))
    }
}
