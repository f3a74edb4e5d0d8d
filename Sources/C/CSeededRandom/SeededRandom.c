// For `RAND_set_rand_method`. Its replacement only works before OpenSSL's first random byte.
#define OPENSSL_SUPPRESS_DEPRECATED
#include "CSeededRandom.h"

#include <openssl/rand.h>
#include <openssl/sha.h>
#include <pthread.h>
#include <stdbool.h>
#include <string.h>

static _Thread_local bool is_seeded;
static _Thread_local struct { uint64_t seed, counter; } state;

static int fill(unsigned char *bytes, int count) {
    if (!is_seeded) return RAND_OpenSSL()->bytes(bytes, count);
    for (int offset = 0; offset < count; offset += SHA256_DIGEST_LENGTH) {
        unsigned char block[SHA256_DIGEST_LENGTH];
        size_t rest = (size_t)(count - offset);
        state.counter += 1;
        SHA256((const unsigned char *)&state, sizeof state, block);
        memcpy(bytes + offset, block, rest < sizeof block ? rest : sizeof block);
    }
    return 1;
}

static void install(void) {
    static RAND_METHOD method;
    method = *RAND_OpenSSL();
    method.bytes = fill;
    RAND_set_rand_method(&method);
}

void holdfast_seeded_random_begin(uint64_t seed) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, install);
    state.seed = seed;
    state.counter = 0;
    is_seeded = true;
}

void holdfast_seeded_random_end(void) { is_seeded = false; }
