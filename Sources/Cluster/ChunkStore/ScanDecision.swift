import ChunkProtocol
import Primitives

/// The decision table for records that recovery finds in a segment.
///
/// | found         | indexed at | action    | reason                         |
/// |---------------|------------|-----------|--------------------------------|
/// | intact record | unknown    | insert    | written, perhaps acknowledged  |
/// | intact record | here       | keep      | already indexed                |
/// | intact record | earlier    | supersede | rewritten or moved here        |
/// | intact record | later      | mark dead | moved away                     |
/// | bad record    | unknown    | insert    | a loss must not be silent      |
/// | bad record    | here       | keep      | already indexed                |
/// | bad record    | earlier    | mark dead | torn while being moved here    |
/// | bad record    | later      | mark dead | rewritten because it was bad   |
/// | tombstone     | unknown    | keep      | already deleted                |
/// | tombstone     | here       | remove    | a tombstone holds no chunk     |
/// | tombstone     | earlier    | remove    | deleted                        |
/// | tombstone     | later      | keep      | stored again after the delete  |
///
/// A *bad* record has a valid header and a corrupt frame. Either it was torn before its sync and
/// never acknowledged, or it was acknowledged and corrupted later. The two look the same, so it is
/// indexed unless the chunk has another record. A read then reports the bad frames and falls back
/// to another copy, and a put rewrites the chunk.
///
/// A boundary without a valid header is unwritten space, a hole or a torn header, and the scan
/// moves to the next boundary. It does the same after a bad record, whose length cannot be trusted.
/// It skips an intact record entirely.
package struct ScanDecision: Equatable, Sendable {
    package enum Found: CaseIterable, Sendable { case intactRecord, badRecord, tombstone }

    /// Where the index locates the chunk, relative to the scanned position.
    package enum Known: CaseIterable, Sendable {
        case unknown, here, earlier, later

        init(_ known: ChunkIndex.Position?, beside position: ChunkIndex.Position) {
            guard let known else {
                self = .unknown
                return
            }
            self = known == position ? .here : known < position ? .earlier : .later
        }
    }

    package enum Action: CaseIterable, Sendable {
        /// The record becomes the live one.
        case insert
        /// The record becomes the live one, and the previous one dead.
        case supersede
        case markDead
        /// The chunk is deleted, and its record becomes dead.
        case remove
        case keep
    }

    package let found: Found
    package let known: Known
    package let action: Action

    package static let table: [ScanDecision] = [
        row(.intactRecord, .unknown, .insert),
        row(.intactRecord, .here, .keep),
        row(.intactRecord, .earlier, .supersede),
        row(.intactRecord, .later, .markDead),
        row(.badRecord, .unknown, .insert),
        row(.badRecord, .here, .keep),
        row(.badRecord, .earlier, .markDead),
        row(.badRecord, .later, .markDead),
        row(.tombstone, .unknown, .keep),
        row(.tombstone, .here, .remove),
        row(.tombstone, .earlier, .remove),
        row(.tombstone, .later, .keep),
    ]

    static func action(for found: Found, _ known: Known) -> Action {
        for row in Self.table where row.found == found && row.known == known {
            return row.action
        }
        brokenInvariant("the decision table covers every combination")
    }

    private static func row(
        _ found: Found, _ known: Known, _ action: Action
    ) -> ScanDecision {
        ScanDecision(found: found, known: known, action: action)
    }
}
