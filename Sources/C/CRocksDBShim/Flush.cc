// Flushes a database, also one that has no write-ahead log and has found its disk full.
//
// Such a database refuses writes, keeps its memtables, and looks for space every five seconds. Then
// it flushes them and resumes. Releases of RocksDB go wrong in two ways:
//
// - Before 8.7, a flush that succeeds while an error is pending may discard its tables and still
//   keep its memtables reserved (facebook/rocksdb#11872). No later flush can take those, so the
//   database never resumes, and closing it hangs. In 9.10, each such flush fails and pauses for a
//   second, and resuming waits for them all, so a caller that keeps trying prevents it. So no flush
//   may start while an error is pending.
// - Before 8.9, a database that has resumed still counts as stopped (facebook/rocksdb#11991). From
//   then on, `Flush` reports success as soon as it has queued the work, so a crash or even a close
//   loses rows that were declared durable. So we wait for the flush ourselves.
#include "CRocksDBShim.h"
#include "Wrapped.h"

#include <atomic>
#include <chrono>
#include <memory>
#include <thread>
#include <vector>

#include <rocksdb/listener.h>

namespace {

class FlushListener final : public rocksdb::EventListener {
  public:
    // Whether the database has ever had an error.
    std::atomic<bool> has_failed{false};
    // The last write that is in a table. Only one flush runs at a time, and it covers all families.
    std::atomic<rocksdb::SequenceNumber> flushed{0};

    void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status *error) override {
        using Severity = rocksdb::Status::Severity;
        has_failed = true;
        // If a compaction runs out of space, RocksDB goes on accepting writes, which start flushes.
        // So stop it, as it stops itself when a flush runs out of space.
        if (error->IsNoSpace() && error->severity() == Severity::kSoftError) {
            *error = rocksdb::Status(*error, Severity::kHardError);
        }
    }

    void OnFlushCompleted(rocksdb::DB *, const rocksdb::FlushJobInfo &job) override {
        if (job.largest_seqno > flushed) flushed = job.largest_seqno;
    }
};

// Returns the error with which a database refuses writes. Only a write tells, even an empty one.
rocksdb::Status pending_error(rocksdb::DB *database) {
    rocksdb::WriteBatch nothing;
    rocksdb::WriteOptions options;
    options.disableWAL = true;
    options.no_slowdown = true;
    const rocksdb::Status status = database->Write(options, &nothing);
    // A write that would have to wait for a compaction is incomplete, which is no error.
    return status.IsIncomplete() ? rocksdb::Status::OK() : status;
}

// Returns whether any memtable is waiting for its flush, or might be.
bool is_flushing(rocksdb::DB *database) {
    uint64_t count = 0;
    const auto &property = rocksdb::DB::Properties::kNumImmutableMemTable;
    return !database->GetAggregatedIntProperty(property, &count) || count > 0;
}

rocksdb::Status flush(
    rocksdb::DB *database, const std::vector<rocksdb::ColumnFamilyHandle *> &families) {
    rocksdb::FlushOptions options;
    options.wait = true;
    // A flush that waits until it would not stall writers could wait indefinitely.
    options.allow_write_stall = true;
    const auto listeners = database->GetDBOptions().listeners;
    if (listeners.empty()) return database->Flush(options, families);

    const auto &listener = static_cast<const FlushListener &>(*listeners.front());
    const rocksdb::SequenceNumber last = database->GetLatestSequenceNumber();
    // `Flush` would return the error too, but only after it has queued the work.
    rocksdb::Status status = pending_error(database);
    if (status.ok()) status = database->Flush(options, families);
    // Like `Flush`, this ends when the flush succeeds or fails. Under constant writes some memtable
    // may always be waiting, and with nothing to flush the listener hears nothing, so ask both.
    while (status.ok() && listener.has_failed && listener.flushed < last && is_flushing(database)) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        status = pending_error(database);
    }
    return status;
}

}  // namespace

void holdfast_rocksdb_guard_flushes(rocksdb_options_t *options) {
    options->rep.listeners = {std::make_shared<FlushListener>()};
}

void holdfast_rocksdb_flush_families(
    rocksdb_t *database, rocksdb_column_family_handle_t *const *families, size_t count,
    char **error) {
    std::vector<rocksdb::ColumnFamilyHandle *> handles;
    handles.reserve(count);
    for (size_t index = 0; index < count; index += 1) handles.push_back(families[index]->rep);
    report(flush(database->rep, handles), error);
}
