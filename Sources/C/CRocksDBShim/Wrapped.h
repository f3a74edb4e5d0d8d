// What the shim's files share: the C++ objects behind the C API's types, and its way to fail.
#ifndef HOLDFAST_CROCKSDB_WRAPPED_H
#define HOLDFAST_CROCKSDB_WRAPPED_H

#include <cstring>

#include <rocksdb/db.h>
#include <rocksdb/options.h>

// The C API's types are opaque, with no accessor for what they wrap. These definitions match
// RocksDB's c.cc in every release so far. The tests of RocksStore fail if that changes.
struct rocksdb_t {
    rocksdb::DB *rep;
};
struct rocksdb_column_family_handle_t {
    rocksdb::ColumnFamilyHandle *rep;
};
struct rocksdb_options_t {
    rocksdb::Options rep;
};

inline void report(const rocksdb::Status &status, char **error) {
    if (!status.ok() && *error == nullptr) *error = strdup(status.ToString().c_str());
}

#endif
