#include "COpenSSLShim.h"

#include <string.h>

// MD5 is latency-bound: each of its 64 steps depends on the previous one, so most execution units
// are idle. The x86 SHA extensions use other registers, so interleaving the two algorithms makes
// SHA-256 nearly free (Gopal et al., "Fast Cryptographic Computation on Intel Architecture
// Processors Via Function Stitching", Intel 2010).
//
// No keys are involved, and no branch or address depends on the input.

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>
#include <pthread.h>

static const uint32_t round_constants[64] __attribute__((aligned(16))) = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

static inline uint32_t word(const uint8_t *block, int number) {
    uint32_t value;
    memcpy(&value, block + 4 * number, 4);
    return value;
}

static inline uint32_t rotated(uint32_t value, int bits) {
    return value << bits | value >> (32 - bits);
}

// Keeps the compiler from moving independent work onto the critical path.
#define EARLY(value) __asm__("" : "+r"(value))
// Keeps the two algorithms interleaved as written.
#define WEAVE __asm__ volatile("" : "+r"(a), "+r"(b), "+r"(c), "+r"(d), "+x"(abef), "+x"(cdgh))

// The four step functions of MD5 (RFC 1321 §3.4). The two terms of G have no bit in common, so they
// can be added separately, and the one that does not depend on `b` is added first.
#define STEP_F(a, b, c, d, number, bits, sine)                                                     \
    a += sine + word(block, number);                                                               \
    EARLY(a);                                                                                      \
    a = b + rotated(a + (d ^ (b & (c ^ d))), bits);
#define STEP_G(a, b, c, d, number, bits, sine)                                                     \
    a += sine + word(block, number) + (c & ~d);                                                    \
    EARLY(a);                                                                                      \
    a = b + rotated(a + (b & d), bits);
#define STEP_H(a, b, c, d, number, bits, sine)                                                     \
    {                                                                                              \
        uint32_t early = c ^ d;                                                                    \
        a += sine + word(block, number);                                                           \
        EARLY(a);                                                                                  \
        EARLY(early);                                                                              \
        a = b + rotated(a + (b ^ early), bits);                                                    \
    }
#define STEP_I(a, b, c, d, number, bits, sine)                                                     \
    a += sine + word(block, number);                                                               \
    EARLY(a);                                                                                      \
    a = b + rotated(a + (c ^ (b | ~d)), bits);

// Four steps of one kind, with their word indexes and constants.
#define F(n, t0, t1, t2, t3)                                                                       \
    STEP_F(a, b, c, d, n, 7, t0) STEP_F(d, a, b, c, n + 1, 12, t1)                                 \
    STEP_F(c, d, a, b, n + 2, 17, t2) STEP_F(b, c, d, a, n + 3, 22, t3)
#define G(n0, n1, n2, n3, t0, t1, t2, t3)                                                          \
    STEP_G(a, b, c, d, n0, 5, t0) STEP_G(d, a, b, c, n1, 9, t1)                                    \
    STEP_G(c, d, a, b, n2, 14, t2) STEP_G(b, c, d, a, n3, 20, t3)
#define H(n0, n1, n2, n3, t0, t1, t2, t3)                                                          \
    STEP_H(a, b, c, d, n0, 4, t0) STEP_H(d, a, b, c, n1, 11, t1)                                   \
    STEP_H(c, d, a, b, n2, 16, t2) STEP_H(b, c, d, a, n3, 23, t3)
#define I(n0, n1, n2, n3, t0, t1, t2, t3)                                                          \
    STEP_I(a, b, c, d, n0, 6, t0) STEP_I(d, a, b, c, n1, 10, t1)                                   \
    STEP_I(c, d, a, b, n2, 15, t2) STEP_I(b, c, d, a, n3, 21, t3)

// Four rounds of SHA-256 (FIPS 180-4 §6.2.2) with the message words `m`.
#define ROUNDS(n, m)                                                                               \
    {                                                                                              \
        __m128i sum = _mm_add_epi32(                                                               \
            m, _mm_load_si128((const __m128i *)(round_constants + 4 * (n))));                      \
        cdgh = _mm_sha256rnds2_epu32(cdgh, abef, sum);                                             \
        abef = _mm_sha256rnds2_epu32(abef, cdgh, _mm_shuffle_epi32(sum, 0x0e));                    \
    }
#define FIRST(n, m)                                                                                \
    m = _mm_shuffle_epi8(_mm_loadu_si128((const __m128i *)(block + 16 * (n))), swapped);           \
    ROUNDS(n, m)
// Replaces the oldest four words of the message schedule with the next four.
#define NEXT(n, m0, m1, m2, m3)                                                                    \
    m0 = _mm_sha256msg2_epu32(                                                                     \
        _mm_add_epi32(_mm_sha256msg1_epu32(m0, m1), _mm_alignr_epi8(m3, m2, 4)), m3);              \
    ROUNDS(n, m0)

// Both algorithms, for one block.
#define BLOCK                                                                                      \
    FIRST(0, m0) F(0, 0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee) WEAVE;                       \
    FIRST(1, m1) F(4, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501) WEAVE;                       \
    FIRST(2, m2) F(8, 0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be) WEAVE;                       \
    FIRST(3, m3) F(12, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821) WEAVE;                      \
    NEXT(4, m0, m1, m2, m3)                                                                        \
    G(1, 6, 11, 0, 0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa) WEAVE;                          \
    NEXT(5, m1, m2, m3, m0)                                                                        \
    G(5, 10, 15, 4, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8) WEAVE;                         \
    NEXT(6, m2, m3, m0, m1)                                                                        \
    G(9, 14, 3, 8, 0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed) WEAVE;                          \
    NEXT(7, m3, m0, m1, m2)                                                                        \
    G(13, 2, 7, 12, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a) WEAVE;                         \
    NEXT(8, m0, m1, m2, m3)                                                                        \
    H(5, 8, 11, 14, 0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c) WEAVE;                         \
    NEXT(9, m1, m2, m3, m0)                                                                        \
    H(1, 4, 7, 10, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70) WEAVE;                          \
    NEXT(10, m2, m3, m0, m1)                                                                       \
    H(13, 0, 3, 6, 0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05) WEAVE;                          \
    NEXT(11, m3, m0, m1, m2)                                                                       \
    H(9, 12, 15, 2, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665) WEAVE;                         \
    NEXT(12, m0, m1, m2, m3)                                                                       \
    I(0, 7, 14, 5, 0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039) WEAVE;                          \
    NEXT(13, m1, m2, m3, m0)                                                                       \
    I(12, 3, 10, 1, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1) WEAVE;                         \
    NEXT(14, m2, m3, m0, m1)                                                                       \
    I(8, 15, 6, 13, 0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1) WEAVE;                         \
    NEXT(15, m3, m0, m1, m2)                                                                       \
    I(4, 11, 2, 9, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391) WEAVE;

// The SHA instructions expect the eight state words in this order.
#define LOAD_STATE(words, abef, cdgh)                                                              \
    {                                                                                              \
        __m128i low = _mm_shuffle_epi32(_mm_loadu_si128((const __m128i *)(words)), 0xb1);          \
        __m128i high = _mm_shuffle_epi32(_mm_loadu_si128((const __m128i *)(words) + 1), 0x1b);     \
        abef = _mm_alignr_epi8(low, high, 8), cdgh = _mm_blend_epi16(high, low, 0xf0);             \
    }
#define STORE_STATE(words, abef, cdgh)                                                             \
    {                                                                                              \
        __m128i low = _mm_shuffle_epi32(abef, 0x1b), high = _mm_shuffle_epi32(cdgh, 0xb1);         \
        _mm_storeu_si128((__m128i *)(words), _mm_blend_epi16(low, high, 0xf0));                    \
        _mm_storeu_si128((__m128i *)(words) + 1, _mm_alignr_epi8(high, low, 8));                   \
    }

__attribute__((target("sha,sse4.1")))
static void blocks_with_sha(holdfast_dual_digest *digest, const uint8_t *block, size_t blocks) {
    const __m128i swapped = _mm_set_epi64x(0x0c0d0e0f08090a0bll, 0x0405060700010203ll);
    uint32_t a = digest->md5[0], b = digest->md5[1], c = digest->md5[2], d = digest->md5[3];
    __m128i abef, cdgh, m0, m1, m2, m3;
    LOAD_STATE(digest->sha256, abef, cdgh)
    for (; blocks > 0; blocks--, block += 64) {
        const uint32_t a0 = a, b0 = b, c0 = c, d0 = d;
        const __m128i abef0 = abef, cdgh0 = cdgh;
        BLOCK
        a += a0, b += b0, c += c0, d += d0;
        abef = _mm_add_epi32(abef, abef0);
        cdgh = _mm_add_epi32(cdgh, cdgh0);
    }
    digest->md5[0] = a, digest->md5[1] = b, digest->md5[2] = c, digest->md5[3] = d;
    STORE_STATE(digest->sha256, abef, cdgh)
}

// SHA-256 is latency-bound too. Two of them over the same blocks share the message schedule, and
// each runs its rounds while the other waits for a result.
#undef ROUNDS
#define ROUNDS(n, m)                                                                               \
    {                                                                                              \
        __m128i sum = _mm_add_epi32(                                                               \
            m, _mm_load_si128((const __m128i *)(round_constants + 4 * (n))));                      \
        cdgh = _mm_sha256rnds2_epu32(cdgh, abef, sum);                                             \
        other_cdgh = _mm_sha256rnds2_epu32(other_cdgh, other_abef, sum);                           \
        sum = _mm_shuffle_epi32(sum, 0x0e);                                                        \
        abef = _mm_sha256rnds2_epu32(abef, cdgh, sum);                                             \
        other_abef = _mm_sha256rnds2_epu32(other_abef, other_cdgh, sum);                           \
    }
#define SIXTEEN(n)                                                                                 \
    NEXT(n, m0, m1, m2, m3) NEXT(n + 1, m1, m2, m3, m0)                                            \
    NEXT(n + 2, m2, m3, m0, m1) NEXT(n + 3, m3, m0, m1, m2)

__attribute__((target("sha,sse4.1")))
static void pair_with_sha(uint32_t *words, uint32_t *other, const uint8_t *block, size_t blocks) {
    const __m128i swapped = _mm_set_epi64x(0x0c0d0e0f08090a0bll, 0x0405060700010203ll);
    __m128i abef, cdgh, other_abef, other_cdgh, m0, m1, m2, m3;
    LOAD_STATE(words, abef, cdgh)
    LOAD_STATE(other, other_abef, other_cdgh)
    for (; blocks > 0; blocks--, block += 64) {
        const __m128i before[4] = {abef, cdgh, other_abef, other_cdgh};
        FIRST(0, m0) FIRST(1, m1) FIRST(2, m2) FIRST(3, m3)
        SIXTEEN(4) SIXTEEN(8) SIXTEEN(12)
        abef = _mm_add_epi32(abef, before[0]);
        cdgh = _mm_add_epi32(cdgh, before[1]);
        other_abef = _mm_add_epi32(other_abef, before[2]);
        other_cdgh = _mm_add_epi32(other_cdgh, before[3]);
    }
    STORE_STATE(words, abef, cdgh)
    STORE_STATE(other, other_abef, other_cdgh)
}

// Without the SHA extensions, AVX-512's rotations and three-input logic still keep SHA-256 out of
// MD5's registers. Vectors have only 128 bits, since wider ones lower the clock rate.
#undef WEAVE
#undef ROUNDS
#undef NEXT
#define WEAVE __asm__ volatile("" : "+r"(a), "+r"(b), "+r"(c), "+r"(d), "+v"(ea))

// Truth tables.
enum { PARITY = 0x96, CHOICE = 0xca, MAJORITY = 0xe8 };

#define XOR(x, y, z) _mm_ternarylogic_epi32(x, y, z, PARITY)
#define SIGMA(x, i, j, k) XOR(_mm_ror_epi32(x, i), _mm_ror_epi32(x, j), _mm_srli_epi32(x, k))
#define ROTATED(x, low, high) _mm_rorv_epi32(x, _mm_setr_epi32(low, high, 0, 0))

// One round. Lane 0 holds e to h and computes T1; lane 1 holds a to d and computes T2.
#define ROUND(ea, fb, gc, hd, input)                                                               \
    {                                                                                              \
        __m128i t = _mm_mask_ternarylogic_epi32(ea, lane0, fb, gc, CHOICE);                        \
        t = _mm_mask_ternarylogic_epi32(t, lane1, fb, gc, MAJORITY);                               \
        t = _mm_add_epi32(t, _mm_maskz_add_epi32(lane0, hd, _mm_set1_epi32(input)));               \
        t = _mm_add_epi32(t, XOR(ROTATED(ea, 6, 2), ROTATED(ea, 11, 13), ROTATED(ea, 25, 22)));    \
        hd = _mm_add_epi32(_mm_add_epi32(t, _mm_srli_epi64(hd, 32)), _mm_slli_epi64(t, 32));       \
    }
// The sums pass through memory, because a load is cheaper than a shuffle.
#define ROUNDS(n, m)                                                                               \
    {                                                                                              \
        int sums[4];                                                                               \
        __m128i constants = _mm_load_si128((const __m128i *)(round_constants + 4 * (n)));          \
        _mm_storeu_si128((__m128i *)sums, _mm_add_epi32(m, constants));                            \
        __asm__("" : "+m"(sums));                                                                  \
        ROUND(ea, fb, gc, hd, sums[0]) ROUND(hd, ea, fb, gc, sums[1])                              \
        ROUND(gc, hd, ea, fb, sums[2]) ROUND(fb, gc, hd, ea, sums[3])                              \
    }
// The last two of the four new words depend on the first two.
#define NEXT(n, m0, m1, m2, m3)                                                                    \
    m0 = _mm_add_epi32(m0, SIGMA(_mm_alignr_epi8(m1, m0, 4), 7, 18, 3));                           \
    m0 = _mm_add_epi32(m0, _mm_alignr_epi8(m3, m2, 4));                                            \
    m0 = _mm_add_epi32(m0, _mm_srli_si128(SIGMA(m3, 17, 19, 10), 8));                              \
    m0 = _mm_add_epi32(m0, _mm_slli_si128(SIGMA(m0, 17, 19, 10), 8));                              \
    ROUNDS(n, m0)

__attribute__((target("avx512f,avx512vl,bmi")))
static void blocks_with_avx512(holdfast_dual_digest *digest, const uint8_t *block, size_t blocks) {
    const __m128i swapped = _mm_set_epi64x(0x0c0d0e0f08090a0bll, 0x0405060700010203ll);
    uint32_t a = digest->md5[0], b = digest->md5[1], c = digest->md5[2], d = digest->md5[3];
    __m128i state[4], m0, m1, m2, m3;
    for (int n = 0; n < 4; n++)
        state[n] = _mm_setr_epi32((int)digest->sha256[n + 4], (int)digest->sha256[n], 0, 0);
    // The compiler would turn constant masks into additional instructions.
    __mmask8 lane0 = 1, lane1 = 2;
    __asm__("" : "+r"(lane0), "+r"(lane1));
    for (; blocks > 0; blocks--, block += 64) {
        const uint32_t a0 = a, b0 = b, c0 = c, d0 = d;
        __m128i ea = state[0], fb = state[1], gc = state[2], hd = state[3];
        BLOCK
        a += a0, b += b0, c += c0, d += d0;
        state[0] = _mm_add_epi32(state[0], ea), state[1] = _mm_add_epi32(state[1], fb);
        state[2] = _mm_add_epi32(state[2], gc), state[3] = _mm_add_epi32(state[3], hd);
    }
    digest->md5[0] = a, digest->md5[1] = b, digest->md5[2] = c, digest->md5[3] = d;
    for (int n = 0; n < 4; n++) {
        digest->sha256[n + 4] = (uint32_t)_mm_extract_epi32(state[n], 0);
        digest->sha256[n] = (uint32_t)_mm_extract_epi32(state[n], 1);
    }
}

static pthread_once_t instructions_once = PTHREAD_ONCE_INIT;
static void (*digest_blocks)(holdfast_dual_digest *, const uint8_t *, size_t);

// The SHA extensions are CPUID leaf 7, EBX bit 29.
static void detect_instructions(void) {
    uint32_t eax, ebx, ecx, edx;
    if (!__get_cpuid_count(7, 0, &eax, &ebx, &ecx, &edx)) return;
    if (__builtin_cpu_supports("sse4.1") && (ebx >> 29 & 1))
        digest_blocks = blocks_with_sha;
    else if (__builtin_cpu_supports("avx512vl") && __builtin_cpu_supports("bmi"))
        digest_blocks = blocks_with_avx512;
}

int holdfast_dual_digest_init(holdfast_dual_digest *digest) {
    static const holdfast_dual_digest start = {
        .md5 = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476},
        .sha256 = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c,
                   0x1f83d9ab, 0x5be0cd19},
    };
    *digest = start;
    pthread_once(&instructions_once, detect_instructions);
    return digest_blocks != NULL;
}

int holdfast_sha256_pair(uint8_t *state, uint8_t *other, const void *bytes, size_t count) {
    pthread_once(&instructions_once, detect_instructions);
    if (digest_blocks != blocks_with_sha) return 0;
    uint32_t words[16];
    memcpy(words, state, 32);
    memcpy(words + 8, other, 32);
    for (int n = 0; n < 16; n++) words[n] = __builtin_bswap32(words[n]);
    pair_with_sha(words, words + 8, bytes, count / 64);
    for (int n = 0; n < 16; n++) words[n] = __builtin_bswap32(words[n]);
    memcpy(state, words, 32);
    memcpy(other, words + 8, 32);
    return 1;
}
#else
int holdfast_sha256_pair(uint8_t *state, uint8_t *other, const void *bytes, size_t count) {
    (void)state, (void)other, (void)bytes, (void)count;
    return 0;
}

static void digest_blocks(holdfast_dual_digest *digest, const uint8_t *block, size_t blocks) {
    (void)digest, (void)block, (void)blocks;
}

int holdfast_dual_digest_init(holdfast_dual_digest *digest) {
    memset(digest, 0, sizeof *digest);
    return 0;
}
#endif

void holdfast_dual_digest_update(holdfast_dual_digest *digest, const void *bytes, size_t count) {
    const uint8_t *next = bytes;
    size_t held = digest->count % 64;
    digest->count += count;
    if (held > 0) {
        size_t taken = count < 64 - held ? count : 64 - held;
        if (taken > 0) memcpy(digest->rest + held, next, taken);
        next += taken;
        count -= taken;
        if (held + taken < 64) return;
        digest_blocks(digest, digest->rest, 1);
    }
    digest_blocks(digest, next, count / 64);
    if (count % 64 > 0) memcpy(digest->rest, next + count / 64 * 64, count % 64);
}

// The padding differs only in the byte order of the length (RFC 1321 §3.2, FIPS 180-4 §5.1.1).
void holdfast_dual_digest_final(const holdfast_dual_digest *digest, uint8_t *md5, uint8_t *sha256) {
    const size_t held = digest->count % 64, size = held < 56 ? 64 : 128;
    const uint64_t bits = digest->count * 8;
    uint8_t padded[128] = {0};
    memcpy(padded, digest->rest, held);
    padded[held] = 0x80;
    holdfast_dual_digest ended = *digest;
    for (int byte = 0; byte < 8; byte++) padded[size - 8 + byte] = (uint8_t)(bits >> (8 * byte));
    digest_blocks(&ended, padded, size / 64);
    for (int byte = 0; byte < 16; byte++)
        md5[byte] = (uint8_t)(ended.md5[byte / 4] >> (8 * (byte % 4)));
    ended = *digest;
    for (int byte = 0; byte < 8; byte++) padded[size - 1 - byte] = (uint8_t)(bits >> (8 * byte));
    digest_blocks(&ended, padded, size / 64);
    for (int byte = 0; byte < 32; byte++)
        sha256[byte] = (uint8_t)(ended.sha256[byte / 4] >> (8 * (3 - byte % 4)));
}
