import Catalog
import ClusterClient
import Consensus
import Primitives
import Synchronization
import Telemetry

/// The results of the duties in all groups that a node leads, for metrics and for `/status`.
package final class DutyReports: Sendable {
    package let sweep: SweepCounters
    package let slotMoves: SlotMoveCounters
    package let audit: AuditCounters
    package let repair: RepairGauges
    private let audits = Mutex<[GroupID: AuditFigures]>([:])
    private let repairs = Mutex<[GroupID: RepairFigures]>([:])

    init(_ registry: MetricsRegistry) {
        self.sweep = SweepCounters(registry)
        self.slotMoves = SlotMoveCounters(registry)
        self.audit = AuditCounters(registry)
        self.repair = RepairGauges(registry)
    }

    /// The results of the last audits by this node, in the order of the groups.
    package var auditFigures: [(group: GroupID, figures: AuditFigures)] {
        self.audits.withLock { $0 }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// The missing copies in the groups that this node leads, in the order of the groups.
    package var repairFigures: [(group: GroupID, figures: RepairFigures)] {
        self.repairs.withLock { $0 }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    func audited(_ group: GroupID, _ figures: AuditFigures) {
        self.audit.audits.add()
        self.audit.corrected.add(UInt64(figures.corrected))
        self.audit.lost.add(UInt64(figures.lost))
        self.audits.withLock { $0[group] = figures }
    }

    /// - Parameter figures: nil when this node doesn't lead the group any more.
    func noteRepairs(_ figures: RepairFigures?, of group: GroupID) {
        let count = self.repairs.withLock { repairs in
            repairs[group] = figures
            return repairs.values.reduce(into: RepairCount()) { $0 += $1.ledger.count }
        }
        self.repair.copiesOwed.set(Int64(clamping: count.copiesOwed))
        self.repair.bytesOwed.set(Int64(clamping: count.bytesOwed))
        self.repair.chunksWithOneCopy.set(Int64(clamping: count.chunksWithOneCopy))
        self.repair.chunksWithoutCopy.set(Int64(clamping: count.chunksWithoutCopy))
    }
}
