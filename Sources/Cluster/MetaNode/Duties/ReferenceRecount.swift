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
/// wrongly marked for deletion. A manifest that the scan has missed looks like counts that are too
/// high, so those are lowered only after a second recount, of a view that another replica
/// confirms (`Witness`).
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

    func defaultPause() -> Duration {
        self.lead.timeUntilTurn(in: self.lead.settings.sweep.recountPeriod)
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
        let found = try await self.differences(in: state.store.snapshot(), of: state)
        let raised = found.corrections.filter { $0.delta > 0 }
        var left = found.corrections.count
        do {
            // Raising a count may be urgent, so it waits for no witness unless it creates a row.
            try await OrphanWitness.confirmAbsence(
                among: raised.map(\.key), in: self.lead.group, on: self.lead.meta)
            await self.correct(raised, asOf: found.asOf)
            left -= raised.count
            if left > 0 { try await self.lower() }
        } catch  where error is Witness.Objection || error is GroupRefusal {
            self.lead.reports.recount.skipped.add(UInt64(left))
            self.lead.logger.error(
                "recount leaves wrong reference counts",
                ["group": "\(self.lead.group)", "chunks": "\(left)", "reason": "\(error)"])
        }
        self.lead.reports.recount.recounts.add()
    }

    /// Recounts a view that has a witness, and lowers the counts that are too high there.
    private func lower() async throws {
        let witness = try await Witness.open(
            RowInterval.all, of: self.lead.group, on: self.lead.meta)
        await witness.run()
        _ = try witness.result?.get()
        // A cross-check misses a manifest that no row names, such as a part of an S3 upload. That
        // could cost a file, while a count that stays too high only costs space.
        guard witness.supporters.count > 1 else {
            throw Witness.Objection.unavailable("no other replica can be asked")
        }
        let found = try await self.differences(in: witness.view, of: witness.state, witness)
        let lowered = found.corrections.filter { $0.delta < 0 }
        guard lowered.count <= Self.maxLowered else {
            throw Witness.Objection.contradicted("\(lowered.count) counts are too high")
        }
        await self.correct(lowered, asOf: found.asOf)
    }

    /// Recounts the parts whose sums differ, and divides those whose tally doesn't fit in memory.
    private func differences(
        in snapshot: any OrderedSnapshot, of state: GroupState, _ witness: Witness? = nil
    ) async throws -> (corrections: [CorrectReferences.Correction], asOf: LogIndex) {
        let view = CatalogView(snapshot)
        let asOf = try await self.lead.blocking { () throws(StoreError) in
            try view.applied()?.index ?? .zero
        }
        var parts = try await self.scan(view, of: state, witness, ReferenceSums()).differing
        var corrections: [CorrectReferences.Correction] = []
        while !parts.isEmpty, corrections.count < Self.correctionsPerRecount {
            let part = parts.removeFirst()
            let tally = try await self.scan(
                view, of: state, witness, ReferenceTally(part, limit: Self.chunksPerTally))
            corrections += try await self.lead.blocking { () throws(StoreError) in
                try tally.corrections(in: view)
            }
            guard tally.isOverfull, part.isDivisible else { continue }
            let sums = try await self.scan(view, of: state, witness, ReferenceSums(within: part))
            parts = sums.differing + parts
        }
        return (Array(corrections.prefix(Self.correctionsPerRecount)), asOf)
    }

    private func scan<Count: ReferenceCounting & Sendable>(
        _ view: CatalogView, of state: GroupState, _ witness: Witness?, _ count: Count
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
        _ = try await witness?.confirms(scan.digest, in: [CatalogFamilies.manifests])
        return count
    }

    private func correct(_ corrections: [CorrectReferences.Correction], asOf: LogIndex) async {
        guard let first = corrections.first else { return }
        self.lead.logger.error(
            "recount found wrong reference counts",
            [
                "group": "\(self.lead.group)", "chunks": "\(corrections.count)",
                "lowered": "\(corrections.count { $0.delta < 0 })", "first": "\(first.key)",
            ])
        let correct = CorrectReferences(asOf: asOf, chunks: corrections)
        let results = await self.lead.propose([AnyCommand(correct)])
        let verdicts = results?.first?.read(as: CorrectReferences.Outcome.self)?.verdicts ?? []
        let (counters, lostCount) = (self.lead.reports.recount, verdicts.count { $0 == .lost })
        counters.corrected.add(UInt64(verdicts.count { $0 == .done }))
        counters.lost.add(UInt64(lostCount))
        guard let place = verdicts.firstIndex(of: .lost) else { return }
        self.lead.logger.error(
            "objects reference deleted chunks",
            [
                "group": "\(self.lead.group)", "chunks": "\(lostCount)",
                "first": "\(corrections[place].key)",
            ])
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
            help:
                "Wrong counts that a recount left, because they were too many or had no witness."
        )
        self.lost = registry.counter(
            "holdfast_recount_chunks_lost_total",
            help: "Referenced chunks whose deletion had been authorized. Must be 0.")
    }
}
