#pragma once
#include <stddef.h>

/// How the camera was held, as a JPEG file says (Exif 2.32, tag 0x0112): 1 to 8; 1 if it says nothing.
int jpeg_orientation(const unsigned char *bytes, size_t count);
