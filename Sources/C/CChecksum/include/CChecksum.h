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
