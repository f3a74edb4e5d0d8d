// Makes a memtable remember where it last inserted a key with each prefix.
//
// An insert otherwise searches the whole skip list, with some thirty comparisons and several cache
// misses. With a hint, the search begins at the previous key that had the same prefix.
//
// Older releases of RocksDB also use the hints for range deletions, which have a skip list of their
// own. That links the two lists, and Debian's build aborts. So no key gets a hint while a batch
// with a range deletion is being written. The count of those is global, because one writer's
// thread may insert another's batch. Replaying a write-ahead log would bypass it, so a database
// that has one must not use hints.
#include "CRocksDBShim.h"
#include "Wrapped.h"

#include <atomic>
#include <memory>

#include <rocksdb/slice_transform.h>

namespace {

std::atomic<int> range_deletions_in_progress{0};

class HintPrefix final : public rocksdb::SliceTransform {
  public:
    explicit HintPrefix(size_t bytes) : bytes(bytes) {}

    const char *Name() const override { return "holdfast.HintPrefix"; }

    bool InDomain(const rocksdb::Slice &key) const override {
        return key.size() >= bytes && range_deletions_in_progress == 0;
    }

    rocksdb::Slice Transform(const rocksdb::Slice &key) const override {
        return rocksdb::Slice(key.data(), bytes);
    }

  private:
    const size_t bytes;
};

}  // namespace

void holdfast_rocksdb_hint_inserts(rocksdb_options_t *options, size_t prefix_bytes) {
    options->rep.memtable_insert_with_hint_prefix_extractor =
        std::make_shared<HintPrefix>(prefix_bytes);
}

void holdfast_rocksdb_write(
    rocksdb_t *database, const rocksdb_writeoptions_t *options, rocksdb_writebatch_t *batch,
    char **error) {
    const bool deletes_range = batch->rep.HasDeleteRange();
    if (deletes_range) range_deletions_in_progress += 1;
    rocksdb_write(database, options, batch, error);
    if (deletes_range) range_deletions_in_progress -= 1;
}
