// For `SHA256_Init`. Unlike its replacement, it doesn't allocate.
#define OPENSSL_SUPPRESS_DEPRECATED
#include "COpenSSLShim.h"

#include <endian.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <pthread.h>
#include <string.h>

// Never freed: they live as long as the process.
static EVP_MD *sha256, *sha1, *md5;
static EVP_CIPHER *aes_256_gcm;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void fetch(void) {
    sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
    sha1 = EVP_MD_fetch(NULL, "SHA1", NULL);
    md5 = EVP_MD_fetch(NULL, "MD5", NULL);
    aes_256_gcm = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
}

const EVP_MD *holdfast_sha256(void) {
    pthread_once(&once, fetch);
    return sha256;
}

const EVP_MD *holdfast_sha1(void) {
    pthread_once(&once, fetch);
    return sha1;
}

const EVP_MD *holdfast_md5(void) {
    pthread_once(&once, fetch);
    return md5;
}

// Contexts are thread-local, because creating one costs as much as using it. They are never freed:
// the calling threads are event loops and pool threads, which last until exit.
static _Thread_local EVP_MD_CTX *digest_context;
static _Thread_local EVP_CIPHER_CTX *cipher_context;

static EVP_MD_CTX *thread_digest_context(void) {
    if (!digest_context) digest_context = EVP_MD_CTX_new();
    return digest_context;
}

// The cipher is set only once, because setting it reallocates the context's state.
static EVP_CIPHER_CTX *thread_cipher_context(void) {
    if (cipher_context) return cipher_context;
    pthread_once(&once, fetch);
    cipher_context = EVP_CIPHER_CTX_new();
    if (cipher_context) EVP_EncryptInit_ex2(cipher_context, aes_256_gcm, NULL, NULL, NULL);
    return cipher_context;
}

int holdfast_digest(const EVP_MD *digest, const void *bytes, size_t count, uint8_t *out) {
    if (digest == holdfast_sha256()) {
        SHA256_CTX state;
        return SHA256_Init(&state) && SHA256_Update(&state, bytes, count) &&
               SHA256_Final(out, &state);
    }
    EVP_MD_CTX *context = thread_digest_context();
    return context && EVP_DigestInit_ex2(context, digest, NULL) == 1 &&
           EVP_DigestUpdate(context, bytes, count) == 1 &&
           EVP_DigestFinal_ex(context, out, NULL) == 1;
}

// The inner and the outer hash of HMAC after their first block, which depends only on the key.
typedef struct {
    SHA256_CTX inner, outer;
} hmac_key;

static int hmac_begin(const uint8_t key_block[64], uint8_t mask, SHA256_CTX *state) {
    uint8_t masked[64];
    for (size_t i = 0; i < sizeof masked; i++) masked[i] = key_block[i] ^ mask;
    int done = SHA256_Init(state) && SHA256_Update(state, masked, sizeof masked);
    OPENSSL_cleanse(masked, sizeof masked);
    return done;
}

static int hmac_set_key(const void *key, size_t key_count, hmac_key *out) {
    uint8_t key_block[64] = {0};
    if (key_count > sizeof key_block) {
        if (!holdfast_digest(holdfast_sha256(), key, key_count, key_block)) return 0;
    } else if (key_count > 0) {
        memcpy(key_block, key, key_count);
    }
    int done = hmac_begin(key_block, 0x36, &out->inner) && hmac_begin(key_block, 0x5c, &out->outer);
    OPENSSL_cleanse(key_block, sizeof key_block);
    return done;
}

// Uses up `state`.
static int hmac_finish(hmac_key *state, const void *bytes, size_t count, uint8_t *out) {
    uint8_t inner[32];
    return SHA256_Update(&state->inner, bytes, count) && SHA256_Final(inner, &state->inner) &&
           SHA256_Update(&state->outer, inner, sizeof inner) && SHA256_Final(out, &state->outer);
}

int holdfast_hmac_sha256(const void *key, size_t key_count, const void *bytes, size_t count,
                         uint8_t *out) {
    hmac_key state;
    int done = hmac_set_key(key, key_count, &state) && hmac_finish(&state, bytes, count, out);
    OPENSSL_cleanse(&state, sizeof state);
    return done;
}

// Hashes a message that follows the key's block, except for the last block with the padding
// (FIPS 180-4 §5.1.1), which it leaves in `last`. Only `state->h` is used.
static inline void hash_until_last_block(const SHA256_CTX *keyed, const uint8_t *bytes,
                                         size_t count, SHA256_CTX *state, uint8_t last[64]) {
    uint64_t bits = htobe64((64 + (uint64_t)count) * 8);
    memcpy(state->h, keyed->h, sizeof state->h);
    for (; count >= 64; bytes += 64, count -= 64) SHA256_Transform(state, bytes);
    memset(last, 0, 64);
    if (count > 0) memcpy(last, bytes, count);
    last[count] = 0x80;
    if (count >= 64 - sizeof bits) {
        SHA256_Transform(state, last);
        memset(last, 0, 64);
    }
    memcpy(last + 64 - sizeof bits, &bits, sizeof bits);
}

// A short message is two blocks, and each round of them waits for the one before. So each step is
// done for a batch of messages, whose rounds the processor can overlap.
int holdfast_hmac_sha256_each(const void *key, size_t key_count, const uint8_t *bytes,
                              const long *ends, size_t count, uint64_t *out) {
    enum { batch_count = 16 };
    hmac_key keyed;
    SHA256_CTX states[batch_count];
    uint8_t blocks[batch_count][64];
    uint32_t code[8];
    int done = hmac_set_key(key, key_count, &keyed);
    for (size_t first = 0; done && first < count; first += batch_count) {
        size_t size = count - first < batch_count ? count - first : batch_count;
        for (size_t i = 0; i < size; i++) {
            long start = first + i == 0 ? 0 : ends[first + i - 1];
            hash_until_last_block(&keyed.inner, bytes + start, (size_t)(ends[first + i] - start),
                                  &states[i], blocks[i]);
        }
        for (size_t i = 0; i < size; i++) SHA256_Transform(&states[i], blocks[i]);
        for (size_t i = 0; i < size; i++) {
            for (size_t j = 0; j < 8; j++) code[j] = htobe32(states[i].h[j]);
            hash_until_last_block(&keyed.outer, (const uint8_t *)code, sizeof code, &states[i],
                                  blocks[i]);
        }
        for (size_t i = 0; i < size; i++) SHA256_Transform(&states[i], blocks[i]);
        for (size_t i = 0; i < size; i++)
            out[first + i] = htobe64((uint64_t)states[i].h[0] << 32 | states[i].h[1]);
    }
    OPENSSL_cleanse(&keyed, sizeof keyed);
    OPENSSL_cleanse(states, sizeof states);
    OPENSSL_cleanse(blocks, sizeof blocks);
    OPENSSL_cleanse(code, sizeof code);
    return done;
}

// Only CSimulation sets it. It is hidden, so a shared library can't.
__attribute__((visibility("hidden"))) void (*holdfast_seal_observer)(
    const void *key, const void *nonce, const void *tag) = NULL;

int holdfast_gcm_seal(const uint8_t *key, const uint8_t *nonce, const void *associated,
                      size_t associated_count, const void *bytes, size_t count, uint8_t *out) {
    EVP_CIPHER_CTX *context = thread_cipher_context();
    int written = 0;
    if (!context || count > INT_MAX || associated_count > INT_MAX) return 0;
    if (EVP_EncryptInit_ex2(context, NULL, key, nonce, NULL) != 1) return 0;
    if (associated_count > 0 && EVP_EncryptUpdate(context, NULL, &written, associated,
                                                  (int)associated_count) != 1)
        return 0;
    if (count > 0 && EVP_EncryptUpdate(context, out, &written, bytes, (int)count) != 1) return 0;
    if (EVP_EncryptFinal_ex(context, out + count, &written) != 1) return 0;
    if (EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, 16, out + count) != 1) return 0;
    if (holdfast_seal_observer) holdfast_seal_observer(key, nonce, out + count);
    return 1;
}

int holdfast_gcm_open(const uint8_t *key, const uint8_t *nonce, const void *associated,
                      size_t associated_count, const void *bytes, size_t count, uint8_t *out) {
    EVP_CIPHER_CTX *context = thread_cipher_context();
    int written = 0;
    uint8_t tag[16], nothing[16];
    if (!context || count > INT_MAX || associated_count > INT_MAX) return 0;
    memcpy(tag, (const uint8_t *)bytes + count, sizeof tag);
    if (EVP_DecryptInit_ex2(context, NULL, key, nonce, NULL) != 1) return 0;
    if (associated_count > 0 && EVP_DecryptUpdate(context, NULL, &written, associated,
                                                  (int)associated_count) != 1)
        return 0;
    if (count > 0 && EVP_DecryptUpdate(context, out, &written, bytes, (int)count) != 1) return 0;
    return EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, sizeof tag, tag) == 1 &&
           EVP_DecryptFinal_ex(context, nothing, &written) == 1;
}

void holdfast_sha256_blocks(uint8_t *state, int is_first, const void *bytes, size_t count) {
    SHA256_CTX context;
    SHA256_Init(&context);
    for (int byte = 0; !is_first && byte < SHA256_DIGEST_LENGTH; byte++) {
        context.h[byte / 4] = context.h[byte / 4] << 8 | state[byte];
    }
    SHA256_Update(&context, bytes, count);
    for (int byte = 0; byte < SHA256_DIGEST_LENGTH; byte++) {
        state[byte] = (uint8_t)(context.h[byte / 4] >> (8 * (3 - byte % 4)));
    }
}
