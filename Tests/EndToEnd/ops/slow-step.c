// Plants a slow step in a node, through LD_PRELOAD. The CRC-32 of bytes that begin with
// "SLOW-STEP N" takes N milliseconds of the thread's processor time.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static unsigned (*update)(unsigned, const char *, size_t);

__attribute__((constructor)) static void find(void) {
    update = dlsym(RTLD_NEXT, "crc32_gzip_refl");
}

static long used_milliseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

unsigned crc32_gzip_refl(unsigned crc, const char *bytes, size_t count) {
    if (count > 10 && memcmp(bytes, "SLOW-STEP ", 10) == 0 && memchr(bytes, '\n', count)) {
        long end = used_milliseconds() + atol(bytes + 10);
        while (used_milliseconds() < end) {}
    }
    return update(crc, bytes, count);
}
