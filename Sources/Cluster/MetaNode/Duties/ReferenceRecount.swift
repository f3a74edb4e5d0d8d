import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Periodically checks the reference counts of a data group's chunks against its manifests.
///
/// A recount reads one snapshot, at a bounded rate and in constant memory. It compares checksums
/// over partitions of the chunks, and recounts a partition that differs. Corrections are proposed
/// as deltas, which stay valid if the state has changed since. A count that falls to zero leads to
/// the usual deletion after the grace period. A count that rises also revives a chunk that was
/// wrongly marked for deletion.
struct ReferenceRecount: LeaderDuty {
    static let name = "recount"
    private let lead: LeaderContext
    private var periods: JitteredPeriods

    /// The rows per step and the pause between steps: about 40 MB/s with 4 KiB manifests.
    private static let rowsPerStep = 1_024
    private static let stepPause: Duration = .milliseconds(100)
    /// The number of chunks recounted at once, which takes a few megabytes.
    private static let chunksPerTally = 65_536
    /// The maximum number of corrections per recount. The next recount finds the rest.
    private static let correctionsPerRecount = CatalogLimits.chunksPerSweep
    /// A recount that would lower more counts than this is probably wrong itself, so it logs an
    /// error and lowers none.
    private static let maxLowered = 256

    init(_ lead: LeaderContext) {
        self.lead = lead
        self.periods = JitteredPeriods(lead.environment)
    }

    private enum RecountError: Error {
        /// The leadership ended or the node is stopping.
        case over
        case store(StoreError)
    }

    mutating func defaultPause() -> Duration {
        self.periods.next(of: self.lead.settings.sweep.recountPeriod)
    }

    mutating func step() async throws(StoreError) -> Duration? {
        do throws(RecountError) {
            if let state = self.lead.state {
                self.lead.reports.recounted(try await self.recount(state))
            }
        } catch {
            if case .store(let failure) = error { throw failure }
        }
        return nil
    }

    private func recount(_ state: GroupState) async throws(RecountError) -> RecountResult {
        let view = CatalogView(state.store.snapshot())
        let asOf: LogIndex
        do throws(StoreError) {
            asOf = try await self.lead.blocking { () throws(StoreError) in
                try view.applied()?.index ?? .zero
            }
        } catch { throw .store(error) }
        let sums = try await self.scan(view, ReferenceSums())
        var result = RecountResult(
            asOf: asOf, chunks: sums.chunks, references: sums.references)
        var corrections: [CorrectReferences.Correction] = []
        for part in sums.differing where corrections.count < Self.correctionsPerRecount {
            corrections += try await self.differences(in: part, of: view)
        }
        corrections = Array(corrections.prefix(Self.correctionsPerRecount))
        guard !corrections.isEmpty else { return result }
        let verdicts = await self.correct(corrections, asOf: asOf)
        result.corrected = verdicts.count { $0 == .done }
        result.lost = verdicts.count { $0 == .lost }
        return result
    }

    /// Recounts a partition's chunks, narrowing it until the tally fits in memory.
    private func differences(
        in part: ReferencePart, of view: CatalogView
    ) async throws(RecountError) -> [CorrectReferences.Correction] {
        var part = part
        while true {
            let tally = try await self.scan(
                view, ReferenceTally(part, limit: Self.chunksPerTally))
            guard tally.isOverfull, let narrowed = part.narrowed else { return tally.corrections }
            part = narrowed
        }
    }

    private func scan<Count: ReferenceCounting & Sendable>(
        _ view: CatalogView, _ count: Count
    ) async throws(RecountError) -> Count {
        var scan = ReferenceScan()
        var count = count
        while !scan.isFinished {
            let (place, before) = (scan, count)
            do throws(StoreError) {
                (scan, count) = try await self.lead.blocking {
                    () throws(StoreError) -> (ReferenceScan, Count) in
                    var (scan, count) = (place, before)
                    try scan.step(over: view, limit: Self.rowsPerStep, into: &count)
                    return (scan, count)
                }
            } catch { throw .store(error) }
            guard await self.lead.isLeading else { throw .over }
            guard !scan.isFinished else { break }
            guard await self.lead.isLeading(after: Self.stepPause) else { throw .over }
        }
        return count
    }

    /// Proposes the plausible corrections and returns their verdicts.
    private func correct(
        _ corrections: [CorrectReferences.Correction], asOf: LogIndex
    ) async -> [ChunkVerdict] {
        let lowered = corrections.count { $0.delta < 0 }
        self.lead.logger.error(
            "recount found wrong reference counts",
            [
                "group": "\(self.lead.group)", "chunks": "\(corrections.count)",
                "lowered": "\(lowered)", "first": "\(corrections[0].key)",
            ])
        let isPlausible = lowered <= Self.maxLowered
        let accepted = isPlausible ? corrections : corrections.filter { $0.delta > 0 }
        self.lead.reports.recount.skipped.add(UInt64(corrections.count - accepted.count))
        guard !accepted.isEmpty else { return [] }
        let correct = CorrectReferences(asOf: asOf, chunks: accepted)
        let results = await self.lead.propose([AnyCommand(correct)])
        guard
            let verdicts = results?.first?.read(as: CorrectReferences.Outcome.self)?.verdicts
        else { return [] }
        if let place = verdicts.firstIndex(of: .lost) {
            self.lead.logger.error(
                "objects reference deleted chunks",
                [
                    "group": "\(self.lead.group)", "chunks": "\(verdicts.count { $0 == .lost })",
                    "first": "\(accepted[place].key)",
                ])
        }
        return verdicts
    }
}

/// The result of a group's last complete recount.
@Memberwise package struct RecountResult: Equatable, Sendable {
    /// The applied index of the recounted state.
    package let asOf: LogIndex
    package let chunks: UInt64
    package let references: UInt64
    /// The number of chunks whose count was corrected.
    package var corrected = 0
    /// The number of referenced chunks whose deletion had been authorized. Must be 0.
    package var lost = 0
}

/// The metrics of the reference recount.
package struct RecountCounters: Sendable {
    package let recounts: Counter
    package let corrected: Counter
    package let skipped: Counter
    package let lost: Counter

    package init(_ registry: MetricsRegistry) {
        self.recounts = registry.counter(
            "holdfast_recounts_total", help: "Reference recounts completed by this node.")
        self.corrected = registry.counter(
            "holdfast_recount_chunks_corrected_total",
            help: "Chunks whose reference count a recount corrected.")
        self.skipped = registry.counter(
            "holdfast_recount_corrections_skipped_total",
            help: "Corrections skipped because a recount would have lowered too many counts.")
        self.lost = registry.counter(
            "holdfast_recount_chunks_lost_total",
            help: "Referenced chunks whose deletion had been authorized. Must be 0.")
    }
}
