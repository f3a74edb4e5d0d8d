// Counts a process's allocations, through LD_PRELOAD and tcmalloc's hook. The count is the eight
// bytes of the file $MALLOC_COUNTS/PID. A program without tcmalloc gets no file.
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

// The hook sees malloc, all its variants and C++'s new, and a realloc that moves its block.
__attribute__((weak)) int MallocHook_AddNewHook(void (*hook)(const void *block, size_t size));

static _Atomic uint64_t *count;

static void allocated(const void *block, size_t size) {
    atomic_fetch_add_explicit(count, 1, memory_order_relaxed);
}

__attribute__((constructor)) static void install(void) {
    const char *directory = getenv("MALLOC_COUNTS");
    if (!directory || !MallocHook_AddNewHook) return;
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%d", directory, getpid());
    int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0 || ftruncate(file, sizeof *count) != 0) abort();
    count = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
    if (count == MAP_FAILED || !MallocHook_AddNewHook(allocated)) abort();
}
