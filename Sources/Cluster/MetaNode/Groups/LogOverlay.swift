import Catalog
import Consensus
import OrderedStorage
import Primitives

/// Shows a group's state as it will be after the last entry of the leader's log.
///
/// It holds the writes of a suffix of the log, and is built only from the log. So a new leader's
/// overlay has its predecessors' entries, and rows that Raft refused or overwrote never stay in it.
/// The state may apply entries meanwhile, because the overlay hides every key that they write.
package struct LogOverlay: Sendable {
    /// Entries that have been applied are dropped once they outweigh the others by this much.
    private static let slackBytes = 256 << 10

    private struct Layer: Sendable {
        let state: any OrderedReader
        let reader: OverlayReader
        var last: LogAnchor?
        var sizeBytes = 0
    }

    private var layer: Layer?

    package init() {}

    /// The size of the entries whose writes are held.
    package var sizeBytes: Int { self.layer?.sizeBytes ?? 0 }

    /// Returns a reader of the state after `unapplied`. It is valid until the next call, as long as
    /// the state applies no other entries.
    ///
    /// - Parameters:
    ///   - unapplied: The end of the log, with at least the entries that `state` lacks.
    ///   - evaluations: Saves decoding those of them that this node has evaluated.
    /// - Throws: `StoreError.corrupt` if an entry can't be decoded.
    package mutating func reader(
        of state: any OrderedReader, after unapplied: [Entry],
        evaluations: RecentEvaluations? = nil
    ) throws(StoreError) -> any OrderedReader {
        var layer = Layer(state: state, reader: OverlayReader(over: state))
        var missing = unapplied[...]
        let maxBytes = unapplied.reduce(Self.slackBytes) { $0 + 2 * $1.sizeBytes }
        // Equal anchors prove that the logs are equal up to them.
        if let kept = self.layer.take(), kept.state === state, kept.sizeBytes <= maxBytes,
            let known = unapplied.lastIndex(where: { $0.anchor == kept.last })
        {
            (layer, missing) = (kept, unapplied[(known + 1)...])
        }
        for entry in missing {
            (layer.last, layer.sizeBytes) = (entry.anchor, layer.sizeBytes + entry.sizeBytes)
            guard entry.kind == .command else { continue }
            let writes = try Catalog.pendingWrites(
                of: entry.payload, from: evaluations?[entry.index], at: entry.index,
                term: entry.term)
            layer.reader.append(writes)
        }
        self.layer = layer
        return layer.last == nil ? state : layer.reader
    }
}
