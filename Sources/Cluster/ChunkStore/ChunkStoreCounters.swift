import Telemetry

extension ChunkStore {
    /// The store's metrics.
    package struct Counters: Sendable {
        package let chunksStored: Counter
        package let bytesStored: Counter
        package let bytesCopied: Counter
        package let bytesChecksummed: Counter
        package let concurrentWrites: Counter
        package let syncs: Counter
        package let framesRead: Counter
        package let badFrames: Counter
        package let lookups: Counter
        package let cachedReads: Counter
        package let directReads: Counter
        package let refusedFull: Counter
        package let refusedOverloaded: Counter
        package let recordsRecovered: Counter
        package let recordsTorn: Counter
        package let indexRebuilds: Counter
        package let chunksDeleted: Counter
        package let bytesReclaimed: Counter
        package let segmentsCompacted: Counter
        package let bytesCompacted: Counter

        package init(_ registry: MetricsRegistry) {
            self.chunksStored = registry.counter(
                "holdfast_store_chunks_stored_total", help: "Chunks stored durably.")
            self.bytesStored = registry.counter(
                "holdfast_store_stored_bytes_total", help: "Encrypted bytes stored durably.")
            self.bytesCopied = registry.counter(
                "holdfast_store_copied_bytes_total",
                help: "Bytes copied to align them for direct I/O.")
            self.bytesChecksummed = registry.counter(
                "holdfast_store_checksummed_bytes_total",
                help: "Bytes whose checksums were verified to write them, or to serve a read.")
            self.concurrentWrites = registry.counter(
                "holdfast_store_concurrent_writes_total",
                help: "Records written concurrently with others of their commit.")
            self.syncs = registry.counter(
                "holdfast_store_syncs_total", help: "Syncs of segment files.")
            self.framesRead = registry.counter(
                "holdfast_store_frames_read_total", help: "Frames read intact.")
            self.badFrames = registry.counter(
                "holdfast_store_bad_frames_total", help: "Frames read with an invalid checksum.")
            self.lookups = registry.counter(
                "holdfast_store_lookups_total", help: "Index lookups for reading a record.")
            self.cachedReads = registry.counter(
                "holdfast_store_cached_reads_total",
                help: "Reads served from the page cache, without a disk's threads.")
            self.directReads = registry.counter(
                "holdfast_store_direct_reads_total",
                help: "First reads of new chunks that bypassed the page cache.")
            self.refusedFull = registry.counter(
                "holdfast_store_refused_full_total",
                help: "Chunks refused because the disk was full.")
            self.refusedOverloaded = registry.counter(
                "holdfast_store_refused_overloaded_total",
                help: "Chunks refused because the write queue was full.")
            self.recordsRecovered = registry.counter(
                "holdfast_store_records_recovered_total",
                help: "Records indexed from the segments at startup.")
            self.recordsTorn = registry.counter(
                "holdfast_store_records_torn_total",
                help: "Records with a bad frame found at startup.")
            self.indexRebuilds = registry.counter(
                "holdfast_store_index_rebuilds_total", help: "Index rebuilds at startup.")
            self.chunksDeleted = registry.counter(
                "holdfast_store_chunks_deleted_total", help: "Chunks deleted durably.")
            self.bytesReclaimed = registry.counter(
                "holdfast_store_reclaimed_bytes_total",
                help: "Disk space reclaimed from dead records.")
            self.segmentsCompacted = registry.counter(
                "holdfast_store_segments_compacted_total",
                help: "Sparse segments compacted and removed.")
            self.bytesCompacted = registry.counter(
                "holdfast_store_compacted_bytes_total", help: "Bytes rewritten by compaction.")
        }
    }
}
