#include "Tiff.h"
#include <string.h>

/// More than the web app shows, so that it can say that pages are missing.
enum { max_directories = 20000 };
/// The tag NewSubfileType, and its bits for a reduced copy and for a mask (TIFF 6.0, section 8).
enum { subfile_type = 254, not_a_page = 1 | 4, type_short = 3 };

/// Reads an integer in the file's byte order, or returns 0 if it lies outside the file.
static uint64_t integer(struct bytes file, uint64_t offset, size_t size) {
    const uint8_t *bytes = file.start;
    if (offset > file.count || size > file.count - offset) return 0;
    uint64_t value = 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | bytes[offset + (bytes[0] == 'M' ? i : size - 1 - i)];
    return value;
}

bool is_tiff(struct bytes file) {
    return file.count >= 8 && (!memcmp(file.start, "II", 2) || !memcmp(file.start, "MM", 2));
}

int count_tiff_pages(struct bytes file, int64_t number, int *directory) {
    static uint64_t seen[max_directories];
    bool is_big = integer(file, 2, 2) == 43;
    size_t word = is_big ? 8 : 4, count_bytes = is_big ? 8 : 2, entry_bytes = 4 + 2 * word;
    uint64_t offset = integer(file, word, word);
    int pages = 0;
    for (int index = 0; index < max_directories && offset != 0; index++) {
        for (int i = 0; i < index; i++)
            if (seen[i] == offset) return pages;
        seen[index] = offset;
        // Entries are sorted by tag, and this is the lowest.
        uint64_t first = offset + count_bytes;
        size_t size = integer(file, first + 2, 2) == type_short ? 2 : 4;
        bool is_page = index == 0 || integer(file, first, 2) != subfile_type
            || !(integer(file, first + 4 + word, size) & not_a_page);
        if (is_page && ++pages == number) *directory = index;
        offset = integer(file, first + integer(file, offset, count_bytes) * entry_bytes, word);
    }
    return pages;
}
