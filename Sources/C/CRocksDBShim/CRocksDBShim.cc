#include "CRocksDBShim.h"
#include "Wrapped.h"

#include <algorithm>
#include <memory>

#include <rocksdb/convenience.h>
#include <rocksdb/env.h>

void holdfast_rocksdb_sync_directory(const char *path, char **error) {
    std::unique_ptr<rocksdb::Directory> directory;
    rocksdb::Status status = rocksdb::Env::Default()->NewDirectory(path, &directory);
    if (status.ok()) status = directory->Fsync();
    report(status, error);
}

uint64_t holdfast_rocksdb_free_bytes(const char *path, char **error) {
    uint64_t bytes = 0;
    report(rocksdb::Env::Default()->GetFreeSpace(path, &bytes), error);
    return bytes;
}

int holdfast_rocksdb_supports_lz4(void) {
    const auto supported = rocksdb::GetSupportedCompressions();
    const auto end = supported.end();
    return std::find(supported.begin(), end, rocksdb::kLZ4Compression) != end;
}
