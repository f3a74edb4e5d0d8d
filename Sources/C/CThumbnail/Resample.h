// Shrinks images. libvips 8.14 does that quickly only with generated code, which the sandbox
// forbids, and is otherwise several times slower than this.
#pragma once
#include "Records.h"

/// Rows of pixels without padding. A pixel has one to four bands of 8 bits.
struct pixels {
    uint8_t *start;
    int width, height, bands;
    /// Whether the last band is the opacity.
    bool has_alpha;
};

/// Fills `small` with a smaller copy of `large`, which has the same bands. The filter is Lanczos
/// with three lobes, as in libvips. Returns false if there is no memory.
bool resample(struct pixels large, struct pixels small);
