#define _GNU_SOURCE
#include "CThumbnail.h"
#include "Orientation.h"
#include "Sandbox.h"
#include <dlfcn.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum status { CREATED = 0, UNREADABLE = 1, UNAVAILABLE = 3 };

static const int max_side = 256;
static const int max_bytes = 12000;

/// The leading members of `gdImage`, which are the same in every release of libgd.so.3.
struct image {
    unsigned char **palette_pixels;
    int width;
    int height;
};

typedef struct image *decoder(int size, void *bytes);

/// libgd is loaded on demand. It depends on fifty other libraries, and nodes that generate no
/// thumbnails don't need it.
static struct {
    decoder *jpeg, *png, *gif, *webp, *heif, *avif;
    struct image *(*create)(int width, int height);
    void (*resample)(
        struct image *to, struct image *from, int to_x, int to_y, int from_x, int from_y,
        int to_width, int to_height, int from_width, int from_height);
    int (*pixel)(struct image *, int x, int y);
    void (*set_pixel)(struct image *, int x, int y, int colour);
    void (*blend)(struct image *, int is_blending);
    void (*save_alpha)(struct image *, int is_saving);
    void *(*write_webp)(struct image *, int *size, int quality);
    void (*silence)(void (*)(int, const char *, va_list));
} gd;

static void ignore(int priority, const char *format, va_list arguments) {
    (void)priority, (void)format, (void)arguments;
}

static bool load_library(void) {
    void *library = dlopen("libgd.so.3", RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) return false;
    // Some builds of libgd lack some decoders.
    gd.jpeg = dlsym(library, "gdImageCreateFromJpegPtr");
    gd.png = dlsym(library, "gdImageCreateFromPngPtr");
    gd.gif = dlsym(library, "gdImageCreateFromGifPtr");
    gd.webp = dlsym(library, "gdImageCreateFromWebpPtr");
    gd.heif = dlsym(library, "gdImageCreateFromHeifPtr");
    gd.avif = dlsym(library, "gdImageCreateFromAvifPtr");
    gd.create = dlsym(library, "gdImageCreateTrueColor");
    gd.resample = dlsym(library, "gdImageCopyResampled");
    gd.pixel = dlsym(library, "gdImageGetTrueColorPixel");
    gd.set_pixel = dlsym(library, "gdImageSetPixel");
    gd.blend = dlsym(library, "gdImageAlphaBlending");
    gd.save_alpha = dlsym(library, "gdImageSaveAlpha");
    gd.write_webp = dlsym(library, "gdImageWebpPtrEx");
    gd.silence = dlsym(library, "gdSetErrorMethod");
    return gd.create && gd.resample && gd.pixel && gd.set_pixel && gd.blend && gd.save_alpha
        && gd.write_webp && gd.silence;
}

/// Selects a decoder by magic number, since the file extension may be wrong.
static decoder *decoder_of(const unsigned char *bytes, size_t count) {
    if (count < 16) return NULL;
    if (memcmp(bytes, "\xff\xd8\xff", 3) == 0) return gd.jpeg;
    if (memcmp(bytes, "\x89PNG\r\n\x1a\n", 8) == 0) return gd.png;
    if (memcmp(bytes, "GIF8", 4) == 0) return gd.gif;
    if (memcmp(bytes, "RIFF", 4) == 0 && memcmp(bytes + 8, "WEBP", 4) == 0) return gd.webp;
    if (memcmp(bytes + 4, "ftyp", 4) != 0) return NULL;
    return memcmp(bytes + 8, "avi", 3) == 0 ? gd.avif : gd.heif;
}

static struct image *new_image(int width, int height) {
    struct image *image = gd.create(width, height);
    if (image == NULL) return NULL;
    gd.blend(image, 0);
    gd.save_alpha(image, 1);
    return image;
}

static struct image *scale_down(struct image *image) {
    int longer = image->width > image->height ? image->width : image->height;
    if (longer <= 0) return NULL;
    double scale = longer > max_side ? (double)max_side / longer : 1;
    int width = (int)(image->width * scale + 0.5), height = (int)(image->height * scale + 0.5);
    if (width < 1) width = 1;
    if (height < 1) height = 1;
    struct image *small = new_image(width, height);
    if (small != NULL)
        gd.resample(small, image, 0, 0, 0, 0, width, height, image->width, image->height);
    return small;
}

static struct image *upright(struct image *image, int orientation) {
    if (orientation == 1) return image;
    bool is_on_side = orientation >= 5;
    int width = is_on_side ? image->height : image->width;
    int height = is_on_side ? image->width : image->height;
    struct image *turned = new_image(width, height);
    if (turned == NULL) return NULL;
    for (int y = 0; y < height; y++) {
        for (int x = 0; x < width; x++) {
            int from_x = is_on_side ? y : x, from_y = is_on_side ? x : y;
            // Orientations 2, 3, 7 and 8 mirror the source's x axis; 3, 4, 6 and 7 its y axis.
            if (orientation == 2 || orientation == 3 || orientation == 7 || orientation == 8)
                from_x = image->width - 1 - from_x;
            if (orientation == 3 || orientation == 4 || orientation == 6 || orientation == 7)
                from_y = image->height - 1 - from_y;
            gd.set_pixel(turned, x, y, gd.pixel(image, from_x, from_y));
        }
    }
    return turned;
}

static bool write_all(const unsigned char *bytes, size_t count) {
    while (count > 0) {
        ssize_t written = write(STDOUT_FILENO, bytes, count);
        if (written <= 0) return false;
        bytes += written;
        count -= (size_t)written;
    }
    return true;
}

static unsigned char *read_input(size_t *count) {
    off_t size = lseek(STDIN_FILENO, 0, SEEK_END);
    if (size <= 0 || size > INT_MAX || lseek(STDIN_FILENO, 0, SEEK_SET) != 0) return NULL;
    unsigned char *bytes = malloc((size_t)size);
    *count = 0;
    while (bytes != NULL && *count < (size_t)size) {
        ssize_t got = read(STDIN_FILENO, bytes + *count, (size_t)size - *count);
        if (got <= 0) return NULL;
        *count += (size_t)got;
    }
    return bytes;
}

static enum status create_thumbnail(void) {
    if (!load_library() || !enter_sandbox()) return UNAVAILABLE;
    gd.silence(ignore);
    size_t count = 0;
    unsigned char *bytes = read_input(&count);
    if (bytes == NULL) return UNREADABLE;
    decoder *decode = decoder_of(bytes, count);
    struct image *image = decode == NULL ? NULL : decode((int)count, bytes);
    if (image != NULL) image = scale_down(image);
    // The decoders of other formats apply the orientation themselves.
    if (image != NULL && decode == gd.jpeg) image = upright(image, jpeg_orientation(bytes, count));
    if (image == NULL) return UNREADABLE;
    for (int quality = 80; quality > 0; quality -= 20) {
        int size = 0;
        void *webp = gd.write_webp(image, &size, quality);
        if (webp == NULL) return UNREADABLE;
        if (size <= max_bytes) return write_all(webp, (size_t)size) ? CREATED : UNREADABLE;
    }
    return UNREADABLE;
}

_Noreturn void holdfast_thumbnail_process(void) { _exit(create_thumbnail()); }
