// Counts the reads of tables that fail on each thread. `RocksCursor` explains why.
#include "CRocksDBShim.h"
#include "Wrapped.h"

#include <memory>

#include <rocksdb/statistics.h>
#include <rocksdb/version.h>

// Later releases report every failure themselves. They also look up blocks that they may never
// read, so the count would be wrong there.
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 807

namespace {

thread_local uint64_t failed_reads = 0;

// RocksDB reports each event to its statistics on the thread where it happens. No event says that a
// block could not be read, but two imply it. A block that misses the cache is read, verified and
// decompressed, and then added to the cache, unless one of those steps fails.
//
// This needs a block cache without a strict limit, iterators that fill it, and no mapped files.
// Filters are left out, because an iterator doesn't need them, and a table opens without its own.
class FailedReadCounter final : public rocksdb::Statistics {
  public:
    FailedReadCounter() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

    void recordTick(uint32_t ticker, uint64_t count) override {
        switch (ticker) {
        case rocksdb::NO_FILE_ERRORS:  // A table could not be opened.
        case rocksdb::BLOCK_CACHE_INDEX_MISS:
        case rocksdb::BLOCK_CACHE_DATA_MISS: failed_reads += count; break;
        case rocksdb::BLOCK_CACHE_INDEX_ADD:
        case rocksdb::BLOCK_CACHE_DATA_ADD: failed_reads -= count; break;
        default: break;
        }
    }

    const char *Name() const override { return "FailedReadCounter"; }
    uint64_t getTickerCount(uint32_t) const override { return 0; }
    uint64_t getAndResetTickerCount(uint32_t) override { return 0; }
    void setTickerCount(uint32_t, uint64_t) override {}
    bool HistEnabledForType(uint32_t) const override { return false; }
    void histogramData(uint32_t, rocksdb::HistogramData *) const override {}
    void reportTimeToHistogram(uint32_t, uint64_t) override {}
    void recordInHistogram(uint32_t, uint64_t) override {}
};

}  // namespace

void holdfast_rocksdb_count_failed_reads(rocksdb_options_t *options) {
    options->rep.statistics = std::make_shared<FailedReadCounter>();
}

uint64_t holdfast_rocksdb_failed_reads(void) { return failed_reads; }

#else

void holdfast_rocksdb_count_failed_reads(rocksdb_options_t *) {}

uint64_t holdfast_rocksdb_failed_reads(void) { return 0; }

#endif
