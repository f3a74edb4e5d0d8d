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
