import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry
import Wire

/// Regularly checks that the reference counts of a data group's chunks match the group's manifests.
///
/// An audit reads one fixed view, at a bounded rate and in constant memory. It compares sums over
/// parts of the chunks. Where the sums differ, it counts the chunks of that part one by one, and
/// proposes the differences as additions, which remain right if the state has changed since the view.
/// A count that was too high falls. At zero the chunk is deleted in the usual way, after the grace.
/// A count that was too low rises, which also takes back a chunk that was condemned because of it.
struct Auditor: LeaderDuty {
    static let name = "audit"
    private let lead: Leadership
    private var periods: SpreadPeriods

    /// How many rows one step reads from the disk, and the pause between two steps. With manifests
    /// that contain 4 KiB this is some 40 MB a second.
    private static let rowsPerStep = 1_024
    private static let stepPause: Duration = .milliseconds(100)
    /// How many chunks are counted one by one at a time. This needs some megabytes.
    private static let chunksPerTally = 65_536
    /// The most corrections in one audit. The next audit finds the rest.
    private static let correctionsPerAudit = CatalogLimits.chunksPerSweep
    /// An audit that would lower more counts than this reports an error and lowers none. So many
    /// single references do not get lost, so the audit is probably wrong.
    private static let maxLowered = 256

    init(_ lead: Leadership) {
        self.lead = lead
        self.periods = SpreadPeriods(lead.environment)
    }

    /// Why an audit ended early.
    private enum AuditError: Error {
        /// The leadership has ended, or the node stops.
        case over
        case store(StoreError)
    }

    mutating func defaultPause() -> Duration {
        self.periods.next(of: self.lead.settings.sweep.auditPeriod)
    }

    mutating func step() async throws(StoreError) -> Duration? {
        do throws(AuditError) {
            if let state = self.lead.state {
                self.lead.reports.audited(self.lead.group, try await self.audit(state))
            }
        } catch {
            if case .store(let failure) = error { throw failure }
        }
        return nil
    }

    private func audit(_ state: GroupState) async throws(AuditError) -> AuditFigures {
        let view = CatalogView(state.store.snapshot())
        let asOf: LogIndex
        do throws(StoreError) {
            asOf = try await self.lead.blocking { () throws(StoreError) in
                try view.applied()?.index ?? .zero
            }
        } catch { throw .store(error) }
        let sums = try await self.walk(view, ReferenceSums())
        var figures = AuditFigures(
            asOf: asOf, chunks: sums.chunks, references: sums.references)
        var corrections: [CorrectReferences.Correction] = []
        for part in sums.differing where corrections.count < Self.correctionsPerAudit {
            corrections += try await self.differences(in: part, of: view)
        }
        corrections = Array(corrections.prefix(Self.correctionsPerAudit))
        guard !corrections.isEmpty else { return figures }
        let verdicts = await self.correct(corrections, asOf: asOf)
        figures.corrected = verdicts.count { $0 == .done }
        figures.lost = verdicts.count { $0 == .lost }
        return figures
    }

    /// Counts the chunks of a part one by one, or as many of them as can be counted at once.
    private func differences(
        in part: ReferencePart, of view: CatalogView
    ) async throws(AuditError) -> [CorrectReferences.Correction] {
        var part = part
        while true {
            let tally = try await self.walk(
                view, ReferenceTally(part, limit: Self.chunksPerTally))
            guard tally.isOverfull, let narrowed = part.narrowed else { return tally.corrections }
            part = narrowed
        }
    }

    private func walk<Count: ReferenceCounting & Sendable>(
        _ view: CatalogView, _ count: Count
    ) async throws(AuditError) -> Count {
        var walk = ReferenceWalk()
        var count = count
        while !walk.isFinished {
            let (place, before) = (walk, count)
            do throws(StoreError) {
                (walk, count) = try await self.lead.blocking {
                    () throws(StoreError) -> (ReferenceWalk, Count) in
                    var (walk, count) = (place, before)
                    try walk.step(over: view, limit: Self.rowsPerStep, into: &count)
                    return (walk, count)
                }
            } catch { throw .store(error) }
            guard await self.lead.lasts else { throw .over }
            guard !walk.isFinished else { break }
            guard await self.lead.lasts(after: Self.stepPause) else { throw .over }
        }
        return count
    }

    /// Proposes the corrections that are plausible, and returns their verdicts.
    private func correct(
        _ corrections: [CorrectReferences.Correction], asOf: LogIndex
    ) async -> [ChunkVerdict] {
        let lowered = corrections.count { $0.delta < 0 }
        self.lead.logger.error(
            "references were miscounted",
            [
                "group": "\(self.lead.group)", "chunks": "\(corrections.count)",
                "lowered": "\(lowered)", "first": "\(corrections[0].key)",
            ])
        let isBelievable = lowered <= Self.maxLowered
        let accepted = isBelievable ? corrections : corrections.filter { $0.delta > 0 }
        self.lead.reports.audit.disbelieved.add(UInt64(corrections.count - accepted.count))
        guard !accepted.isEmpty else { return [] }
        let correct = CorrectReferences(asOf: asOf, chunks: accepted)
        let results = await self.lead.propose([AnyCommand(correct)])
        guard
            let verdicts = results?.first?.read(as: CorrectReferences.Outcome.self)?.verdicts
        else { return [] }
        if let place = verdicts.firstIndex(of: .lost) {
            self.lead.logger.error(
                "objects name chunks that are deleted",
                [
                    "group": "\(self.lead.group)", "chunks": "\(verdicts.count { $0 == .lost })",
                    "first": "\(accepted[place].key)",
                ])
        }
        return verdicts
    }
}

/// The result of the last complete audit of a group.
package struct AuditFigures: Equatable, Sendable {
    /// The applied index of the audited state.
    package let asOf: LogIndex
    package let chunks: UInt64
    package let references: UInt64
    /// Chunks whose wrong counts were corrected.
    package var corrected = 0
    /// Chunks that a manifest names although their deletion was authorised. There must be none.
    package var lost = 0

    package init(asOf: LogIndex, chunks: UInt64, references: UInt64) {
        self.asOf = asOf
        self.chunks = chunks
        self.references = references
    }
}

package struct AuditCounters: Sendable {
    package let audits: Counter
    package let corrected: Counter
    package let disbelieved: Counter
    package let lost: Counter

    package init(_ registry: MetricsRegistry) {
        self.audits = registry.counter(
            "holdfast_audits_total",
            help: "Whole audits of the references of a group that this node led.")
        self.corrected = registry.counter(
            "holdfast_audit_chunks_corrected_total",
            help: "Chunks whose count of references was off and was corrected.")
        self.disbelieved = registry.counter(
            "holdfast_audit_chunks_disbelieved_total",
            help: "Chunks whose count was left alone because an audit found too many too high.")
        self.lost = registry.counter(
            "holdfast_audit_chunks_lost_total",
            help: "Chunks that a manifest names and whose deletion was authorised: must be 0.")
    }
}
