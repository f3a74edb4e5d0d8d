import Catalog
import ClusterClient
import Consensus
import Health
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// The results of the duties of all groups that a node leads, for metrics and `/status`.
package final class DutyReports: Sendable {
    package let sweep: SweepCounters
    package let slotMoves: SlotMoveCounters
    package let recount: RecountCounters
    package let comparison: ComparisonReports
    /// The groups that this node is recounting, or resting from, whatever the term.
    let recounting = Mutex<Set<GroupID>>([])
    package let repair: RepairGauges
    package let webhooks: (delivered: Counter, failed: Counter)
    package let events: (delivered: Counter, failed: Counter, discarded: Counter)
    package let eventBacklogs = Mutex<[GroupID: NodeReport.Outbox]>([:])
    private let deletionBacklog: Gauge
    private let deletionBacklogs = Mutex<[GroupID: UInt64]>([:])
    private let pendingWork: Gauge
    private let blockedWork: Gauge
    private let pendingScans: Gauge
    private let work = Mutex<[GroupID: [(kind: WorkKind, backlog: WorkBacklog)]]>([:])
    /// Wakes each group's `WorkDispatch` when an edge has reported its tasks.
    let workReported = Mutex<[GroupID: OneShot<Void>]>([:])
    private let repairs = Mutex<[GroupID: RepairProgress]>([:])
    package let mailSent: Counter
    package let mailFailures: Counter
    private let outboxes = Mutex<[GroupID: NodeReport.Outbox]>([:])
    let sizes = Mutex<[GroupID: GroupSize]>([:])
    package let splitProblem = Mutex<String?>(nil)
    /// The duties' part of the node's report on long operations.
    package let activity = Mutex(NodeActivity())
    package let signOnProblems = Mutex<[GroupID: String]>([:])

    init(_ registry: MetricsRegistry) {
        self.sweep = SweepCounters(registry)
        self.slotMoves = SlotMoveCounters(registry)
        self.recount = RecountCounters(registry)
        self.comparison = ComparisonReports(registry)
        self.repair = RepairGauges(registry)
        self.webhooks = (
            registry.counter(
                "holdfast_webhook_deliveries_total", help: "Webhook messages that were accepted."),
            registry.counter(
                "holdfast_webhook_failures_total",
                help: "Failed attempts to send a webhook message.")
        )
        self.events = (
            registry.counter(
                "holdfast_event_deliveries_total", help: "Bucket events that were accepted."),
            registry.counter(
                "holdfast_event_failures_total", help: "Failed attempts to send a bucket event."),
            registry.counter(
                "holdfast_event_discards_total",
                help: "Bucket events whose target was removed, or that exceeded a quota.")
        )
        self.mailSent = registry.counter(
            "holdfast_mail_sent_total", help: "Messages that the mail server has accepted.")
        self.mailFailures = registry.counter(
            "holdfast_mail_failures_total", help: "Attempts to send a message that failed.")
        self.deletionBacklog = registry.gauge(
            "holdfast_deletion_pending_bytes",
            help: "Disk space of chunks that await deletion, in the groups that this node leads.")
        self.pendingWork = registry.gauge(
            "holdfast_work_pending_files",
            help: "Files that await background work, in the groups that this node leads.")
        self.blockedWork = registry.gauge(
            "holdfast_work_blocked_files",
            help: "Files whose background work waits for a tool, space or readable content.")
        self.pendingScans = registry.gauge(
            "holdfast_scan_pending_files",
            help: "Files that await a virus scan, in the groups that this node leads.")
    }

    /// The repair progress of each group that this node leads, sorted by group.
    package var repairProgress: [(group: GroupID, result: RepairProgress)] {
        self.repairs.withLock { $0 }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Why the identity provider doesn't work, if a group's leader has found that.
    package var signOnProblem: String? { self.signOnProblems.withLock { $0.values.min() } }

    func repairs(of group: GroupID) -> RepairProgress? { self.repairs.withLock { $0[group] } }

    /// Updates a group's share of the gauge. Pass `nil` when the leadership ends.
    func noteDeletionBacklog(_ bytes: UInt64?, of group: GroupID) {
        self.deletionBacklogs.withLock { backlogs in
            backlogs[group] = bytes
            self.deletionBacklog.set(Int64(clamping: backlogs.values.reduce(0, +)))
        }
    }

    /// Updates a group's share of the gauges of background work.
    func noteWork(_ backlogs: [(kind: WorkKind, backlog: WorkBacklog)], of group: GroupID) {
        self.work.withLock { work in
            work[group] = backlogs
            let scans = work.values.joined().filter { $0.kind == .scan }
                .reduce(UInt64(0)) { $0 &+ $1.backlog.pending &+ $1.backlog.blocked }
            self.pendingScans.set(Int64(clamping: scans))
            self.activity.withLock { $0.pendingScans = scans == 0 ? nil : scans }
            let all = work.values.joined().filter { $0.kind != .scan }.map { $0.backlog }
            self.pendingWork.set(Int64(clamping: all.map(\.pending).reduce(0, &+)))
            self.blockedWork.set(Int64(clamping: all.map(\.blocked).reduce(0, &+)))
        }
    }

    /// Records the start of an attempt to move slots, or with `nil` the end of the move.
    func noteMove(_ move: NodeActivity.Move?, from group: GroupID) {
        self.activity.withLock { activity in
            activity.moves.removeAll { $0.group == group.rawValue }
            if let move { activity.moves.append(move) }
        }
    }

    /// Counts a batch of a group's slot move as progress.
    func noteBatch(from group: GroupID) {
        self.activity.withLock { activity in
            guard let index = activity.moves.firstIndex(where: { $0.group == group.rawValue })
            else { return }
            activity.moves[index].batches += 1
            activity.moves[index].failure = nil
        }
    }

    /// Counts a page of rows that a holdings scan has read.
    func noteHoldingsPage() { self.activity.withLock { $0.holdingsPages += 1 } }

    func outbox(of group: GroupID) -> NodeReport.Outbox? { self.outboxes.withLock { $0[group] } }

    /// Pass `nil` when the leadership ends.
    package func noteOutbox(_ outbox: NodeReport.Outbox?, of group: GroupID) {
        self.outboxes.withLock { $0[group] = outbox }
    }

    /// Updates a group's progress and the gauges. Pass `nil` when the leadership ends.
    func noteRepairs(_ result: RepairProgress?, of group: GroupID) {
        let count = self.repairs.withLock { repairs in
            repairs[group] = result
            return repairs.values.reduce(into: RepairCount()) { $0 += $1.ledger.count }
        }
        self.repair.copiesPending.set(Int64(clamping: count.copiesPending))
        self.repair.bytesPending.set(Int64(clamping: count.bytesPending))
        self.repair.chunksWithOneCopy.set(Int64(clamping: count.chunksWithOneCopy))
        self.repair.chunksWithoutCopy.set(Int64(clamping: count.chunksWithoutCopy))
    }
}
