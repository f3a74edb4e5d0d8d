#include "CChecksum.h"

#include <isa-l/crc.h>
#include <pthread.h>

uint32_t holdfast_crc32c(uint32_t crc, const void *bytes, size_t size) {
    // ISA-L takes the size as an int, and doesn't invert this checksum.
    const size_t max_step = 1 << 30;
    for (size_t done = 0; done < size; done += max_step) {
        size_t step = size - done < max_step ? size - done : max_step;
        crc = ~crc32_iscsi((unsigned char *)bytes + done, (int)step, ~crc);
    }
    return crc;
}

uint32_t holdfast_crc32(uint32_t crc, const void *bytes, size_t size) {
    return size == 0 ? crc : crc32_gzip_refl(crc, bytes, size);
}

// Advances a CRC-32C register by one byte, on a processor without the instruction.
static uint32_t table[256];
static pthread_once_t table_once = PTHREAD_ONCE_INIT;

static void build_table(void) {
    for (int byte = 0; byte < 256; byte++) table[byte] = crc32_iscsi(&(unsigned char){byte}, 1, 0);
}

// The body of `holdfast_crc32c_roll`. `step` appends the byte `entering` to the register `state`.
#define ROLL(step)                                                                \
    uint32_t state = *crc;                                                        \
    for (size_t at = start;; at++) {                                              \
        uint32_t bit = state & mask;                                              \
        if (filter[bit / 64] >> (bit % 64) & 1) return *crc = state, at;          \
        if (at == last) return last + 1;                                          \
        uint8_t entering = bytes[at + window];                                    \
        state = (step) ^ leaving[bytes[at]];                                      \
    }

#if defined(__x86_64__)
__attribute__((target("sse4.2")))
static size_t roll_by_instruction(const uint8_t *bytes, size_t start, size_t last, size_t window,
                                  uint32_t *crc, const uint32_t *leaving, const uint64_t *filter,
                                  uint32_t mask) {
    ROLL(__builtin_ia32_crc32qi(state, entering))
}
#endif

size_t holdfast_crc32c_roll(const uint8_t *bytes, size_t start, size_t last, size_t window,
                            uint32_t *crc, const uint32_t *leaving, const uint64_t *filter,
                            uint32_t mask) {
#if defined(__x86_64__)
    if (__builtin_cpu_supports("sse4.2")) {
        return roll_by_instruction(bytes, start, last, window, crc, leaving, filter, mask);
    }
#endif
    pthread_once(&table_once, build_table);
    ROLL((state >> 8) ^ table[(state ^ entering) & 0xff])
}
