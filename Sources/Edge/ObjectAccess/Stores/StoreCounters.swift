import Telemetry

/// How stores served this edge.
package struct StoreCounters: Sendable {
    /// Copies that were sent to stand-ins.
    package let handoffWrites: Counter
    /// Chunks for which too few stores had room.
    package let refusedFull: Counter
    package let hedgedReads: Counter
    package let hedgesDenied: Counter
    package let copiesOverdue: Counter
    package let copiesFailed: Counter
    package let copiesNeedingRepair: Counter
    /// Chunks whose copies had all moved since their manifest was written.
    package let chunksFoundByRow: Counter
    /// Frames whose authentication tag was wrong.
    package let framesRefused: Counter
    /// Frames whose checksum was wrong on the disk of a store.
    package let framesRotten: Counter
    package let badCopiesFiled: Counter
    package let badCopiesNotFiled: Counter

    package init(_ registry: MetricsRegistry) {
        self.handoffWrites = registry.counter(
            "holdfast_access_handoff_writes_total", help: "Copies sent to stand-ins for homes.")
        self.refusedFull = registry.counter(
            "holdfast_access_refused_full_total", help: "Chunks that too few stores had room for.")
        self.hedgedReads = registry.counter(
            "holdfast_access_hedged_reads_total", help: "Copies asked because another was late.")
        self.hedgesDenied = registry.counter(
            "holdfast_access_hedges_denied_total",
            help: "Late copies beside which none was asked, because the budget was spent.")
        self.copiesOverdue = registry.counter(
            "holdfast_access_copies_overdue_total",
            help: "Copies so late that another was asked in their place.")
        self.copiesFailed = registry.counter(
            "holdfast_access_copies_failed_total", help: "Copies that could not be read.")
        self.copiesNeedingRepair = registry.counter(
            "holdfast_access_copies_needing_repair_total", help: "Copies found missing or bad.")
        self.chunksFoundByRow = registry.counter(
            "holdfast_access_chunks_found_by_row_total",
            help: "Chunks whose row had to say where their copies are.")
        self.framesRefused = registry.counter(
            "holdfast_access_frames_refused_total", help: "Frames whose tag did not hold.")
        self.framesRotten = registry.counter(
            "holdfast_access_frames_rotten_total",
            help: "Frames whose checksum did not hold where they rest.")
        self.badCopiesFiled = registry.counter(
            "holdfast_access_bad_copies_filed_total", help: "Bad copies told to metadata.")
        self.badCopiesNotFiled = registry.counter(
            "holdfast_access_bad_copies_not_filed_total",
            help: "Bad copies that metadata could not be told of.")
    }
}
