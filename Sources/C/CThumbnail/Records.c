#define _GNU_SOURCE
#include "Records.h"
#include <endian.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

struct bytes map_file(int file) {
    off_t size = lseek(file, 0, SEEK_END);
    void *start = size > 0 ? mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, file, 0) : MAP_FAILED;
    return start == MAP_FAILED ? (struct bytes){"", 0} : (struct bytes){start, (size_t)size};
}

bool write_record(struct bytes record) {
    uint32_t count = htole32((uint32_t)record.count);
    return fwrite(&count, sizeof count, 1, stdout) == 1
        && fwrite(record.start, 1, record.count, stdout) == record.count && fflush(stdout) == 0;
}

enum status refuse(const char *word) {
    char text[32];
    snprintf(text, sizeof text, "!%s", word);
    return write_record((struct bytes){text, strlen(text)}) ? DONE : FAILED;
}
