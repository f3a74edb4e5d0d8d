// The layout is that of TIFF 6.0 §2 and Exif 2.32 §4.6. libexif would read neither Apple's
// directory nor anything beyond 64 KiB, where TIFF and raw files may have theirs.
#define _GNU_SOURCE
#include "Exif.h"
#include <string.h>

/// Compressed pixels can look like a header, so several are tried.
static const int max_headers = 16;
static const size_t max_value_bytes = 200;

enum type { ASCII = 2, LONG = 4, RATIONAL = 5, UNDEFINED = 7, DIRECTORY = 13 };

/// The bytes to which offsets refer.
struct block {
    const uint8_t *start;
    size_t count;
    bool is_big_endian;
};

/// Returns the integer of `size` bytes at `offset`, or 0 if it lies outside the block.
static size_t integer(struct block block, size_t offset, size_t size) {
    size_t value = 0;
    for (size_t i = 0; i < size && offset + size <= block.count; i++)
        value = value << 8 | block.start[offset + (block.is_big_endian ? i : size - 1 - i)];
    return value;
}

/// Returns the value of a tag in the directory at an offset. It is empty if there is none.
static struct block find(struct block block, size_t directory, unsigned tag, enum type type) {
    size_t entry_count = directory == 0 ? 0 : integer(block, directory, 2);
    size_t unit = type == RATIONAL ? 8 : type == LONG || type == DIRECTORY ? 4 : 1;
    for (size_t i = 0, entry = directory + 2; i < entry_count; i++, entry += 12) {
        if (integer(block, entry, 2) != tag || integer(block, entry + 2, 2) != type) continue;
        size_t count = integer(block, entry + 4, 4) * unit;
        size_t offset = count <= 4 ? entry + 8 : integer(block, entry + 8, 4);
        if (offset + count <= block.count)
            return (struct block){block.start + offset, count, block.is_big_endian};
    }
    return (struct block){block.start, 0, false};
}

static size_t subdirectory(struct block block, size_t directory, unsigned tag) {
    size_t offset = integer(find(block, directory, tag, LONG), 0, 4);
    return offset != 0 ? offset : integer(find(block, directory, tag, DIRECTORY), 0, 4);
}

void write_tag(FILE *out, const char *name, const void *value, size_t count) {
    size_t end = 0;
    while (end < count && end < max_value_bytes && ((const uint8_t *)value)[end] >= ' ') end++;
    if (end > 0) fprintf(out, "%s: %.*s\n", name, (int)end, (const char *)value);
}

static void write_text(FILE *out, const char *name, struct block value) {
    write_tag(out, name, value.start, value.count);
}

/// Cameras without a fix write zeros for degrees, minutes and seconds.
static bool is_set(struct block angle) {
    return integer(angle, 0, 4) || integer(angle, 8, 4) || integer(angle, 16, 4);
}

static void describe_block(struct block block, FILE *out) {
    size_t root = integer(block, 4, 4);
    size_t exif = subdirectory(block, root, 0x8769), gps = subdirectory(block, root, 0x8825);
    write_text(out, "exif-ifd2-DateTimeOriginal", find(block, exif, 0x9003, ASCII));
    write_text(out, "exif-ifd2-DateTimeDigitized", find(block, exif, 0x9004, ASCII));
    write_text(out, "exif-ifd0-DateTime", find(block, root, 0x132, ASCII));
    write_text(out, "exif-ifd0-Make", find(block, root, 0x10f, ASCII));
    write_text(out, "exif-ifd0-Model", find(block, root, 0x110, ASCII));
    if (is_set(find(block, gps, 2, RATIONAL)) || is_set(find(block, gps, 4, RATIONAL)))
        fputs(HAS_LOCATION, out);
    // Apple's private data has its name, a version, the byte order, and then a directory.
    struct block note = find(block, exif, 0x927c, UNDEFINED);
    if (note.count < 14 || memcmp(note.start, "Apple iOS", 10) != 0) return;
    note.is_big_endian = note.start[12] == 'M';
    write_text(out, "content-identifier", find(note, 14, 0x11, ASCII));
}

/// Writes the wall-clock time of an XMP property, which is `name>value` or `name="value"`.
static void write_xmp_date(FILE *out, struct bytes file, const char *name) {
    enum { length = sizeof "2000-01-01T00:00:00" - 1 };
    const char *value = memmem(file.start, file.count, name, strlen(name));
    if (!value) return;
    value += strlen(name);
    if ((const char *)file.start + file.count - value < 2 + length) return;
    char date[length + 1] = {0};
    memcpy(date, value + (*value == '=' ? 2 : 1), length);
    if (strspn(date, "0123456789-T:") == length) fprintf(out, "date: %s\n", date);
}

void describe_exif(struct bytes file, FILE *out) {
    // Every container embeds the same block, so searching for its header serves them all.
    long position = ftell(out);
    int headers = 0;
    for (size_t i = 0; i + 8 <= file.count && headers < max_headers; i++) {
        const uint8_t *start = (const uint8_t *)file.start + i;
        if (*start != 'I' && *start != 'M') continue;
        if (memcmp(start, *start == 'I' ? "II*\0" : "MM\0*", 4) != 0) continue;
        describe_block((struct block){start, file.count - i, *start == 'M'}, out);
        if (ftell(out) != position) break;
        headers++;
    }
    // Editors may keep the date and the position only in XMP.
    write_xmp_date(out, file, "exif:DateTimeOriginal");
    write_xmp_date(out, file, "photoshop:DateCreated");
    static const char latitude[] = "exif:GPSLatitude";
    if (memmem(file.start, file.count, latitude, strlen(latitude))) fputs(HAS_LOCATION, out);
}
