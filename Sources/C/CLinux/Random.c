#define _GNU_SOURCE
#include "CLinux.h"

#include <errno.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <sys/random.h>

static uint64_t cycle_counter(void) {
#if defined(__x86_64__)
    return __builtin_ia32_rdtsc();
#elif defined(__aarch64__)
    uint64_t cycles;
    __asm__ volatile("mrs %0, cntvct_el0" : "=r"(cycles));
    return cycles;
#else
    return holdfast_monotonic_time();
#endif
}

static EVP_MD *shake;
static void fetch(void) { shake = EVP_MD_fetch(NULL, "SHAKE256", NULL); }

int holdfast_mix_random(const uint8_t *key, uint64_t cycles, void *bytes, size_t count) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, fetch);
    if (count == 0) return 0;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    int done = context && EVP_DigestInit_ex2(context, shake, NULL) &&
               EVP_DigestUpdate(context, key, 32) && EVP_DigestUpdate(context, &cycles, 8) &&
               EVP_DigestFinalXOF(context, bytes, count);
    EVP_MD_CTX_free(context);
    return done ? 0 : -EIO;
}

int holdfast_random(void *bytes, size_t count) {
    uint8_t key[32];
    // The kernel never returns part of so small a request.
    while (getrandom(key, sizeof key, 0) < 0) {
        if (errno != EINTR) return -errno;
    }
    // XOR would not do: bytes that were a public nonce before a restore may be a key after it.
    return holdfast_mix_random(key, cycle_counter(), bytes, count);
}
