// A minimal Exif reader, since libgd ignores the orientation of JPEG files.
#pragma once
#include <stddef.h>

/// Returns the Exif orientation of a JPEG file (Exif 2.32, tag 0x0112): 1 to 8, or 1 if it has
/// none.
int jpeg_orientation(const unsigned char *bytes, size_t count);
