import Telemetry

/// Metrics for an edge's calls to stores.
package struct StoreCounters: Sendable {
    package let calls: Counter
    package let handoffWrites: Counter
    package let refusedFull: Counter
    package let streams: Counter
    package let streamFallbacks: Counter
    package let hedgedReads: Counter
    package let hedgesDenied: Counter
    package let copiesOverdue: Counter
    package let copiesFailed: Counter
    package let copiesNeedingRepair: Counter
    package let chunksFoundByRow: Counter
    package let degradedReads: Counter
    package let framesRefused: Counter
    package let framesCorrupt: Counter
    package let badCopiesReported: Counter
    package let badCopiesNotReported: Counter

    package init(_ registry: MetricsRegistry) {
        self.calls = registry.counter(
            "holdfast_access_store_calls_total",
            help: "Calls to stores, each of which writes or reads one or more chunks.")
        self.handoffWrites = registry.counter(
            "holdfast_access_handoff_writes_total",
            help: "Copies written to a fallback store instead of the assigned one.")
        self.refusedFull = registry.counter(
            "holdfast_access_refused_full_total", help: "Chunks refused for lack of disk space.")
        self.streams = registry.counter(
            "holdfast_access_streams_total", help: "Copies chosen for reading a chunk's slices.")
        self.streamFallbacks = registry.counter(
            "holdfast_access_stream_fallbacks_total",
            help: "Slices read again because the chosen copy was slow or failed.")
        self.hedgedReads = registry.counter(
            "holdfast_access_hedged_reads_total",
            help: "Hedged reads sent because a store was slow.")
        self.hedgesDenied = registry.counter(
            "holdfast_access_hedges_denied_total",
            help: "Hedged reads not sent because the hedge budget was exhausted.")
        self.copiesOverdue = registry.counter(
            "holdfast_access_copies_overdue_total",
            help: "Reads of a copy that timed out and were sent to another store.")
        self.copiesFailed = registry.counter(
            "holdfast_access_copies_failed_total", help: "Copies that could not be read.")
        self.copiesNeedingRepair = registry.counter(
            "holdfast_access_copies_needing_repair_total", help: "Copies found missing or corrupt.")
        self.chunksFoundByRow = registry.counter(
            "holdfast_access_chunks_found_by_row_total",
            help: "Chunks looked up in the catalog because their copies had moved.")
        self.degradedReads = registry.counter(
            "holdfast_access_degraded_reads_total",
            help: "Reads that were decoded from other fragments, because one was bad or slow.")
        self.framesRefused = registry.counter(
            "holdfast_access_frames_refused_total",
            help: "Frames with an invalid authentication tag.")
        self.framesCorrupt = registry.counter(
            "holdfast_access_frames_corrupt_total",
            help: "Frames that failed their checksum on a store's disk.")
        self.badCopiesReported = registry.counter(
            "holdfast_access_bad_copies_reported_total", help: "Bad copies reported for repair.")
        self.badCopiesNotReported = registry.counter(
            "holdfast_access_bad_copies_not_reported_total",
            help: "Reports of bad copies that were dropped or failed.")
    }
}
