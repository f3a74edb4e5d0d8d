import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Synchronization
import Telemetry
import Wire

/// Deletes from a data group what is not needed any more. It reads the queues and proposes the
/// steps of `SweepPlan`.
struct Sweeper: LeaderDuty {
    static let name = "sweep"
    private let lead: Leadership
    private var periods: SpreadPeriods

    init(_ lead: Leadership) {
        self.lead = lead
        self.periods = SpreadPeriods(lead.environment)
    }

    private var settings: SweepSettings { self.lead.settings.sweep }

    mutating func defaultPause() -> Duration { self.periods.next(of: self.settings.period) }

    mutating func step() async throws(StoreError) -> Duration? {
        try await self.sweep() ? self.settings.busyPause : nil
    }

    /// Checks the queues once. Returns whether more waits.
    private func sweep() async throws(StoreError) -> Bool {
        guard let layout = self.lead.layout, let time = self.lead.time else { return false }
        let question = SweepQuestion(
            clock: time, grace: self.lead.deletionGrace,
            uploadTimeout: self.settings.uploadTimeout,
            limit: self.settings.chunksPerCommand,
            manifestLimit: self.settings.manifestsPerLook,
            removed: self.lead.cluster.nodes.filter(\.isRemoved).map(\.id))
        let page = try await self.lead.read { (view) throws(StoreError) in
            try SweepPage(of: view, question)
        }
        guard let page else { return false }
        let steps = SweepPlan.steps(
            for: page, grace: question.grace, homes: { layout.homes(of: $0) })
        guard !steps.isEmpty else { return false }
        let hasProgressed = await self.carryOut(steps)
        return hasProgressed && page.isFull(question)
    }

    /// Returns whether anything was done. What was refused waits for the next period.
    private func carryOut(_ steps: [SweepStep]) async -> Bool {
        guard let results = await self.lead.propose(steps.map(\.operation)) else { return false }
        var hasProgressed = false
        for (step, result) in zip(steps, results) {
            let (done, refused) = Self.outcome(result)
            hasProgressed = hasProgressed || done > 0
            self.count(step.kind, done: done, refused: refused)
        }
        return hasProgressed
    }

    /// How many chunks or uploads a command has changed, and how many it has refused.
    private static func outcome(_ result: CommandResult) -> (done: Int, refused: Int) {
        if let verdicts = result.read(as: ChunkOutcome.self)?.verdicts {
            let done = verdicts.count { $0 == .done }
            return (done, verdicts.count - done)
        }
        if result.read(as: SweepManifest.Outcome.self) != nil { return (1, 0) }
        // A refused upload got a new part, was completed, or moved with its slot.
        return result.read(as: AbortUpload.Outcome.self) == .uploadAborted ? (1, 0) : (0, 1)
    }

    private func count(_ kind: SweepStep.Kind, done: Int, refused: Int) {
        let counters = self.lead.reports.sweep
        counters.refused.add(UInt64(refused))
        let counter: Counter? =
            switch kind {
            case .abortUpload: counters.uploadsAborted
            case .releaseManifest: counters.manifestPieces
            case .condemn: counters.condemned
            case .authorise: counters.authorised
            case .confirm: nil
            case .forget: counters.forgotten
            }
        counter?.add(UInt64(done))
    }
}

extension SweepPage {
    /// Whether more may wait than is in this page.
    fileprivate func isFull(_ question: SweepQuestion) -> Bool {
        // A manifest in parts needs many steps.
        !self.unreferenced.isEmpty || self.abandoned.count >= question.manifestLimit
            || max(self.condemnable.count, self.deletable.count, self.forgettable.count)
                >= question.limit
            || self.stranded.contains { $0.chunks.count >= question.limit }
    }
}
