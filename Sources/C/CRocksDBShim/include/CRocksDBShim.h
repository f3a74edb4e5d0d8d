// Functions that RocksDB's C API (rocksdb/c.h, release 7.8) lacks. As in that API, a failure sets
// `*error` to a string that the caller frees with `rocksdb_free`; success leaves it unchanged.
#ifndef HOLDFAST_CROCKSDB_SHIM_H
#define HOLDFAST_CROCKSDB_SHIM_H

#include <rocksdb/c.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/// Flushes the column families together and waits for completion. With `atomic_flush`, either all
/// or none of them survive a crash. `rocksdb_flush` and `rocksdb_flush_cf` flush only one family,
/// even with `atomic_flush`, which would leave the families inconsistent.
void holdfast_rocksdb_flush_families(
    rocksdb_t *database, rocksdb_column_family_handle_t *const *families, size_t count,
    char **error);

/// Makes the flushes of a database without a write-ahead log safe on a full disk, as Flush.cc
/// explains. The options must get no other listener.
void holdfast_rocksdb_guard_flushes(rocksdb_options_t *options);

/// Makes a database that is opened with `options` contribute to `holdfast_rocksdb_failed_reads`.
void holdfast_rocksdb_count_failed_reads(rocksdb_options_t *options);

/// Returns a counter of the calling thread, which changes during a call of an iterator if a table
/// could not be opened or one of its blocks could not be read. Other calls may change it too. It is
/// always 0 with RocksDB 8.7 or later.
uint64_t holdfast_rocksdb_failed_reads(void);

/// Sends RocksDB's warnings and errors to the file `path`, and ignores failures to write it. Beyond
/// `max_bytes`, the file replaces the one with the suffix `.old`.
void holdfast_rocksdb_log_warnings(rocksdb_options_t *options, const char *path, size_t max_bytes);

/// Calls fsync on a directory to make its entries durable.
void holdfast_rocksdb_sync_directory(const char *path, char **error);

/// Returns the bytes available to this process on a directory's file system.
uint64_t holdfast_rocksdb_free_bytes(const char *path, char **error);

/// Returns whether the library was built with LZ4.
int holdfast_rocksdb_supports_lz4(void);

#ifdef __cplusplus
}
#endif

#endif
