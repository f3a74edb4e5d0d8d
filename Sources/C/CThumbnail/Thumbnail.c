#define _GNU_SOURCE
#include "Exif.h"
#include "Heif.h"
#include "Jobs.h"
#include "Raw.h"
#include "Records.h"
#include "Resample.h"
#include "Sandbox.h"
#include "Tiff.h"
#include "Video.h"
#include <dlfcn.h>
#include <math.h>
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
    {"pdf", "VipsForeignLoadPdf"},     {"video", "VipsForeignLoadPng"},
    {"image", "VipsForeignLoadJxl"},   {"raw", "VipsForeignLoadJpeg"},
};

typedef struct VipsImage Image;
/// Values of `VipsSize`, `VipsBandFormat`, `VipsInterpretation` and `VipsAccess`.
enum { size_both = 0, size_down = 2, format_uchar = 0, interpretation_srgb = 22, sequential = 1 };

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
    F(int, autorot, Image *in, Image **out, ...) \
    F(int, cast, Image *in, Image **out, int format, ...) \
    F(int, extract_area, Image *in, Image **out, int x, int y, int width, int height, ...) \
    F(int, icc_transform, Image *in, Image **out, const char *profile, ...) \
    F(int, colourspace, Image *in, Image **out, int interpretation, ...) \
    F(int, extract_band, Image *in, Image **out, int band, ...) \
    F(int, avg, Image *in, double *out, ...) \
    F(int, min, Image *in, double *out, ...) \
    F(int, jpegsave_buffer, Image *in, const void **bytes, size_t *count, ...) \
    F(int, webpsave_buffer, Image *in, const void **bytes, size_t *count, ...) \
    F(Image *, image_new_from_buffer, const void *bytes, size_t count, const char *options, ...) \
    F(Image *, image_new_from_memory, const void *, size_t, int x, int y, int bands, int format) \
    F(int, rot, Image *in, Image **out, int quarter_turns, ...) \
    F(int, image_get_orientation, Image *) \
    F(int, image_get_orientation_swap, Image *) \
    F(Image *, image_copy_memory, Image *) \
    F(int, resize, Image *in, Image **out, double scale, ...) \
    F(uint8_t *, image_get_data, Image *) \
    F(int, image_get_bands, const Image *) \
    F(int, image_hasalpha, Image *) \
    F(int, image_guess_interpretation, const Image *) \
    F(int, image_get_format, const Image *) \
    F(double, image_get_xres, const Image *) \
    F(double, image_get_yres, const Image *) \
    F(int, image_get_width, const Image *) \
    F(int, image_get_height, const Image *) \
    F(size_t, image_get_typeof, const Image *, const char *name) \
    F(int, image_get_blob, const Image *, const char *name, const void **bytes, size_t *count)

#define DECLARE(result, name, ...) result (*name)(__VA_ARGS__);
#define RESOLVE(result, name, ...) &&(vips.name = dlsym(library, "vips_" #name))
static struct { VIPS_FUNCTIONS(DECLARE) } vips;

/// libjxl 0.11, as in Debian 13. Debian 12's refuses some valid files.
static const uint32_t min_jxl_version = 11000;
static bool has_recent_jxl;

static bool is(const char *format, const char *name) {
    return strcmp(format, name) == 0;
}

static bool is_jxl(struct bytes file) {
    return file.count >= 8
        && (!memcmp(file.start, "\377\n", 2) || !memcmp(file.start, "\0\0\0\14JXL ", 8));
}

/// Loads what a file needs. Returns the `DecoderPackage` that is missing, or `NULL`.
static const char *load_libraries(const char *format, struct bytes file) {
    if (is(format, "raw") && !load_raw_library()) return "raw";
    if (is(format, "heif")) load_heif_plugins();
    // The sandbox allows neither generated code nor temporary files.
    setenv("VIPS_NOVECTOR", "1", 1);
    setenv("VIPS_DISC_THRESHOLD", "100g", 1);
    // libvips loads all modules in its home, with dozens of libraries, though only these formats
    // use one. For the others, it gets a home in which nobody can put a file.
    if (!is(format, "heif") && !is(format, "pdf") && !is_jxl(file))
        setenv("VIPSHOME", "/dev/null", 1);
    void *library = dlopen("libvips.so.42", RTLD_LAZY | RTLD_LOCAL);
    if (!(library VIPS_FUNCTIONS(RESOLVE)) || vips.init("holdfast") != 0) return "vips";
    size_t (*type_named)(const char *) = dlsym(library, "g_type_from_name");
    // libvips either links libjxl, or has loaded it with a module.
    uint32_t (*jxl_version)(void) = dlsym(library, "JxlDecoderVersion");
    if (jxl_version == NULL) jxl_version = dlsym(RTLD_DEFAULT, "JxlDecoderVersion");
    has_recent_jxl = jxl_version != NULL && jxl_version() >= min_jxl_version;
    vips.concurrency_set(1);
    vips.operation_block_set("VipsForeignLoad", true);
    bool has_loader = false;
    for (size_t i = 0; i < sizeof loaders / sizeof loaders[0]; i++) {
        if (!is(format, loaders[i].format)) continue;
        vips.operation_block_set(loaders[i].loader, false);
        has_loader |= type_named(loaders[i].loader) != 0;
    }
    if (has_loader) return NULL;
    return is(format, "pdf") ? "poppler" : is(format, "heif") ? "heif" : "vips";
}

static int longer_side(const Image *image) {
    int width = vips.image_get_width(image), height = vips.image_get_height(image);
    return width > height ? width : height;
}

/// Computes an image in memory with at most four bands of 8 bits, or returns `NULL`. A TIFF may
/// have further bands, which nobody sees.
static Image *to_bytes(Image *image) {
    if (vips.image_get_bands(image) > 4 && vips.extract_band(image, &image, 0, "n", 4, NULL))
        return NULL;
    bool has_bytes = vips.image_get_format(image) == format_uchar;
    if (!has_bytes && vips.cast(image, &image, format_uchar, NULL)) return NULL;
    return vips.image_copy_memory(image);
}

/// Returns the pixels of a result of `to_bytes`.
static struct pixels pixels_of(Image *image) {
    return (struct pixels){
        vips.image_get_data(image), vips.image_get_width(image), vips.image_get_height(image),
        vips.image_get_bands(image), vips.image_hasalpha(image)};
}

/// Computes an image that is no larger than `side`, with the same metadata, or returns `NULL`.
static Image *shrink(Image *image, int side) {
    if (side < 1 || (image = to_bytes(image)) == NULL) return NULL;
    if (longer_side(image) <= side) return image;
    struct pixels large = pixels_of(image);
    double scale = (double)side / longer_side(image);
    int width = (int)fmax(rint(large.width * scale), 1);
    int height = (int)fmax(rint(large.height * scale), 1);
    // A copy of a corner has the metadata, and memory for the new pixels.
    Image *small;
    if (vips.extract_area(image, &small, 0, 0, width, height, NULL)
        || (small = vips.image_copy_memory(small)) == NULL)
        return NULL;
    return resample(large, pixels_of(small)) ? small : NULL;
}

/// Makes the pixels of a TIFF's upright page square. A fax has 204 by 98 of them per inch.
///
/// `options` select the page. The result is no larger than `image`.
static Image *square_pixels(Image *image, struct bytes file, const char *options) {
    const double max_ratio = 5;
    Image *stored =
        is_tiff(file) ? vips.image_new_from_buffer(file.start, file.count, options, NULL) : NULL;
    if (stored == NULL) return image;
    double tall = vips.image_get_xres(stored) / vips.image_get_yres(stored);
    if (vips.image_get_orientation_swap(stored)) tall = 1 / tall;
    if (tall == 1 || !(tall < max_ratio && tall > 1 / max_ratio)) return image;
    double width = vips.image_get_width(image), height = vips.image_get_height(image) * tall;
    double scale = longer_side(image) / (width > height ? width : height);
    return vips.resize(image, &image, scale, "vscale", scale * tall, NULL) ? NULL : image;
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
        return failed ? NULL : square_pixels(image, file, "");
    }
    // libvips would decode a photo of 4032 pixels in full. Half of that is large enough, and needs
    // no resampling.
    int factor = 8;
    while (factor > 1 && longer_side(image) / factor < side * 15 / 16) factor /= 2;
    // For random access, libvips would keep a copy of its own.
    if (vips.jpegload_buffer(
            file.start, file.count, &image, "shrink", factor, "access", sequential, NULL)
        || (image = shrink(image, side)) == NULL)
        return NULL;
    if (vips.image_get_orientation(image) == 1) return image;
    return vips.autorot(image, &image, NULL) ? NULL : image;
}

/// Returns the color space in the two bytes that follow a marker of 8 bytes, if there is one.
static struct color_space color_space_after(const char *marker, struct bytes bytes) {
    if (bytes.count < 10) return (struct color_space){0};
    const uint8_t *found = memmem(bytes.start, bytes.count - 2, marker, 8);
    return found ? (struct color_space){found[8], found[9]} : (struct color_space){0};
}

/// Returns the color space that a file names apart from any ICC profile.
static struct color_space named_color_space(const char *format, struct bytes file) {
    if (is(format, "heif")) return heif_color_space(file);
    bool is_png = file.count > 4 && !memcmp(file.start, "\211PNG", 4);
    return is_png ? color_space_after("\0\0\0\4cICP", file) : (struct color_space){0};
}

/// Computes an image's pixels in sRGB, or returns `NULL`. An ICC profile overrides `space`, except
/// for HDR, which a profile can only name (ICC.1:2022, `cicpTag`).
static Image *decode(Image *image, struct color_space space) {
    if (image == NULL) return NULL;
    Image *converted;
    struct bytes profile;
    if (!is_hdr(space) && vips.image_get_typeof(image, "icc-profile-data")
        && !vips.image_get_blob(image, "icc-profile-data", &profile.start, &profile.count)) {
        space = color_space_after("cicp\0\0\0\0", profile);
        if (!is_hdr(space)) {
            space = (struct color_space){0};
            // A broken color profile is ignored.
            if (!vips.icc_transform(image, &converted, "srgb", "embedded", true, NULL))
                image = converted;
        }
    }
    // Even a conversion that changes nothing would copy an image that is in memory already.
    bool is_srgb = vips.image_guess_interpretation(image) == interpretation_srgb;
    if (!is_srgb && vips.colourspace(image, &image, interpretation_srgb, NULL)) return NULL;
    if ((image = to_bytes(image)) == NULL) return NULL;
    struct pixels pixels = pixels_of(image);
    size_t count = (size_t)pixels.width * (size_t)pixels.height;
    if (pixels.bands >= 3) convert_to_srgb(space, pixels.start, count, pixels.bands);
    return image;
}

/// Computes the upright pixels of a raw file's preview, or returns `NULL`.
static Image *decode_preview(struct preview preview) {
    struct bytes content = preview.content;
    if (content.count == 0) return NULL;
    Image *stored = preview.bands == 0
        ? vips.image_new_from_buffer(content.start, content.count, "", NULL)
        : vips.image_new_from_memory(
            content.start, content.count, preview.width, preview.height, preview.bands,
            format_uchar);
    if (stored == NULL) return NULL;
    Image *image = decode(
        preview.bands == 0 ? open_image(content, false) : shrink(stored, sides[size_count - 1]),
        (struct color_space){0});
    // Some previews have an orientation of their own, and some are stored upright.
    bool is_upright = vips.image_get_orientation(stored) != 1
        || vips.image_get_height(stored) > vips.image_get_width(stored);
    if (image == NULL || is_upright) return image;
    return vips.rot(image, &image, preview.turns, NULL) ? NULL : image;
}

static bool is_transparent(Image *image) {
    Image *alpha;
    double min;
    return !vips.extract_band(image, &alpha, 3, NULL) && !vips.min(alpha, &min, NULL) && min < 255;
}

/// JPEG is faster to encode than WebP. Huffman tables for the image itself make a photo about 5 %
/// smaller, and a blank page far smaller, but take more than twice as long.
enum encoding { QUICK_JPEG, COMPACT_JPEG, WEBP };

/// Encodes an image, and shrinks it until it fits the allowance. The result is empty on failure.
static struct bytes encode(Image *image, enum encoding encoding, size_t allowance) {
    while (image != NULL) {
        struct bytes out;
        int failed = encoding == WEBP
            ? vips.webpsave_buffer(
                image, &out.start, &out.count, "Q", 80, "strip", true, "effort", 1, NULL)
            : vips.jpegsave_buffer(
                image, &out.start, &out.count, "Q", 80, "strip", true, "optimize_coding",
                encoding == COMPACT_JPEG, NULL);
        if (failed) break;
        if (out.count <= allowance) return out;
        if (encoding == QUICK_JPEG) encoding = COMPACT_JPEG;
        else image = shrink(image, longer_side(image) * 2 / 3);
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
static struct bytes describe(Image *largest, Image *smallest, struct bytes tags) {
    struct bytes text = {"", 0};
    char *start;
    FILE *out = open_memstream(&start, &text.count);
    if (out == NULL) return text;
    fprintf(
        out, "width: %d\nheight: %d\ncolor: %u\n", vips.image_get_width(largest),
        vips.image_get_height(largest), average_color(smallest));
    fwrite(tags.start, 1, tags.count, out);
    return fclose(out) == 0 ? (struct bytes){start, text.count} : (struct bytes){"", 0};
}

/// Writes the lines with the size of the upright image in a file. Only its header is read.
static void describe_header(struct bytes file, FILE *out) {
    Image *image = vips.image_new_from_buffer(file.start, file.count, "", NULL);
    if (image == NULL) return;
    // JPEG XL may compress its Exif block, which hides it from the search in the file.
    struct bytes exif;
    if (!vips.image_get_blob(image, "exif-data", &exif.start, &exif.count))
        describe_exif(exif, out);
    int size[] = {vips.image_get_width(image), vips.image_get_height(image)};
    bool swaps = vips.image_get_orientation_swap(image);
    fprintf(out, "full-width: %d\nfull-height: %d\n", size[swaps], size[!swaps]);
}

/// Writes nothing if it returns `UNREADABLE`.
static enum status write_thumbnails(Image *largest, struct bytes tags, size_t allowance) {
    int count = 1;
    while (count < size_count && sides[count - 1] < longer_side(largest)) count++;
    bool as_webp = is_transparent(largest);
    struct bytes encoded[size_count];
    Image *image = largest;
    for (int i = count - 1; i >= 0; i--) {
        if (i < count - 1 && (image = shrink(image, sides[i])) == NULL) return UNREADABLE;
        // Most photos are never viewed in the largest size. With a smaller allowance, the quick
        // encoding would often not fit.
        bool is_quick = i == size_count - 1 && allowance == max_allowance_bytes;
        enum encoding encoding = as_webp ? WEBP : is_quick ? QUICK_JPEG : COMPACT_JPEG;
        if ((encoded[i] = encode(image, encoding, allowance)).count == 0) return UNREADABLE;
    }
    if (!write_record(describe(largest, image, tags))) return FAILED;
    for (int i = 0; i < count; i++)
        if (!write_record(encoded[i])) return FAILED;
    return DONE;
}

/// Computes the largest thumbnail, or returns `NULL`. Writes what the libraries find out to `out`.
static Image *decode_file(const char *format, struct bytes file, struct bytes log, FILE *out) {
    if (is(format, "raw")) return decode_preview(extract_preview(file, out));
    if (is(format, "heif")) hide_empty_profiles(file);
    if (is(format, "heif") || is(format, "image")) describe_header(file, out);
    return decode(
        open_image(file, is(format, "pdf")),
        is(format, "video") ? frame_color_space(log) : named_color_space(format, file));
}

/// Returns the word for `refuse` after decoding has failed.
static const char *failure_reason(const char *format, struct bytes file) {
    if (raw_lacked_memory()) return "memory";
    // The messages of libheif, libjpeg and libvips.
    const char *error = vips.error_buffer();
    if (strstr(error, "Memory allocation error: Unspecified")
        || strstr(error, "Insufficient memory") || strcasestr(error, "out of memory"))
        return "memory";
    const char *missing = is(format, "heif") ? missing_heif_package(file) : NULL;
    if (missing != NULL) return missing;
    if (is(format, "image") && is_jxl(file) && !has_recent_jxl) return "jxl";
    // These codecs hold several copies of the whole image, and may not say what they lacked.
    const double max_pixel_bytes = 48;
    Image *image = is(format, "heif") || is_jxl(file)
        ? vips.image_new_from_buffer(file.start, file.count, "", NULL) : NULL;
    double pixels = image ? (double)vips.image_get_width(image) * vips.image_get_height(image) : 0;
    if (pixels * max_pixel_bytes > allowed_memory_bytes()) return "memory";
    bool has_password = is(format, "pdf")
        && vips.pdfload_buffer(file.start, file.count, &image, NULL)
        && strstr(vips.error_buffer(), "encrypted");
    return has_password ? "password" : "damaged";
}

enum status create_thumbnails(const char *format, int64_t size) {
    struct bytes input = map_file(STDIN_FILENO);
    char *text;
    size_t text_bytes;
    FILE *out = open_memstream(&text, &text_bytes);
    if (input.count == 0 || out == NULL) return FAILED;
    size_t allowance = 2 * input.count;
    if (allowance < min_allowance_bytes) allowance = min_allowance_bytes;
    if (allowance > max_allowance_bytes) allowance = max_allowance_bytes;
    struct bytes log = {"", 0};
    if (is(format, "video")) {
        // A BMP image without its middle would get a black stripe.
        if ((size_t)size > input.count && !memcmp(input.start, "BM", 2)) return refuse("tooLarge");
        if (access(FFMPEG_PATH, X_OK) != 0) return refuse("ffmpeg");
        enum status status = extract_frame(&input, size, &log);
        if (status != DONE) return status;
        fwrite(log.start, 1, log.count < max_tag_bytes ? log.count : max_tag_bytes, out);
    }
    const char *missing = load_libraries(format, input);
    // A PDF may use fonts that it doesn't contain.
    if (!enter_sandbox(is(format, "pdf") ? READ_SYSTEM_FILES : COMPUTE)) return UNSUPPORTED;
    if (!is(format, "pdf") && !is(format, "video")) describe_exif(input, out);
    Image *image = missing ? NULL : decode_file(format, input, log, out);
    if (fclose(out) != 0) return FAILED;
    struct bytes tags = {text, text_bytes};
    enum status status = image ? write_thumbnails(image, tags, allowance) : UNREADABLE;
    if (status != UNREADABLE) return status;
    status = refuse(missing ? missing : failure_reason(format, input));
    return tags.count == 0 || write_record(tags) ? status : FAILED;
}

/// Returns the number of pages, or 0 on failure. `index` is libvips's number for page `number`.
static int count_pages(const char *format, struct bytes file, int64_t number, int *index) {
    *index = (int)(number - 1);
    if (is_tiff(file)) return count_tiff_pages(file, number, index);
    if (is(format, "image")) return 1;
    Image *image = NULL;
    if (is(format, "heif")) {
        hide_empty_profiles(file);
        image = vips.image_new_from_buffer(file.start, file.count, "", NULL);
    } else if (vips.pdfload_buffer(file.start, file.count, &image, NULL)) {
        return 0;
    }
    int count;
    return image == NULL || vips.image_get_int(image, "n-pages", &count) ? 0 : count;
}

enum status render_page(int64_t number) {
    // Small print stays legible when a phone zooms in.
    enum { width = 1800, max_height = 5400, pdf_header_bytes = 1024 };
    struct bytes file = map_file(STDIN_FILENO);
    if (file.count == 0) return FAILED;
    size_t head = file.count < pdf_header_bytes ? file.count : pdf_header_bytes;
    bool is_pdf = !is_tiff(file) && memmem(file.start, head, "%PDF", 4) != NULL;
    bool is_heif = head >= 8 && !memcmp((const char *)file.start + 4, "ftyp", 4);
    const char *format = is_pdf ? "pdf" : is_heif ? "heif" : "image";
    if (load_libraries(format, file) != NULL
        || !enter_sandbox(is_pdf ? READ_SYSTEM_FILES : COMPUTE))
        return UNSUPPORTED;
    int index, count = count_pages(format, file, number, &index);
    char text[48] = "encrypted";
    if (count > 0) snprintf(text, sizeof text, "%d", count);
    else if (!strstr(vips.error_buffer(), text)) return UNREADABLE;
    if (!write_record((struct bytes){text, strlen(text)})) return FAILED;
    if (number < 1 || number > count) return DONE;
    // Not every loader has the option `page`.
    text[0] = 0;
    if (count > 1) snprintf(text, sizeof text, "fail_on=truncated,page=%d", index);
    Image *image;
    if (vips.thumbnail_buffer(file.start, file.count, &image, width, "height", max_height, "size",
                              is_pdf ? size_both : size_down, "option_string", text, NULL))
        return UNREADABLE;
    image = decode(square_pixels(image, file, text), named_color_space(format, file));
    struct bytes encoded = encode(image, COMPACT_JPEG, max_allowance_bytes);
    if (encoded.count == 0) return UNREADABLE;
    return write_record(encoded) ? DONE : FAILED;
}
