// One-shot zstd (RFC 8878) compression of in-memory buffers. Contexts are thread-local, because
// creating one costs more than compressing a 64 KiB frame.
#ifndef HOLDFAST_ZSTD_SHIM_H
#define HOLDFAST_ZSTD_SHIM_H

#include <stddef.h>

/// Compresses into one zstd frame that records its content size and has no checksum. Returns the
/// frame's size, or 0 if it does not fit in `capacity` bytes. `out` must not overlap `bytes`.
size_t holdfast_zstd_compress(int level, const void *bytes, size_t count, void *out,
                              size_t capacity);

/// Decompresses a frame. Returns 1 only if `bytes` is exactly one complete frame whose content has
/// `content_count` bytes. Whatever size the frame declares, it writes no more than that and does not
/// allocate in proportion to that size. On failure, `out` must not be read.
int holdfast_zstd_decompress(const void *bytes, size_t count, void *out, size_t content_count);

#endif
