#define _GNU_SOURCE
#include "Raw.h"
#include "Exif.h"
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <time.h>

/// How `libraw_data_t` begins. These layouts are the same in LibRaw 0.20 and 0.21.
typedef struct {
    void *image;
    uint16_t raw_height, raw_width, height, width, other_sizes[4];
    unsigned raw_pitch;
    double pixel_aspect;
    int flip;
} Decoder;

/// How `libraw_iparams_t` begins.
typedef struct {
    char guard[4], make[64], model[64];
} Camera;

/// How `libraw_imgother_t` begins.
typedef struct {
    float exposure[4];
    time_t timestamp;
    unsigned shot_order, gps_words[32];
    float latitude_and_longitude[6];
} Shot;

/// `libraw_processed_image_t`.
typedef struct {
    enum { JPEG = 1, BITMAP = 2 } type;
    uint16_t height, width, colors, bits;
    unsigned count;
    uint8_t bytes[];
} Output;

#define RAW_FUNCTIONS(F) \
    F(Decoder *, init, unsigned flags) \
    F(int, open_buffer, Decoder *, const void *bytes, size_t count) \
    F(Camera *, get_iparams, Decoder *) \
    F(Shot *, get_imgother, Decoder *) \
    F(int, unpack_thumb, Decoder *) \
    F(Output *, dcraw_make_mem_thumb, Decoder *, int *error) \
    F(int, unpack, Decoder *) \
    F(void, set_demosaic, Decoder *, int quality) \
    F(int, dcraw_process, Decoder *) \
    F(Output *, dcraw_make_mem_image, Decoder *, int *error)

#define DECLARE(result, name, ...) result (*name)(__VA_ARGS__);
#define RESOLVE(result, name, ...) &&(raw.name = dlsym(library, "libraw_" #name))
static struct { RAW_FUNCTIONS(DECLARE) } raw;

/// `LIBRAW_UNSUFFICIENT_MEMORY`.
enum { insufficient_memory = -100007 };
static bool lacked_memory;

bool raw_lacked_memory(void) { return lacked_memory; }

bool load_raw_library(void) {
    // LibRaw passes the camera's wall-clock time through `mktime`.
    setenv("TZ", "UTC0", 1);
    setenv("OMP_NUM_THREADS", "1", 1);
    void *library = dlopen("libraw.so.23", RTLD_LAZY | RTLD_LOCAL);
    if (library == NULL) library = dlopen("libraw.so.20", RTLD_LAZY | RTLD_LOCAL);
    return library RAW_FUNCTIONS(RESOLVE);
}

static void describe(Decoder *decoder, FILE *out) {
    const Camera *camera = raw.get_iparams(decoder);
    write_tag(out, "exif-ifd0-Make", camera->make, sizeof camera->make);
    write_tag(out, "exif-ifd0-Model", camera->model, sizeof camera->model);
    const Shot *shot = raw.get_imgother(decoder);
    struct tm time;
    char date[32];
    if (shot->timestamp > 0 && gmtime_r(&shot->timestamp, &time)) {
        size_t count = strftime(date, sizeof date, "%Y:%m:%d %T", &time);
        write_tag(out, "exif-ifd2-DateTimeOriginal", date, count);
    }
    bool has_location = false;
    for (int i = 0; i < 6; i++) has_location |= shot->latitude_and_longitude[i] > 0;
    if (has_location) fputs(HAS_LOCATION, out);
}

static struct preview as_preview(const Output *output, int turns) {
    if (output == NULL || (output->type != JPEG && (output->type != BITMAP || output->bits != 8)))
        return (struct preview){0};
    int bands = output->type == BITMAP ? output->colors : 0;
    return (struct preview){
        {output->bytes, output->count}, output->width, output->height, bands, turns};
}

struct preview extract_preview(struct bytes file, FILE *out) {
    struct preview preview = {0};
    Decoder *decoder = raw.init(0);
    if (decoder == NULL) return preview;
    int error = raw.open_buffer(decoder, file.start, file.count);
    // The metadata may survive a failure to open, but not a failure to unpack.
    describe(decoder, out);
    if (error) return preview;
    int turns = decoder->flip == 6 ? 1 : decoder->flip == 3 ? 2 : decoder->flip == 5 ? 3 : 0;
    int size[] = {decoder->width, decoder->height};
    fprintf(out, "full-width: %d\nfull-height: %d\n", size[turns % 2], size[1 - turns % 2]);
    if (!raw.unpack_thumb(decoder))
        preview = as_preview(raw.dcraw_make_mem_thumb(decoder, &error), turns);
    if (preview.content.count > 0) return preview;
    // Linear interpolation is the fastest. The result is upright.
    raw.set_demosaic(decoder, 0);
    error = raw.unpack(decoder);
    if (!error) error = raw.dcraw_process(decoder);
    if (!error) preview = as_preview(raw.dcraw_make_mem_image(decoder, &error), 0);
    lacked_memory = error == insufficient_memory || error == ENOMEM;
    return preview;
}
