#include "Orientation.h"
#include <stdbool.h>
#include <string.h>

/// The TIFF structure that holds Exif data.
struct tiff {
    const unsigned char *bytes;
    size_t count;
    bool is_little;
};

static unsigned number(const struct tiff *tiff, size_t at, size_t width) {
    if (at > tiff->count || tiff->count - at < width) return 0;
    unsigned value = 0;
    for (size_t i = 0; i < width; i++)
        value = value << 8 | tiff->bytes[at + (tiff->is_little ? width - 1 - i : i)];
    return value;
}

static int tiff_orientation(const unsigned char *bytes, size_t count) {
    struct tiff tiff = {.bytes = bytes, .count = count, .is_little = count > 0 && bytes[0] == 'I'};
    size_t directory = number(&tiff, 4, 4);
    unsigned entries = number(&tiff, directory, 2);
    for (unsigned i = 0; i < entries; i++) {
        size_t entry = directory + 2 + 12 * (size_t)i;
        if (number(&tiff, entry, 2) != 0x0112) continue;
        unsigned orientation = number(&tiff, entry + 8, 2);
        return orientation >= 1 && orientation <= 8 ? (int)orientation : 1;
    }
    return 1;
}

int jpeg_orientation(const unsigned char *bytes, size_t count) {
    size_t at = 2;
    while (count >= 4 && at <= count - 4 && bytes[at] == 0xff) {
        unsigned char marker = bytes[at + 1];
        size_t length = (size_t)bytes[at + 2] << 8 | bytes[at + 3];
        // Start of scan (0xda): all metadata precedes it.
        if (marker == 0xda || length < 2 || length > count - at - 2) return 1;
        const unsigned char *segment = bytes + at + 4;
        if (marker == 0xe1 && length >= 8 && memcmp(segment, "Exif\0", 6) == 0)
            return tiff_orientation(segment + 6, length - 8);
        at += 2 + length;
    }
    return 1;
}
