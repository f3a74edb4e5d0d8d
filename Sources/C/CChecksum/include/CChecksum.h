// CRC checksums for frames, stored records and S3 requests.
#pragma once
#include <stddef.h>
#include <stdint.h>

/// Returns the CRC-32C (Castagnoli, RFC 3720 appendix B.4) of `size` bytes, continuing from `crc`
/// (0 to start). Uses the CPU's CRC instruction if available.
uint32_t holdfast_crc32c(uint32_t crc, const void *bytes, size_t size);

/// Returns the CRC-32 (ISO 3309, as in zlib and S3's `x-amz-checksum-crc32`) of `size` bytes,
/// continuing from `crc` (0 to start).
uint32_t holdfast_crc32(uint32_t crc, const void *bytes, size_t size);

/// Slides a window of `window` bytes over `bytes`, from the offset `start` to at most `last`, and
/// returns the first offset at which the window's CRC-32C passes `filter`, or `last + 1`.
///
/// `crc` holds the checksum of the window at `start`, and is updated. `leaving` has 256 entries,
/// which cancel the byte that leaves the window. A checksum passes if bit `crc & mask` is set.
size_t holdfast_crc32c_roll(const uint8_t *bytes, size_t start, size_t last, size_t window,
                            uint32_t *crc, const uint32_t *leaving, const uint64_t *filter,
                            uint32_t mask);
