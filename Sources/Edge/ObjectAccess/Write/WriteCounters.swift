import Telemetry

/// What this edge has stored.
package struct WriteCounters: Sendable {
    package let objectsPut: Counter
    package let bytesPut: Counter
    package let partsPut: Counter
    /// Copies inside one bucket, which move no bytes.
    package let objectsCopied: Counter
    /// How much smaller compression made the chunks; counts one copy of each.
    package let bytesSaved: Counter
    /// Chunks that were not stored, because their bucket had them.
    package let chunksShared: Counter
    /// Shared chunks that were stored again, because stores were about to delete them.
    package let sharedChunksCondemned: Counter
    package let uploadsCompleted: Counter
    package let uploadsAborted: Counter
    /// Rows of chunks that were committed while their body still arrived.
    package let rowsWritten: Counter
    /// Long bodies that failed after their first row was committed.
    package let longBodiesAbandoned: Counter
    package let uploadsRefusedForMemory: Counter
    /// Chunks that were cut short to release memory.
    package let chunksEndedEarly: Counter
    /// Uploads that failed because one of their chunks stayed unnamed for too long.
    package let uploadsOverdue: Counter
    /// Commits that groups refused because they named a condemned chunk.
    package let commitsCondemned: Counter

    package init(_ registry: MetricsRegistry) {
        self.objectsPut = registry.counter(
            "holdfast_access_objects_put_total", help: "Objects stored.")
        self.bytesPut = registry.counter(
            "holdfast_access_bytes_put_total", help: "Bytes of objects stored.")
        self.partsPut = registry.counter(
            "holdfast_access_parts_put_total", help: "Parts of uploads stored.")
        self.objectsCopied = registry.counter(
            "holdfast_access_objects_copied_total",
            help: "Objects copied without moving their bytes.")
        self.bytesSaved = registry.counter(
            "holdfast_access_bytes_saved_total",
            help: "Bytes that compressing frames took off one copy of what was stored.")
        self.chunksShared = registry.counter(
            "holdfast_access_chunks_shared_total",
            help: "Chunks that were not stored because their bucket had them.")
        self.sharedChunksCondemned = registry.counter(
            "holdfast_access_shared_chunks_condemned_total",
            help: "Shared chunks stored anew because they were about to be deleted.")
        self.uploadsCompleted = registry.counter(
            "holdfast_access_uploads_completed_total", help: "Uploads made objects.")
        self.uploadsAborted = registry.counter(
            "holdfast_access_uploads_aborted_total", help: "Uploads ended by their clients.")
        self.rowsWritten = registry.counter(
            "holdfast_access_rows_written_total",
            help: "Rows of chunks written down while their body was still arriving.")
        self.longBodiesAbandoned = registry.counter(
            "holdfast_access_long_bodies_abandoned_total",
            help: "Long bodies given up behind their first row.")
        self.uploadsRefusedForMemory = registry.counter(
            "holdfast_access_uploads_refused_for_memory_total",
            help: "Uploads refused because others held all memory for bodies.")
        self.chunksEndedEarly = registry.counter(
            "holdfast_access_chunks_ended_early_total",
            help: "Chunks ended before their size to give memory back.")
        self.uploadsOverdue = registry.counter(
            "holdfast_access_uploads_overdue_total",
            help: "Uploads given up because they took too long.")
        self.commitsCondemned = registry.counter(
            "holdfast_access_commits_condemned_total",
            help: "Commits refused because a chunk they name was condemned.")
    }
}
