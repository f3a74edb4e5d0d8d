// Reads a photo's metadata, also where no library is installed that can open the file.
#pragma once
#include "Records.h"
#include <stdio.h>

/// The line that says that a file contains a position.
#define HAS_LOCATION "has-location: 1\n"

/// Writes the dates, the camera, `HAS_LOCATION` and the identifier of a Live Photo as `name: value`
/// lines, from the first Exif block in `file` that has any of them. Call it only in a sandbox.
void describe_exif(struct bytes file, FILE *out);

/// Writes a `name: value` line. The value ends after `count` bytes or at a control character.
void write_tag(FILE *out, const char *name, const void *value, size_t count);
