// What libheif needs besides libvips, which calls it for HEIC and AVIF files.
#pragma once
#include "Color.h"

/// Loads the codecs, which are plugins that the sandbox would keep libheif from loading.
void load_heif_plugins(void);

/// Returns the `DecoderPackage` for the file's codec if it is missing or too old, or else `NULL`.
const char *missing_heif_package(struct bytes file);

/// Hides empty color profiles, in a file from `map_file`. Tools that strip metadata leave them, and
/// libvips then refuses the image.
void hide_empty_profiles(struct bytes file);

/// Returns the color space that the `nclx` property of the primary image names, if it has one.
struct color_space heif_color_space(struct bytes file);
