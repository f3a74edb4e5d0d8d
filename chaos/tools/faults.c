// A library for LD_PRELOAD that makes one process's syncs fail or slow, and shifts its wall clock.
// `FaultLibrary` in ChaosKit compiles it, and controls it through the file named by CHAOS_CONTROL.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// The layout of the control file. `FaultLibrary.Field` lists the same fields in the same order.
static struct {
    _Atomic int64_t log_syncs_to_fail;
    _Atomic int64_t segment_syncs_to_fail;
    _Atomic int64_t sync_delay_milliseconds;
    _Atomic int64_t clock_offset_seconds;
    _Atomic int64_t affected_syncs;
} *control;

static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void map_control_file(void) {
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    const char *path = getenv("CHAOS_CONTROL");
    if (path == NULL) return;
    int file = open(path, O_RDWR | O_CLOEXEC);
    void *mapped = mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    close(file);
    control = mapped;
}

// Returns whether this sync must fail, and if so decrements `count`.
static int takes_failure(_Atomic int64_t *count, int file, const char *directory) {
    if (*count <= 0) return 0;
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) < 0 || !strstr(path, directory)) return 0;
    return atomic_fetch_sub(count, 1) > 0;
}

static int faulty_sync(long call, int file) {
    if (control == NULL) return syscall(call, file);
    if (takes_failure(&control->log_syncs_to_fail, file, "/meta/raft/") ||
        takes_failure(&control->segment_syncs_to_fail, file, "/chunks/segments/")) {
        control->affected_syncs++;
        errno = EIO;
        return -1;
    }
    int64_t delay = control->sync_delay_milliseconds;
    if (delay > 0) {
        usleep(delay * 1000);
        control->affected_syncs++;
    }
    return syscall(call, file);
}

int fsync(int file) { return faulty_sync(SYS_fsync, file); }

int fdatasync(int file) { return faulty_sync(SYS_fdatasync, file); }

int clock_gettime(clockid_t clock, struct timespec *time) {
    // Other libraries' constructors may run before ours.
    if (control == NULL) return syscall(SYS_clock_gettime, clock, time);
    int result = real_clock_gettime(clock, time);
    if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += control->clock_offset_seconds;
    return result;
}
