#define _GNU_SOURCE
#include "CThumbnail.h"
#include "Sandbox.h"
#include "Video.h"
#include <dlfcn.h>
#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/// The longer side of each thumbnail in pixels, as in `ThumbnailSize`.
static const int sides[] = {160, 640, 2048};
enum { size_count = sizeof sides / sizeof sides[0] };

/// Thumbnails aren't charged to a quota, so none may be much larger than its file.
static const size_t min_allowance_bytes = 100 << 10, max_allowance_bytes = 1 << 20;
static const size_t max_tag_bytes = 16 << 10;

/// The loaders that each format may use. All others are blocked.
static const struct {
    const char *format, *loader;
} loaders[] = {
    {"image", "VipsForeignLoadJpeg"},  {"image", "VipsForeignLoadPng"},
    {"image", "VipsForeignLoadNsgif"}, {"image", "VipsForeignLoadWebp"},
    {"image", "VipsForeignLoadTiff"},  {"heif", "VipsForeignLoadHeif"},
    {"pdf", "VipsForeignLoadPdf"},     {"video", "VipsForeignLoadJpeg"},
};

typedef struct VipsImage Image;
/// Values of `VipsSize` and `VipsInterpretation`.
enum { size_both = 0, size_down = 2, interpretation_srgb = 22 };

/// libvips (8.13 or later) is loaded at run time. It depends on a hundred other libraries, which
/// neither the build nor a node should need. Its operations return 0 on success, and end with
/// options and `NULL`. Nothing is freed, since the process is about to exit.
#define VIPS_FUNCTIONS(F) \
    F(int, init, const char *program) \
    F(void, concurrency_set, int threads) \
    F(void, operation_block_set, const char *name, int is_blocked) \
    F(int, jpegload_buffer, const void *bytes, size_t count, Image **out, ...) \
    F(const char *, error_buffer, void) \
    F(int, pdfload_buffer, const void *bytes, size_t count, Image **out, ...) \
    F(int, image_get_int, const Image *, const char *name, int *out) \
    F(int, thumbnail_buffer, const void *bytes, size_t count, Image **out, int width, ...) \
    F(int, thumbnail_image, Image *in, Image **out, int width, ...) \
    F(int, icc_transform, Image *in, Image **out, const char *profile, ...) \
    F(int, colourspace, Image *in, Image **out, int interpretation, ...) \
    F(int, extract_band, Image *in, Image **out, int band, ...) \
    F(int, avg, Image *in, double *out, ...) \
    F(int, min, Image *in, double *out, ...) \
    F(int, jpegsave_buffer, Image *in, const void **bytes, size_t *count, ...) \
    F(int, webpsave_buffer, Image *in, const void **bytes, size_t *count, ...) \
    F(Image *, image_new_from_buffer, const void *bytes, size_t count, const char *options, ...) \
    F(int, image_get_orientation_swap, Image *) \
    F(Image *, image_copy_memory, Image *) \
    F(int, image_get_width, const Image *) \
    F(int, image_get_height, const Image *) \
    F(size_t, image_get_typeof, const Image *, const char *name) \
    F(int, image_get_string, const Image *, const char *name, const char **out)

#define DECLARE(result, name, ...) result (*name)(__VA_ARGS__);
#define RESOLVE(result, name, ...) &&(vips.name = dlsym(library, "vips_" #name))
static struct { VIPS_FUNCTIONS(DECLARE) } vips;

static bool load_library(const char *format) {
    // The sandbox allows neither generated code nor temporary files.
    setenv("VIPS_NOVECTOR", "1", 1);
    setenv("VIPS_DISC_THRESHOLD", "100g", 1);
    void *library = dlopen("libvips.so.42", RTLD_LAZY | RTLD_LOCAL);
    if (!(library VIPS_FUNCTIONS(RESOLVE)) || vips.init("holdfast") != 0) return false;
    size_t (*type_named)(const char *) = dlsym(library, "g_type_from_name");
    vips.concurrency_set(1);
    vips.operation_block_set("VipsForeignLoad", true);
    bool has_loader = false;
    for (size_t i = 0; i < sizeof loaders / sizeof loaders[0]; i++) {
        if (strcmp(loaders[i].format, format) != 0) continue;
        vips.operation_block_set(loaders[i].loader, false);
        has_loader |= type_named(loaders[i].loader) != 0;
    }
    return has_loader;
}

static int longer_side(const Image *image) {
    int width = vips.image_get_width(image), height = vips.image_get_height(image);
    return width > height ? width : height;
}

/// Opens a file as an upright image of the largest size, or returns `NULL`. Formats that can be
/// decoded at a lower resolution or line by line never occupy their full size in memory.
static Image *open_image(struct bytes file, bool is_pdf) {
    int side = sides[size_count - 1];
    Image *image;
    if (vips.jpegload_buffer(file.start, file.count, &image, NULL)) {
        int failed = vips.thumbnail_buffer(
            file.start, file.count, &image, side, "height", side, "size",
            is_pdf ? size_both : size_down, "option_string", "fail_on=truncated", NULL);
        return failed ? NULL : image;
    }
    // libvips would decode a photo of 4032 pixels in full. Half of that is large enough, and needs
    // no resampling.
    int factor = 8;
    while (factor > 1 && longer_side(image) / factor < side * 15 / 16) factor /= 2;
    int failed = vips.jpegload_buffer(file.start, file.count, &image, "shrink", factor, NULL)
        || vips.thumbnail_image(image, &image, side, "height", side, "size", size_down, NULL);
    return failed ? NULL : image;
}

/// Computes an image's pixels in sRGB, or returns `NULL`.
static Image *decode(Image *image) {
    Image *converted;
    // A broken color profile is ignored.
    if (vips.image_get_typeof(image, "icc-profile-data")
        && !vips.icc_transform(image, &converted, "srgb", "embedded", true, NULL))
        image = converted;
    if (vips.colourspace(image, &converted, interpretation_srgb, NULL)) return NULL;
    return vips.image_copy_memory(converted);
}

static Image *shrink(Image *image, int side) {
    Image *small;
    if (vips.thumbnail_image(image, &small, side, "height", side, "size", size_down, NULL))
        return NULL;
    return vips.image_copy_memory(small);
}

static bool is_transparent(Image *image) {
    Image *alpha;
    double min;
    return !vips.extract_band(image, &alpha, 3, NULL) && !vips.min(alpha, &min, NULL) && min < 255;
}

/// Encodes an image, and shrinks it until it fits the allowance. The result is empty on failure.
static struct bytes encode(Image *image, bool as_webp, size_t allowance) {
    for (; image != NULL; image = shrink(image, longer_side(image) * 2 / 3)) {
        struct bytes out;
        // JPEG is faster to encode.
        int failed = as_webp
            ? vips.webpsave_buffer(
                image, &out.start, &out.count, "Q", 80, "strip", true, "effort", 1, NULL)
            : vips.jpegsave_buffer(
                image, &out.start, &out.count, "Q", 80, "strip", true, "optimize_coding", true,
                NULL);
        if (failed) break;
        if (out.count <= allowance) return out;
    }
    return (struct bytes){"", 0};
}

static unsigned average_color(Image *image) {
    unsigned color = 0;
    for (int i = 0; i < 3; i++) {
        Image *band;
        double mean;
        bool failed = vips.extract_band(image, &band, i, NULL) || vips.avg(band, &mean, NULL);
        color = color << 8 | (failed ? 128 : (unsigned)mean & 255);
    }
    return color;
}

/// Returns the `name: value` lines that describe a photo or video.
static struct bytes describe(Image *largest, Image *smallest, struct bytes video_tags) {
    static const char *const names[] = {
        "exif-ifd2-DateTimeOriginal", "exif-ifd2-DateTimeDigitized", "exif-ifd0-DateTime",
        "exif-ifd0-Make", "exif-ifd0-Model",
    };
    struct bytes text = {"", 0};
    char *start;
    FILE *out = open_memstream(&start, &text.count);
    if (out == NULL) return text;
    fprintf(
        out, "width: %d\nheight: %d\ncolor: %u\n", vips.image_get_width(largest),
        vips.image_get_height(largest), average_color(smallest));
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const char *value;
        // libvips appends the type in parentheses.
        if (!vips.image_get_string(largest, names[i], &value))
            fprintf(out, "%s: %.*s\n", names[i], (int)strcspn(value, "(\n"), value);
    }
    if (video_tags.count > max_tag_bytes) video_tags.count = max_tag_bytes;
    fwrite(video_tags.start, 1, video_tags.count, out);
    return fclose(out) == 0 ? (struct bytes){start, text.count} : (struct bytes){"", 0};
}

/// Returns the lines with the size of the upright image in a file. Only its header is read.
static struct bytes describe_size(struct bytes file) {
    static char text[64];
    Image *image = vips.image_new_from_buffer(file.start, file.count, "", NULL);
    if (image == NULL) return (struct bytes){"", 0};
    int size[] = {vips.image_get_width(image), vips.image_get_height(image)};
    bool swaps = vips.image_get_orientation_swap(image);
    snprintf(text, sizeof text, "full-width: %d\nfull-height: %d\n", size[swaps], size[!swaps]);
    return (struct bytes){text, strlen(text)};
}

static bool write_record(struct bytes record) {
    uint32_t count = htole32((uint32_t)record.count);
    return fwrite(&count, sizeof count, 1, stdout) == 1
        && fwrite(record.start, 1, record.count, stdout) == record.count && fflush(stdout) == 0;
}

static enum status write_thumbnails(Image *largest, struct bytes tags, size_t allowance) {
    int count = 1;
    while (count < size_count && sides[count - 1] < longer_side(largest)) count++;
    Image *images[size_count];
    images[count - 1] = largest;
    for (int i = count - 2; i >= 0; i--)
        if ((images[i] = shrink(images[i + 1], sides[i])) == NULL) return UNREADABLE;
    if (!write_record(describe(largest, images[0], tags))) return FAILED;
    bool as_webp = is_transparent(largest);
    for (int i = 0; i < count; i++) {
        struct bytes encoded = encode(images[i], as_webp, allowance);
        if (encoded.count == 0) return UNREADABLE;
        if (!write_record(encoded)) return FAILED;
    }
    return DONE;
}

static enum status create_thumbnails(const char *format, int64_t size) {
    struct bytes input = map_file(STDIN_FILENO), tags = {"", 0};
    if (input.count == 0) return FAILED;
    size_t allowance = 2 * input.count;
    if (allowance < min_allowance_bytes) allowance = min_allowance_bytes;
    if (allowance > max_allowance_bytes) allowance = max_allowance_bytes;
    enum status status = strcmp(format, "video") == 0 ? extract_frame(&input, size, &tags) : DONE;
    if (status != DONE) return status;
    // A PDF may use fonts that it doesn't contain.
    bool is_pdf = strcmp(format, "pdf") == 0;
    if (!load_library(format) || !enter_sandbox(is_pdf ? READ_SYSTEM_FILES : COMPUTE))
        return UNSUPPORTED;
    Image *image = open_image(input, is_pdf);
    if (image == NULL || (image = decode(image)) == NULL) return UNREADABLE;
    if (!is_pdf && strcmp(format, "video") != 0) tags = describe_size(input);
    return write_thumbnails(image, tags, allowance);
}

static enum status render_page(int64_t number) {
    // Small print stays legible when a phone zooms in.
    enum { width = 1800, max_height = 5400 };
    struct bytes file = map_file(STDIN_FILENO);
    if (file.count == 0) return FAILED;
    if (!load_library("pdf") || !enter_sandbox(READ_SYSTEM_FILES)) return UNSUPPORTED;
    Image *image;
    int count = 0;
    char text[32] = "encrypted";
    if (!vips.pdfload_buffer(file.start, file.count, &image, NULL)) {
        if (vips.image_get_int(image, "n-pages", &count)) return UNREADABLE;
        snprintf(text, sizeof text, "%d", count);
    } else if (!strstr(vips.error_buffer(), text)) {
        return UNREADABLE;
    }
    if (!write_record((struct bytes){text, strlen(text)})) return FAILED;
    if (number < 1 || number > count) return DONE;
    snprintf(text, sizeof text, "page=%d", (int)number - 1);
    if (vips.thumbnail_buffer(file.start, file.count, &image, width, "height", max_height,
                              "option_string", text, NULL))
        return UNREADABLE;
    struct bytes encoded = encode(decode(image), false, max_allowance_bytes);
    if (encoded.count == 0) return UNREADABLE;
    return write_record(encoded) ? DONE : FAILED;
}

_Noreturn void holdfast_thumbnail_process(const char *format, int64_t size) {
    _exit(strcmp(format, "page") == 0 ? render_page(size) : create_thumbnails(format, size));
}
