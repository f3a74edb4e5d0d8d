#define _GNU_SOURCE
#include "Heif.h"
#include <dlfcn.h>
#include <string.h>
#include <sys/mman.h>

/// libheif 1.18 is the first that opens the photos of iOS 18. Older ones give various errors.
static const uint32_t min_version = 1 << 24 | 18 << 16;
/// The properties of a file's images are near its beginning.
static const size_t max_header_bytes = 64 << 10;

/// Values of `heif_compression_format`.
enum { hevc = 1, av1 = 4 };

struct heif_error {
    int code, subcode;
    const char *message;
};

/// `NULL` unless libheif has at least `min_version`.
static int (*has_decoder)(int format);
static void *library;

void load_heif_plugins(void) {
    library = dlopen("libheif.so.1", RTLD_LAZY | RTLD_LOCAL);
    if (library == NULL) return;
    struct heif_error (*init)(void *options) = dlsym(library, "heif_init");
    uint32_t (*version)(void) = dlsym(library, "heif_get_version_number");
    if (init != NULL) init(NULL);
    if (version != NULL && version() >= min_version)
        has_decoder = dlsym(library, "heif_have_decoder_for_format");
}

struct color_space heif_color_space(struct bytes file) {
    // How `heif_color_profile_nclx` begins.
    struct {
        uint8_t version;
        struct color_space space;
    } *profile;
    if (library == NULL) return (struct color_space){0};
    void *(*create)(void) = dlsym(library, "heif_context_alloc");
    struct heif_error (*parse)(void *, const void *, size_t, void *options) =
        dlsym(library, "heif_context_read_from_memory_without_copy");
    // A search for the box could find that of a gain map or of an alternative rendition.
    struct heif_error (*get_image)(void *, void *) =
        dlsym(library, "heif_context_get_primary_image_handle");
    struct heif_error (*get_profile)(void *, void *) =
        dlsym(library, "heif_image_handle_get_nclx_color_profile");
    void *context = create && parse && get_image && get_profile ? create() : NULL, *image;
    bool is_found = context != NULL && !parse(context, file.start, file.count, NULL).code
        && !get_image(context, &image).code && !get_profile(image, &profile).code;
    return is_found ? profile->space : (struct color_space){0};
}

static size_t header_bytes(struct bytes file) {
    return file.count < max_header_bytes ? file.count : max_header_bytes;
}

const char *missing_heif_package(struct bytes file) {
    bool is_avif = memmem(file.start, header_bytes(file), "av1C", 4) != NULL;
    if (has_decoder != NULL && has_decoder(is_avif ? av1 : hevc)) return NULL;
    return is_avif ? "avif" : "heif";
}

void hide_empty_profiles(struct bytes file) {
    // The mapping is private, so the file doesn't change.
    char *box = (char *)file.start, *end = box + header_bytes(file);
    if (mprotect(box, header_bytes(file), PROT_READ | PROT_WRITE) != 0) return;
    while ((box = memmem(box, (size_t)(end - box), "\0\0\0\14colr", 8))) memcpy(box + 4, "free", 4);
}
