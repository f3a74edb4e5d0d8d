// What libheif needs besides libvips, which calls it for HEIC and AVIF files.
#pragma once
#include "Process.h"

/// Loads the codecs, which are plugins that the sandbox would keep libheif from loading.
void load_heif_plugins(void);

/// Returns the `DecoderPackage` for the file's codec if it is missing or too old, or else `NULL`.
const char *missing_heif_package(struct bytes file);

/// Hides empty color profiles, in a file from `map_file`. Tools that strip metadata leave them, and
/// libvips then refuses the image.
void hide_empty_profiles(struct bytes file);
