// Additions to OpenSSL 3.0 for Swift: wrappers for macros, thread-local contexts, and a BIO over
// caller-owned memory. Unless noted otherwise, functions return 1 on success and 0 on failure.
#ifndef HOLDFAST_OPENSSL_SHIM_H
#define HOLDFAST_OPENSSL_SHIM_H

#include <openssl/types.h>
#include <stddef.h>
#include <stdint.h>

// Digest algorithms. Each is fetched once, because a fetch costs more than hashing a short message.
const EVP_MD *holdfast_sha256(void);
const EVP_MD *holdfast_sha1(void);
const EVP_MD *holdfast_md5(void);

/// Hashes a message using a thread-local context. `out` must fit the digest.
int holdfast_digest(const EVP_MD *digest, const void *bytes, size_t count, uint8_t *out);

/// Hashes whole blocks of 64 bytes into `state`, which is SHA-256's intermediate hash value as 32
/// big-endian bytes. If `is_first` is set, the initial value is used instead of the given one.
void holdfast_sha256_blocks(uint8_t *state, int is_first, const void *bytes, size_t count);

/// Hashes the same whole blocks into two such states, which takes little longer than one. Returns 0
/// and does nothing if the CPU lacks the required instructions.
int holdfast_sha256_pair(uint8_t *state, uint8_t *other, const void *bytes, size_t count);

/// The state of a combined MD5 and SHA-256 computation, which takes little longer than MD5 alone.
/// It can be copied by value.
typedef struct {
    uint32_t md5[4];
    uint32_t sha256[8];
    uint64_t count;
    uint8_t rest[64];
} holdfast_dual_digest;

/// Returns 0 if the CPU lacks the required instructions. The state must not be used in that case.
int holdfast_dual_digest_init(holdfast_dual_digest *digest);
void holdfast_dual_digest_update(holdfast_dual_digest *digest, const void *bytes, size_t count);
/// Stores the digests of the input so far, 16 and 32 bytes. Further updates are allowed.
void holdfast_dual_digest_final(const holdfast_dual_digest *digest, uint8_t *md5, uint8_t *sha256);

/// Computes HMAC-SHA256 (RFC 2104). `out` must fit 32 bytes.
int holdfast_hmac_sha256(const void *key, size_t key_count, const void *bytes, size_t count,
                         uint8_t *out);

/// Computes the HMAC-SHA256 of `count` consecutive messages, which end at the offsets `ends` of
/// `bytes`. Stores the first 8 bytes of each in `out`.
int holdfast_hmac_sha256_each(const void *key, size_t key_count, const uint8_t *bytes,
                              const long *ends, size_t count, uint64_t *out);

/// Encrypts with AES-256-GCM (NIST SP 800-38D), given a 32-byte key and a 12-byte nonce. Writes
/// `count` bytes followed by the 16-byte tag to `out`, which may equal `bytes`.
int holdfast_gcm_seal(const uint8_t *key, const uint8_t *nonce, const void *associated,
                      size_t associated_count, const void *bytes, size_t count, uint8_t *out);

/// Decrypts `count` bytes that are followed by their tag. Returns 0 if authentication fails, in
/// which case `out` must not be read.
int holdfast_gcm_open(const uint8_t *key, const uint8_t *nonce, const void *associated,
                      size_t associated_count, const void *bytes, size_t count, uint8_t *out);

/// The buffers between OpenSSL and a socket. OpenSSL calls `pull` to read directly into its own
/// memory, and appends output at `out_end`. The caller sends `out[out_start..<out_end]`.
typedef struct {
    /// Reads up to `count` bytes without blocking. Returns their number, or 0 if none are
    /// available.
    size_t (*pull)(void *source, uint8_t *bytes, size_t count);
    void *source;
    uint8_t *out;
    size_t out_start, out_end, out_capacity;
} holdfast_tls_buffers;

/// Creates a BIO over `buffers`, which must outlive it. Returns NULL if allocation fails.
BIO *holdfast_tls_bio(holdfast_tls_buffers *buffers);

/// Makes a server choose "h2" by ALPN if the client offers it, and otherwise "http/1.1".
void holdfast_ssl_ctx_offer_http2(SSL_CTX *context);
/// Makes a server use `named`, which must outlive `context`, for clients that ask for a name in its
/// certificate.
void holdfast_ssl_ctx_switch_by_name(SSL_CTX *context, SSL_CTX *named);
/// Returns 1 if the handshake has chosen "h2".
int holdfast_ssl_uses_http2(const SSL *ssl);

// Wrappers for OpenSSL macros.
int holdfast_ssl_ctx_only_tls13(SSL_CTX *context);
/// Also allows TLS 1.2, with ECDHE and AEAD ciphers only, and without renegotiation (RFC 9325).
int holdfast_ssl_ctx_allow_tls12(SSL_CTX *context);
void holdfast_ssl_ctx_set_modes(SSL_CTX *context);
/// Makes connections read up to a full record at once, instead of its header and body separately.
void holdfast_ssl_ctx_read_ahead(SSL_CTX *context);
void holdfast_ssl_ctx_without_session_cache(SSL_CTX *context);
int holdfast_ssl_set_server_name(SSL *ssl, const char *name);
int holdfast_ssl_ctx_add_chain_certificate(SSL_CTX *context, X509 *certificate);
long holdfast_bio_contents(BIO *bio, const char **bytes);
EVP_PKEY *holdfast_make_p256_key(void);

/// Copies the only URI among a certificate's subject alternative names, without a NUL terminator.
/// Returns its length, or -1 if there is not exactly one URI or it does not fit.
long holdfast_certificate_uri(X509 *certificate, char *out, size_t capacity);

/// Counts a certificate's CRL distribution points whose names are relative to their issuer, without
/// expanding them (RFC 5280 §4.2.1.13). A malformed extension counts as none: OpenSSL rejects it.
int holdfast_certificate_relative_points(const X509 *certificate);

#endif
