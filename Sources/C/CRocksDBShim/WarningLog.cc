#include "CRocksDBShim.h"
#include "Wrapped.h"

#include <algorithm>
#include <cstdarg>
#include <cstdio>
#include <ctime>
#include <memory>
#include <mutex>
#include <string>

#include <fcntl.h>
#include <unistd.h>

#include <rocksdb/env.h>

namespace {

// Appends RocksDB's warnings and errors to a file, and drops those that can't be written.
//
// Before release 8.3, RocksDB's own logger keeps using its file after a failed write
// (facebook/rocksdb#11314), which fails an assertion in Debian's build. So a flush that finds the
// disk full would abort the process by logging that.
class WarningLog final : public rocksdb::Logger {
  public:
    WarningLog(std::string path, size_t max_bytes)
        : Logger(rocksdb::InfoLogLevel::WARN_LEVEL), path_(std::move(path)),
          max_bytes_(max_bytes) {}

    // The header lists every option of every family, at each opening.
    void LogHeader(const char *, va_list) override {}

    using Logger::Logv;
    void Logv(const char *format, va_list arguments) override {
        char line[2048];
        const time_t now = time(nullptr);
        tm parts;
        size_t count = strftime(line, sizeof line, "%FT%TZ ", gmtime_r(&now, &parts));
        count += std::max(0, vsnprintf(line + count, sizeof line - count, format, arguments));
        count = std::min(count, sizeof line - 1);
        if (line[count - 1] != '\n') line[count++] = '\n';

        // Warnings are rare, so the file doesn't keep a descriptor.
        const std::lock_guard<std::mutex> lock(mutex_);
        const int file = open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
        if (file < 0) return;
        if (write(file, line, count) > 0 && lseek(file, 0, SEEK_CUR) > off_t(max_bytes_)) {
            rename(path_.c_str(), (path_ + ".old").c_str());
        }
        close(file);
    }

  private:
    const std::string path_;
    const size_t max_bytes_;
    std::mutex mutex_;
};

}  // namespace

void holdfast_rocksdb_log_warnings(rocksdb_options_t *options, const char *path, size_t max_bytes) {
    options->rep.info_log = std::make_shared<WarningLog>(path, max_bytes);
}
