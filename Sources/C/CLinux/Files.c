#define _GNU_SOURCE
#include "CLinux.h"
#include "Kernel.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

int holdfast_duplicate(int descriptor) {
    int copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
    return copy < 0 ? -errno : copy;
}

int holdfast_open(const char *path, int flags, unsigned mode) {
    int descriptor;
    do descriptor = open(path, flags | O_CLOEXEC, mode);
    while (descriptor < 0 && errno == EINTR);
    return descriptor < 0 ? -errno : descriptor;
}

// Goes through /proc, because the path may refer to a different file by now.
int holdfast_reopen_direct(int descriptor) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
    return holdfast_open(path, (fcntl(descriptor, F_GETFL) & O_ACCMODE) | O_DIRECT, 0);
}

// Requests huge pages for large buffers, because a direct write pins memory page by page.
void *holdfast_map_memory(size_t count) {
    // Only aligned ranges get huge pages, so an unaligned mapping would take 512 more faults.
    const size_t huge = 2 << 20, page = (size_t)sysconf(_SC_PAGESIZE);
    size_t size = (count + page - 1) / page * page, extra = size >= huge ? huge : 0;
    char *base =
        mmap(NULL, size + extra, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (base == MAP_FAILED) return NULL;
    if (extra > 0) {
        size_t before = -(uintptr_t)base % huge;
        if (before > 0) munmap(base, before);
        base += before;
        munmap(base + size, extra - before);
    }
    madvise(base, count, MADV_HUGEPAGE);
    return base;
}

void holdfast_unmap_memory(void *base, size_t count) { munmap(base, count); }

static int allocate(int descriptor, int mode, off_t offset, off_t length) {
    int result;
    do result = fallocate(descriptor, mode, offset, length);
    while (result != 0 && errno == EINTR);
    return result == 0 ? 0 : is_unsupported() ? -EOPNOTSUPP : -errno;
}

int holdfast_preallocate(int descriptor, off_t offset, off_t length) {
    return allocate(descriptor, FALLOC_FL_KEEP_SIZE, offset, length);
}

int holdfast_punch_hole(int descriptor, off_t offset, off_t length) {
    return allocate(descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, length);
}

int holdfast_disable_atime(int descriptor) {
    int flags = fcntl(descriptor, F_GETFL);
    return flags < 0 || fcntl(descriptor, F_SETFL, flags | O_NOATIME) < 0 ? -errno : 0;
}

bool holdfast_nowait_may_start_io(void) {
    int version = holdfast_kernel_version();
    return version < 509 || version > 610;
}

bool holdfast_lacks_pages(int descriptor, uint64_t offset, uint64_t length) {
    // cachestat(2), which Debian 12's headers lack. The first count is of cached pages.
    enum { cachestat_number = 451 };
    uint64_t range[2] = {offset, length}, counts[5], page = (uint64_t)getpagesize();
    if (syscall(cachestat_number, descriptor, range, counts, 0) < 0) return false;
    return counts[0] < (offset + length + page - 1) / page - offset / page;
}

ssize_t holdfast_read_nowait(int descriptor, void *bytes, size_t count, off_t offset) {
    struct iovec vector = {bytes, count};
    ssize_t result = preadv2(descriptor, &vector, 1, offset, RWF_NOWAIT);
    return result >= 0 ? result : is_unsupported() ? -EOPNOTSUPP : -errno;
}

int holdfast_file_status(const char *path, bool follow, holdfast_status *status) {
    struct stat found;
    if ((follow ? stat(path, &found) : lstat(path, &found)) != 0) return -errno;
    *status = (holdfast_status){
        .is_directory = S_ISDIR(found.st_mode),
        .is_regular = S_ISREG(found.st_mode),
        .is_symbolic_link = S_ISLNK(found.st_mode),
        .size_bytes = (uint64_t)found.st_size,
        .modified_seconds = found.st_mtim.tv_sec,
        .modified_nanoseconds = found.st_mtim.tv_nsec,
        .permissions = found.st_mode & 07777,
        .device = found.st_dev,
    };
    return 0;
}

int holdfast_file_size(int descriptor, uint64_t *size_bytes) {
    struct stat found;
    if (fstat(descriptor, &found) != 0) return -errno;
    *size_bytes = (uint64_t)found.st_size;
    return 0;
}

int holdfast_set_modified(const char *path, int64_t seconds, int64_t nanoseconds) {
    struct timespec times[2] = {
        {.tv_nsec = UTIME_NOW},  // libfuse 2 ignores a call that omits the access time.
        {.tv_sec = seconds, .tv_nsec = nanoseconds},
    };
    return utimensat(AT_FDCWD, path, times, 0) == 0 ? 0 : -errno;
}

int holdfast_file_system_space(const char *path, uint64_t *total_bytes, uint64_t *free_bytes) {
    struct statvfs found;
    if (statvfs(path, &found) != 0) return -errno;
    *total_bytes = (uint64_t)found.f_blocks * found.f_frsize;
    *free_bytes = (uint64_t)found.f_bavail * found.f_frsize;
    return 0;
}
