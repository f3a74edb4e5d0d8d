import Primitives

/// The result of verifying a store's directory.
package struct StoreReport: Equatable, Sendable {
    /// A chunk whose record is corrupt or missing.
    @Memberwise package struct BadChunk: Equatable, Sendable {
        package let name: ChunkName
        package let segment: UInt64
        package let offset: UInt64
        /// The corrupt frames. Empty if the record is missing.
        package let frames: [Int]
    }

    /// The maximum length of `bad`. `badChunks` counts all of them.
    package static let maxListed = 1000

    package var segments = 0
    /// Chunk records with a valid header.
    package var records = 0
    /// Records that serve reads.
    package var live = 0
    /// Records that were deleted or replaced but not reclaimed yet.
    package var dead = 0
    /// Unindexed records with a bad frame at the end of a segment. A crash leaves these; they were
    /// never acknowledged and are not damage.
    package var torn = 0
    /// Chunks listed in tombstones.
    package var tombstones = 0
    /// Live chunks with a bad frame or without a record.
    package var badChunks = 0
    package var badFrames = 0
    /// Records that lack an index row.
    package var rowsMissing = 0
    /// Index rows whose record is missing or deleted.
    package var rowsSurplus = 0
    /// Records and tombstones that the next start will index.
    package var notYetIndexed = 0
    /// Whether an index exists. If not, the next start rebuilds it.
    package var hasIndex = true
    /// The first bad chunks found.
    package var bad: [BadChunk] = []

    package init() {}

    package var isIntact: Bool {
        self.badChunks == 0 && self.rowsMissing == 0 && self.rowsSurplus == 0
    }

    mutating func addBad(
        _ name: ChunkName, _ position: ChunkIndex.Position, frames: [Int]
    ) {
        self.badChunks += 1
        self.badFrames += frames.count
        guard self.bad.count < Self.maxListed else { return }
        self.bad.append(
            BadChunk(
                name: name, segment: position.segment, offset: position.offset, frames: frames))
    }
}
