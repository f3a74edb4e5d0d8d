import Catalog
import Primitives

/// When a store asks each group for the names of its chunks. Only a scan without gaps counts. Pure.
package struct HoldingsSchedule: Sendable {
    private let first: Instant
    private var due: [GroupID: Instant] = [:]
    /// The row up to which everything has been checked.
    private var cursors: [GroupID: ChunkKey] = [:]

    package init(first: Instant) { self.first = first }

    package func isDue(_ group: GroupID, at now: Instant) -> Bool {
        now >= self.due[group] ?? self.first
    }

    /// Records a checked batch, and returns whether it completes a scan.
    package mutating func checked(_ batch: HoldingsBatch, nextDue: Instant) -> Bool {
        guard batch.after == nil || batch.after == self.cursors[batch.group] else { return false }
        self.cursors[batch.group] = batch.next
        if batch.next == nil { self.due[batch.group] = nextDue }
        return batch.next == nil
    }
}
