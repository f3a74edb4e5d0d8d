// Converts HDR and wide-gamut pixels to sRGB. libvips knows only ICC profiles, which videos and
// most HDR photos lack.
#pragma once
#include "Records.h"

/// The code points of ITU-T H.273 that need converting. All others are shown as sRGB.
enum { primaries_bt2020 = 9, primaries_p3 = 12, transfer_pq = 16, transfer_hlg = 18 };

struct color_space {
    int primaries, transfer;
};

bool is_hdr(struct color_space space);

/// Converts pixels of 8 bits per band in place. Their first three bands are red, green and blue.
void convert_to_srgb(struct color_space space, uint8_t *pixels, size_t count, int bands);
