import Telemetry

/// Metrics for writes.
package final class WriteCounters: Sendable {
    package let objectsPut: Counter
    package let bytesPut: Counter
    package let bytesHashed: Counter
    package let partsPut: Counter
    package let objectsCopied: Counter
    package let bytesSaved: Counter
    package let uploadsCompleted: Counter
    package let uploadsAborted: Counter
    package let rowsWritten: Counter
    package let longBodiesAbandoned: Counter
    package let uploadsRefusedForMemory: Counter
    package let chunksEndedEarly: Counter
    package let uploadsOverdue: Counter
    package let lateCommits: Counter

    package init(_ registry: MetricsRegistry) {
        self.objectsPut = registry.counter(
            "holdfast_access_objects_put_total", help: "Objects stored.")
        self.bytesPut = registry.counter(
            "holdfast_access_bytes_put_total", help: "Object bytes stored.")
        self.bytesHashed = registry.counter(
            "holdfast_access_bytes_hashed_total",
            help: "Bytes of stored bodies, once for each pass of MD5 or SHA-256 over them.")
        self.partsPut = registry.counter(
            "holdfast_access_parts_put_total", help: "Parts of multipart uploads stored.")
        self.objectsCopied = registry.counter(
            "holdfast_access_objects_copied_total",
            help: "Objects copied by reference, within a bucket.")
        self.bytesSaved = registry.counter(
            "holdfast_access_bytes_saved_total",
            help: "Bytes saved by compression, before replication.")
        self.uploadsCompleted = registry.counter(
            "holdfast_access_uploads_completed_total", help: "Multipart uploads completed.")
        self.uploadsAborted = registry.counter(
            "holdfast_access_uploads_aborted_total", help: "Multipart uploads aborted by clients.")
        self.rowsWritten = registry.counter(
            "holdfast_access_rows_written_total",
            help: "Rows of chunks committed to implicit uploads of large bodies.")
        self.longBodiesAbandoned = registry.counter(
            "holdfast_access_long_bodies_abandoned_total",
            help: "Implicit uploads of large bodies that were aborted.")
        self.uploadsRefusedForMemory = registry.counter(
            "holdfast_access_uploads_refused_for_memory_total",
            help: "Uploads that timed out waiting for memory.")
        self.chunksEndedEarly = registry.counter(
            "holdfast_access_chunks_ended_early_total",
            help: "Chunks cut short to release memory.")
        self.uploadsOverdue = registry.counter(
            "holdfast_access_uploads_overdue_total",
            help: "Uploads that failed because a chunk stayed uncommitted for too long.")
        self.lateCommits = registry.counter(
            "holdfast_access_late_commits_total",
            help: "Commits refused because a chunk was marked for deletion or had lost holders.")
    }
}
