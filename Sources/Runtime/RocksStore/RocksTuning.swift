import CRocksDB
import CRocksDBShim
import OrderedStorage

/// A store's limits on memory, disk and concurrency. A node has one logged store and several
/// unlogged ones, so an idle store must stay small.
struct RocksTuning: Equatable {
    /// The memtable size at which a family is flushed.
    var familyBufferBytes: Int
    /// The total size of all memtables that triggers a flush.
    var storeBufferBytes: Int
    /// The allocation unit of a memtable.
    var bufferBlockBytes: Int
    /// The number of memtables per family, including those being flushed, at which writes stall.
    var familyBuffers: Int32
    /// The size of the write-ahead log that forces a flush, or 0 if there is no log.
    var logBytes: Int
    /// Whether files are preallocated. This makes synced batches about 10% faster (4,480 per second
    /// instead of 3,960, with 32 pairs of 200 bytes each).
    var isPreallocated: Bool
    /// Whether flushed blocks are added to the cache. Recent writes are likely to be read next, and
    /// a cache miss goes to the blocking pool at twice the CPU cost of a hit.
    var isCachingFlushed: Bool
    /// The free space required to open a store. It covers a preallocated log and the files that
    /// RocksDB writes on opening, where a failure aborts the process.
    var openingBytes: UInt64

    /// The tuning for the Raft log. Most entries are truncated before they are flushed. The
    /// write-ahead log is short, because the group states hold the same data.
    static let logged = RocksTuning(
        familyBufferBytes: 16 << 20, storeBufferBytes: 32 << 20, bufferBlockBytes: 256 << 10,
        familyBuffers: 4, logBytes: 24 << 20,
        isPreallocated: true, isCachingFlushed: false, openingBytes: 64 << 20)

    /// The tuning for a group's state, whose unflushed writes are replayed from the Raft log after
    /// a crash.
    static let unlogged = RocksTuning(
        familyBufferBytes: 8 << 20, storeBufferBytes: 16 << 20, bufferBlockBytes: 64 << 10,
        familyBuffers: 4, logBytes: 0,
        isPreallocated: false, isCachingFlushed: true, openingBytes: 4 << 20)

    /// `isCachingFlushed` as a RocksDB option string (rocksdb/table.h).
    var cacheFilling: String {
        "prepopulate_block_cache=" + (self.isCachingFlushed ? "kFlushOnly" : "kDisable")
    }

    static func of(_ options: StoreOptions) -> RocksTuning {
        options.isLogged ? .logged : .unlogged
    }

    /// Ten bits per key filter out 99% of lookups for absent keys.
    static let bloomBitsPerKey = 10.0
    /// The number of files that a store keeps open by default.
    static let openFiles = 128
    static let blockBytes = 8 << 10
    static let infoLogBytes = 1 << 20
    /// The number of flush and compaction threads, shared by all stores.
    static let backgroundJobs: Int32 = 2

    /// The families in which most lookups find nothing, as for a new file's name and chunk. Their
    /// memtables have a Bloom filter of this share of their size, or ten bits for a small row.
    static let filteredFamilies = ["rows", "chunks"]
    static let memtableFilterShare = 0.01
}

/// Creates the RocksDB options for a store. The caller must destroy them.
func makeRocksOptions(
    _ options: StoreOptions, sharing cache: OpaquePointer
) throws(StoreError) -> OpaquePointer {
    let tuning = RocksTuning.of(options)
    guard let base = rocksdb_options_create(), let rocksOptions = rocksdb_options_create() else {
        throw .device("cannot allocate RocksDB options")
    }
    defer { rocksdb_options_destroy(base) }
    setTables(base, cache: cache)
    // The C API has no setters for these. RocksDB must not resume after an error: after a failed
    // fsync the page cache may not match the disk, and the process must exit.
    do throws(StoreError) {
        try rocksCall {
            rocksdb_get_options_from_string(
                base,
                "max_bgerror_resume_count=0;allow_fallocate=\(tuning.isPreallocated);"
                    + "block_based_table_factory={\(tuning.cacheFilling)}",
                rocksOptions, $0)
        }
    } catch {
        rocksdb_options_destroy(rocksOptions)
        throw error
    }
    rocksdb_options_set_create_if_missing(rocksOptions, 1)
    rocksdb_options_set_create_missing_column_families(rocksOptions, 1)
    rocksdb_options_set_paranoid_checks(rocksOptions, 1)
    holdfast_rocksdb_count_failed_reads(rocksOptions)
    setDurability(rocksOptions, isLogged: options.isLogged, logBytes: tuning.logBytes)
    setMemory(rocksOptions, tuning)
    setCompression(rocksOptions, isLogged: options.isLogged)
    setBackground(rocksOptions)
    return rocksOptions
}

/// Creates a family's options from those of its store. The caller must destroy them.
func makeFamilyOptions(of name: String, from store: OpaquePointer) -> OpaquePointer? {
    let rocksOptions = rocksdb_options_create_copy(store)
    if RocksTuning.filteredFamilies.contains(name) {
        rocksdb_options_set_memtable_whole_key_filtering(rocksOptions, 1)
        rocksdb_options_set_memtable_prefix_bloom_size_ratio(
            rocksOptions, RocksTuning.memtableFilterShare)
    }
    return rocksOptions
}

private func setDurability(_ rocksOptions: OpaquePointer, isLogged: Bool, logBytes: Int) {
    // Mode 0 accepts a torn tail, which was never acknowledged, and rejects damage elsewhere. The
    // default mode truncates at the damage, silently dropping synced batches.
    rocksdb_options_set_wal_recovery_mode(
        rocksOptions, Int32(rocksdb_tolerate_corrupted_tail_records_recovery))
    // A recycled log has old records after its tail, which mode 0 would treat as corruption.
    rocksdb_options_set_recycle_log_file_num(rocksOptions, 0)
    rocksdb_options_set_max_total_wal_size(rocksOptions, UInt64(logBytes))
    // Without a log, only atomic flushes keep a batch atomic across families.
    rocksdb_options_set_atomic_flush(rocksOptions, isLogged ? 0 : 1)
    if !isLogged { holdfast_rocksdb_guard_flushes(rocksOptions) }
}

private func setMemory(_ rocksOptions: OpaquePointer, _ tuning: RocksTuning) {
    rocksdb_options_set_write_buffer_size(rocksOptions, tuning.familyBufferBytes)
    rocksdb_options_set_db_write_buffer_size(rocksOptions, tuning.storeBufferBytes)
    rocksdb_options_set_arena_block_size(rocksOptions, tuning.bufferBlockBytes)
    rocksdb_options_set_max_write_buffer_number(rocksOptions, tuning.familyBuffers)
    rocksdb_options_set_level_compaction_dynamic_level_bytes(rocksOptions, 1)
    // A queue that has drained is a range of tombstones, which every poll of it would step over. So
    // compact a file as soon as half of any 32,768 consecutive entries are deletions.
    rocksdb_options_add_compact_on_deletion_collector_factory(rocksOptions, 32_768, 16_384)
}

private func setTables(_ rocksOptions: OpaquePointer, cache: OpaquePointer) {
    let tables = rocksdb_block_based_options_create()
    defer { rocksdb_block_based_options_destroy(tables) }
    rocksdb_block_based_options_set_block_cache(tables, cache)
    rocksdb_block_based_options_set_block_size(tables, RocksTuning.blockBytes)
    // Charge indexes and filters to the cache, or memory would grow with the data.
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(tables, 1)
    rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(tables, 1)
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(tables, 1)
    // Partition them, so that a cache miss reads 4 KiB, and not a table's whole filter and index.
    rocksdb_block_based_options_set_index_type(
        tables, Int32(rocksdb_block_based_table_index_type_two_level_index_search))
    rocksdb_block_based_options_set_partition_filters(tables, 1)
    rocksdb_block_based_options_set_format_version(tables, 5)
    rocksdb_block_based_options_set_filter_policy(
        tables, rocksdb_filterpolicy_create_bloom_full(RocksTuning.bloomBitsPerKey))
    rocksdb_options_set_block_based_table_factory(rocksOptions, tables)
}

private func setCompression(_ rocksOptions: OpaquePointer, isLogged: Bool) {
    // Log entries are short-lived, and their content is often compressed or encrypted already.
    let isCompressed = !isLogged && holdfast_rocksdb_supports_lz4() != 0
    rocksdb_options_set_compression(
        rocksOptions, Int32(isCompressed ? rocksdb_lz4_compression : rocksdb_no_compression))
}

private func setBackground(_ rocksOptions: OpaquePointer) {
    rocksdb_options_set_max_background_jobs(rocksOptions, RocksTuning.backgroundJobs)
    // Delete obsolete files in the background, not on the thread that releases a cursor.
    rocksdb_options_set_avoid_unnecessary_blocking_io(rocksOptions, 1)
    rocksdb_options_set_stats_dump_period_sec(rocksOptions, 0)
    rocksdb_options_set_stats_persist_period_sec(rocksOptions, 0)
    rocksdb_options_set_info_log_level(rocksOptions, 2)
    rocksdb_options_set_keep_log_file_num(rocksOptions, 2)
}
