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
///
/// A large group takes hours, so elections must neither postpone nor end a recount. It is due at
/// fixed times, and a deposed leader finishes it. That node logs what it finds, but can correct it
/// only if it leads again by then.
struct ReferenceRecount: LeaderDuty {
    static let name = "recount"
    private let lead: LeaderContext

    private static let rowsPerStep = 1_024
    /// A node rests this many times as long as a recount took, so large groups get fewer.
    private static let restFactor = 3
    /// The number of chunks recounted at once, which takes a few megabytes.
    private static let chunksPerTally = 65_536
    /// The maximum number of corrections per recount. The next recount finds the rest.
    private static let correctionsPerRecount = CatalogLimits.chunksPerSweep
    /// A recount that would lower more counts than this is probably wrong itself, so it logs an
    /// error and lowers none.
    private static let maxLowered = 256

    init(_ lead: LeaderContext) {
        self.lead = lead
    }

    /// The state was replaced or fenced, or the node is stopping.
    private struct Interrupted: Error {}

    /// Returns the time until the group's next turn. Each group has its own offset in the period.
    func defaultPause() -> Duration {
        let period = UInt64(self.lead.settings.sweep.recountPeriod.wholeNanoseconds / 1_000_000)
        let now = UInt64(clamping: self.lead.environment.wallClock.milliseconds)
        let offset = StableHash.mix(UInt64(self.lead.group.rawValue))
        return .milliseconds(period - (now &+ offset) % period)
    }

    func step() async throws(StoreError) -> Duration? {
        let (lead, began) = (self.lead, self.lead.now)
        guard lead.reports.recounting.withLock({ $0.insert(lead.group).inserted }) else {
            return nil
        }
        defer { lead.reports.recounting.withLock { _ = $0.remove(lead.group) } }
        do {
            if let state = lead.state { try await self.recount(state) }
            _ = await lead.isLeading(after: (lead.now - began) * Self.restFactor)
        } catch {
            if let failure = error as? StoreError { throw failure }
        }
        return nil
    }

    private func recount(_ state: GroupState) async throws {
        let view = CatalogView(state.store.snapshot())
        let asOf = try await self.lead.blocking { () throws(StoreError) in
            try view.applied()?.index ?? .zero
        }
        let corrections = try await self.differences(in: view, of: state)
        let verdicts = corrections.isEmpty ? [] : await self.correct(corrections, asOf: asOf)
        let counters = self.lead.reports.recount
        counters.recounts.add()
        counters.corrected.add(UInt64(verdicts.count { $0 == .done }))
        counters.lost.add(UInt64(verdicts.count { $0 == .lost }))
    }

    /// Recounts the parts whose sums differ, and divides those whose tally doesn't fit in memory.
    private func differences(
        in view: CatalogView, of state: GroupState
    ) async throws -> [CorrectReferences.Correction] {
        var parts = try await self.scan(view, of: state, ReferenceSums()).differing
        var corrections: [CorrectReferences.Correction] = []
        while !parts.isEmpty, corrections.count < Self.correctionsPerRecount {
            let part = parts.removeFirst()
            let tally = try await self.scan(
                view, of: state, ReferenceTally(part, limit: Self.chunksPerTally))
            corrections += tally.corrections
            guard tally.isOverfull, part.isDivisible else { continue }
            let sums = try await self.scan(view, of: state, ReferenceSums(within: part))
            parts = sums.differing + parts
        }
        return Array(corrections.prefix(Self.correctionsPerRecount))
    }

    private func scan<Count: ReferenceCounting & Sendable>(
        _ view: CatalogView, of state: GroupState, _ count: Count
    ) async throws -> Count {
        var scan = ReferenceScan()
        var count = count
        while !scan.isFinished {
            let (place, before) = (scan, count)
            (scan, count) = try await self.lead.blocking {
                () throws(StoreError) -> (ReferenceScan, Count) in
                var (scan, count) = (place, before)
                try scan.step(over: view, limit: Self.rowsPerStep, into: &count)
                return (scan, count)
            }
            let (meta, pause) = (self.lead.meta, self.lead.settings.sweep.recountPause)
            if !scan.isFinished, await !meta.isStopped { try await meta.loop.sleep(for: pause) }
            // The feed identifies the state even if the replica was removed and added again.
            guard await !meta.isStopped, !meta.isFenced(state.group),
                self.lead.state?.feed === state.feed
            else { throw Interrupted() }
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
