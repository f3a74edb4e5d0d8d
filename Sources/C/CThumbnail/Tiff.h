// Finds the pages of a TIFF file. libvips would count its thumbnails and masks too.
#pragma once
#include "Records.h"

bool is_tiff(struct bytes file);

/// Returns the number of pages. If page `number` exists, counting from 1, sets `directory` to the
/// index of its image file directory.
int count_tiff_pages(struct bytes file, int64_t number, int *directory);
