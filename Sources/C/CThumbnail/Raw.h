// Extracts the preview from a camera's raw file, with LibRaw.
#pragma once
#include "Records.h"
#include <stdio.h>

struct preview {
    /// A JPEG file, or rows of 8-bit samples if `bands` isn't 0. It is empty on failure.
    struct bytes content;
    int width, height, bands;
    /// The clockwise quarter turns that make the sensor's image upright.
    int turns;
};

/// Loads LibRaw, which the sandbox would prevent. Returns false if it isn't installed.
bool load_raw_library(void);

/// Returns the largest preview in a file, or else its developed image. Writes the metadata to `out`
/// as `name: value` lines, even on failure. Call it only in a sandbox.
struct preview extract_preview(struct bytes file, FILE *out);

/// Returns whether `extract_preview` had too little memory to develop the image.
bool raw_lacked_memory(void);
