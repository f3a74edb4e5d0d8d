#define _GNU_SOURCE
#include "Process.h"
#include "CThumbnail.h"
#include <endian.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

_Noreturn void holdfast_thumbnail_process(const char *job, int64_t number) {
    if (strcmp(job, "page") == 0) _exit(render_page(number));
    if (strcmp(job, "office") == 0) _exit(convert_office(number));
    if (strcmp(job, "pdf-text") == 0) _exit(extract_pdf_text());
    if (strcmp(job, "zip-text") == 0) _exit(extract_zip_text());
    _exit(create_thumbnails(job, number));
}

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
