import OrderedStorage
import Primitives

/// A fault of an ordered store: its scans leave out a range of keys, and report no error. Point
/// lookups still find them. RocksDB has had such a bug, which `RocksStore` works around.
@Memberwise package struct SkippedRows: Sendable {
    package let family: Family
    package let keys: KeyRange
    /// Whether scans within one slot are spared. Requests then get right answers, so that a
    /// workload's model holds, and only background work is misled.
    package var sparesRequests = false
    /// When the fault ends, or `nil` if it lasts as long as the store.
    package var until: Instant?

    func affects(_ family: Family, _ range: KeyRange, at now: Instant) -> Bool {
        // The end of a range of whole slots has at most the slot's two bytes.
        family == self.family && self.until.map { now < $0 } ?? true
            && !(self.sparesRequests && range.end?.count ?? 0 > 2)
    }
}
