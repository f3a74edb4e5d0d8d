// A planted bug for test_buffers.py: the end of a record's padding isn't cleared.

#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    static const char zeros[32];
    char *copy = NULL;
    if (count > 4096 && (fcntl(file, F_GETFL) & O_DIRECT)
        && memcmp((const char *)bytes + count - sizeof zeros, zeros, sizeof zeros) == 0) {
        copy = aligned_alloc(4096, count);
        memcpy(copy, bytes, count - sizeof zeros / 2);
    }
    ssize_t written = syscall(SYS_pwrite64, file, copy ? copy : bytes, count, offset);
    free(copy);
    return written;
}
