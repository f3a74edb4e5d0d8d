import Catalog
import Primitives

/// When a store asks each group for the names of its chunks. Only a scan without gaps counts. Pure.
package struct HoldingsSchedule: Sendable {
    private static let minPause = Duration.seconds(15)

    /// When the leaders' reports will include the chunks that scans have found missing.
    var countedAt: Instant?
    /// Whether all groups have been scanned since the last restart. A group that is split off
    /// later has only rows that were checked, so it doesn't put the store in doubt again.
    private var isComplete = false
    private var first: Instant
    private var lastLoss: Instant?
    private var due: [GroupID: Instant] = [:]
    /// The row up to which everything has been checked.
    private var cursors: [GroupID: ChunkKey] = [:]

    package init(first: Instant) { self.first = first }

    /// The number of groups that have been scanned since the last restart.
    var checkedGroupCount: Int { self.due.count }

    /// Makes a whole new scan of every group due.
    package mutating func restart(at time: Instant) {
        (self.first, self.due, self.cursors) = (time, [:], [:])
        self.isComplete = false
    }

    /// Records that a disk's chunks were reported as lost. Uploads and repairs that had already
    /// written to it list this store only later, so scans follow at growing intervals.
    package mutating func lossReported(at now: Instant) {
        self.lastLoss = now
        self.restart(at: now + Self.minPause)
    }

    package func nextDue(after now: Instant, period: Duration) -> Instant {
        now + min(period, self.lastLoss.map { max(Self.minPause, (now - $0) * 3) } ?? period)
    }

    package func isDue(_ group: GroupID, at now: Instant) -> Bool {
        now >= self.due[group] ?? self.first
    }

    /// Returns whether the data groups may still count copies that this store lacks.
    ///
    /// After a disk is lost or restored from a snapshot, rows list the store as a holder of chunks
    /// that it no longer has. The chunks look safer than they are until every group has been
    /// scanned, and the leaders' reports include what was found missing.
    package mutating func isChecking(_ groups: [GroupID], at now: Instant) -> Bool {
        if !groups.isEmpty, groups.allSatisfy({ self.due[$0] != nil }) { self.isComplete = true }
        return !self.isComplete || now < self.countedAt ?? now
    }

    /// Records a checked batch, and returns whether it completes a scan.
    package mutating func checked(_ batch: HoldingsBatch, nextDue: Instant) -> Bool {
        guard batch.after == nil || batch.after == self.cursors[batch.group] else { return false }
        self.cursors[batch.group] = batch.next
        if batch.next == nil { self.due[batch.group] = nextDue }
        return batch.next == nil
    }
}
