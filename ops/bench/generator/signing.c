// This uses OpenSSL's old SHA-256 functions. The new ones allocate and take locks, which would make
// the generator the bottleneck for small objects.

#include "signing.h"
#include "load.h"
#include <ctype.h>
#include <openssl/evp.h>
#include <openssl/md5.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define URL_BYTES 2048
#define URL_SECONDS 86400

static const char *access_key, *secret_key, *signing_region;

// The states of HMAC-SHA-256 (RFC 2104) after its inner and its outer pad.
typedef struct {
    SHA256_CTX inner, outer;
} Key;

// The time of a signature, and the key for that day.
typedef struct {
    time_t second;
    char timestamp[20], scope[128];
    Key key;
} Scope;

static void hash(const void *bytes, size_t size, unsigned char digest[32]) {
    SHA256_CTX state;
    SHA256_Init(&state);
    SHA256_Update(&state, bytes, size);
    SHA256_Final(digest, &state);
}

static Key key_of(const void *bytes, size_t size) {
    unsigned char block[64] = {0}, inner[64], outer[64];
    if (size > sizeof block) hash(bytes, size, block);
    else memcpy(block, bytes, size);
    for (size_t index = 0; index < sizeof block; index++) {
        inner[index] = block[index] ^ 0x36;
        outer[index] = block[index] ^ 0x5c;
    }
    Key key;
    SHA256_Init(&key.inner);
    SHA256_Update(&key.inner, inner, sizeof inner);
    SHA256_Init(&key.outer);
    SHA256_Update(&key.outer, outer, sizeof outer);
    return key;
}

static void authenticate(Key key, const char *text, unsigned char digest[32]) {
    SHA256_Update(&key.inner, text, strlen(text));
    SHA256_Final(digest, &key.inner);
    SHA256_Update(&key.outer, digest, 32);
    SHA256_Final(digest, &key.outer);
}

// Each thread derives its key once a second.
static const Scope *current_scope(void) {
    static _Thread_local Scope scope;
    time_t now = time(NULL);
    if (now == scope.second) return &scope;
    scope.second = now;
    char day[12], secret[256];
    struct tm parts;
    strftime(scope.timestamp, sizeof scope.timestamp, "%Y%m%dT%H%M%SZ", gmtime_r(&now, &parts));
    strftime(day, sizeof day, "%Y%m%d", &parts);
    snprintf(scope.scope, sizeof scope.scope, "%s/%s/s3/aws4_request", day, signing_region);
    snprintf(secret, sizeof secret, "AWS4%s", secret_key);
    scope.key = key_of(secret, strlen(secret));
    const char *steps[] = {day, signing_region, "s3", "aws4_request"};
    for (int step = 0; step < 4; step++) {
        unsigned char digest[32];
        authenticate(scope.key, steps[step], digest);
        scope.key = key_of(digest, sizeof digest);
    }
    return &scope;
}

static void sign(const Scope *scope, const char *request, char signature[HASH_TEXT_BYTES]) {
    char request_hash[HASH_TEXT_BYTES], text[512];
    unsigned char digest[32];
    hash_text(request, request_hash);
    snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", scope->timestamp, scope->scope,
             request_hash);
    authenticate(scope->key, text, digest);
    format_hash(digest, signature);
}

void set_credentials(const char *key, const char *secret, const char *region) {
    access_key = key;
    secret_key = secret;
    signing_region = region;
}

void sign_headers(char *headers, size_t size, const char *method, const char *host,
                  const char *path, const char *query, const char *payload_hash) {
    const Scope *scope = current_scope();
    const char *names = "host;x-amz-content-sha256;x-amz-date";
    char request[8192], signature[HASH_TEXT_BYTES];
    snprintf(request, sizeof request,
             "%s\n%s\n%s\nhost:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n\n%s\n%s", method, path,
             query, host, payload_hash, scope->timestamp, names, payload_hash);
    sign(scope, request, signature);
    snprintf(headers, size,
             "x-amz-content-sha256: %s\r\nx-amz-date: %s\r\nAuthorization: AWS4-HMAC-SHA256 "
             "Credential=%s/%s, SignedHeaders=%s, Signature=%s\r\n",
             payload_hash, scope->timestamp, access_key, scope->scope, names, signature);
}

char *presigned_url(const char *host, const char *path) {
    const Scope *scope = current_scope();
    char credential[272], encoded[3 * sizeof credential], query[1024], request[2048];
    char signature[HASH_TEXT_BYTES], *url = allocate(URL_BYTES);
    snprintf(credential, sizeof credential, "%s/%s", access_key, scope->scope);
    encode_value(credential, encoded);
    snprintf(query, sizeof query,
             "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=%s&X-Amz-Date=%s&"
             "X-Amz-Expires=%d&X-Amz-SignedHeaders=host",
             encoded, scope->timestamp, URL_SECONDS);
    snprintf(request, sizeof request, "GET\n%s\n%s\nhost:%s\n\nhost\nUNSIGNED-PAYLOAD", path, query,
             host);
    sign(scope, request, signature);
    snprintf(url, URL_BYTES, "%s?%s&X-Amz-Signature=%s", path, query, signature);
    return url;
}

char *secure_link(const char *path) {
    long expiry = time(NULL) + URL_SECONDS;
    char text[1024], token[32], *url = allocate(URL_BYTES);
    unsigned char digest[MD5_DIGEST_LENGTH];
    snprintf(text, sizeof text, "%ld%s %s", expiry, path, secret_key);
    MD5((unsigned char *)text, strlen(text), digest);
    // The token is in base64url, without padding.
    EVP_EncodeBlock((unsigned char *)token, digest, sizeof digest);
    for (char *at = token; *at; at++) *at = *at == '+' ? '-' : *at == '/' ? '_' : *at;
    snprintf(url, URL_BYTES, "%s?md5=%.22s&expires=%ld", path, token, expiry);
    return url;
}

void format_hash(const unsigned char *digest, char text[HASH_TEXT_BYTES]) {
    for (int index = 0; index < 32; index++) {
        text[2 * index] = "0123456789abcdef"[digest[index] >> 4];
        text[2 * index + 1] = "0123456789abcdef"[digest[index] & 15];
    }
    text[64] = 0;
}

void hash_text(const char *string, char text[HASH_TEXT_BYTES]) {
    unsigned char digest[32];
    hash(string, strlen(string), digest);
    format_hash(digest, text);
}

void encode_value(const char *value, char *encoded) {
    for (const unsigned char *at = (const unsigned char *)value; *at; at++) {
        if (isalnum(*at) || strchr("-_.~", *at)) *encoded++ = *at;
        else encoded += sprintf(encoded, "%%%02X", *at);
    }
    *encoded = 0;
}
