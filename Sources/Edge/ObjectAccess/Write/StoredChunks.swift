import Catalog
import Placement
import Primitives

/// A chunk that enough stores hold, and that no command has named yet.
package struct StoredChunk: Sendable {
    enum Origin: Sendable, Equatable {
        /// It was stored for this body. `sealed` is a reading of the wall clock from before it was
        /// sent to any store.
        case stored(placedBy: LayoutVersion, sealed: Timestamp)
        /// The bucket had it already, for other objects.
        case shared
    }

    let reference: ChunkReference
    let origin: Origin
    /// Nil if the client did not state its hash.
    let fingerprint: ChunkFingerprint?
    /// When it was sealed or found. It may stay unnamed for a limited time.
    let since: Instant
}

/// Puts the chunks of a body in order. Stores finish them in any order; rows name them in the order
/// of the body.
struct StoredChunks: Sendable {
    /// Chunks of one row.
    static let rowLimit = CatalogLimits.chunksPerRow

    /// Chunks that were stored before an earlier one.
    private var early: [Int: StoredChunk] = [:]
    /// Chunks without a gap up to `count` that no row has taken yet.
    private var ordered: [StoredChunk] = []

    /// The number of stored chunks without a gap, from the beginning of the body.
    private(set) var count = 0

    /// A chunk is stored; `position` counts the chunks of the body.
    mutating func stored(_ chunk: StoredChunk, at position: Int) {
        self.early[position] = chunk
        while let chunk = self.early.removeValue(forKey: self.count) {
            self.ordered.append(chunk)
            self.count += 1
        }
    }

    /// The next row of a body that has not ended. Returns a full row, or a shorter one if a chunk
    /// has waited since before `bound`.
    mutating func takeRow(waitingSince bound: Instant) -> [StoredChunk]? {
        guard
            self.ordered.count >= Self.rowLimit
                || self.ordered.contains(where: { $0.since < bound })
        else { return nil }
        return self.takeRow()
    }

    /// The next row of a body that has ended; nil if no chunk is left.
    mutating func takeRow() -> [StoredChunk]? {
        guard !self.ordered.isEmpty else { return nil }
        let row = Array(self.ordered.prefix(Self.rowLimit))
        self.ordered.removeFirst(row.count)
        return row
    }

    /// Whether the remaining chunks fit into one row.
    var fitsOneRow: Bool { self.ordered.count <= Self.rowLimit }
}

extension ObjectContent {
    init(_ chunks: [StoredChunk], sealedFor version: VersionID) {
        var deduplication = Deduplication.none
        var placedBy: LayoutVersion?
        var oldestSealed: Timestamp?
        for (place, chunk) in chunks.enumerated() {
            switch chunk.origin {
            case .shared: deduplication.shared.append(UInt16(place))
            case .stored(let layout, let sealed):
                // A chunk placed by an older layout makes the commit name that one.
                placedBy = min(placedBy ?? layout, layout)
                oldestSealed = min(oldestSealed ?? sealed, sealed)
                if let fingerprint = chunk.fingerprint {
                    deduplication.entries.append(
                        .init(position: UInt16(place), fingerprint: fingerprint))
                }
            }
        }
        self.init(
            .chunks(chunks.map(\.reference)), placedBy: placedBy ?? .none, sealedFor: version,
            oldestSealed: oldestSealed, deduplication: deduplication)
    }
}
