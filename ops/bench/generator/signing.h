// Signs requests and URLs. Paths must need no percent-encoding.

#pragma once
#include <stddef.h>

#define HASH_TEXT_BYTES 65

// Sets the credentials for all of the functions below. It keeps the strings.
void set_credentials(const char *key, const char *secret, const char *region);

// Writes the headers of AWS Signature Version 4. `query` must be sorted and encoded, and
// `payload_hash` is the body's SHA-256 in hexadecimal.
void sign_headers(char *headers, size_t size, const char *method, const char *host,
                  const char *path, const char *query, const char *payload_hash);

// Returns the path and query of a presigned GET, which is valid for a day.
char *presigned_url(const char *host, const char *path);

// Returns the same for nginx's `secure_link_md5 "$secure_link_expires$uri SECRET"`, with the
// parameters `md5` and `expires`.
char *secure_link(const char *path);

// Writes a SHA-256 digest in hexadecimal.
void format_hash(const unsigned char *digest, char text[HASH_TEXT_BYTES]);

// Writes the SHA-256 of a string in hexadecimal.
void hash_text(const char *string, char text[HASH_TEXT_BYTES]);

// Percent-encodes a query's value. `encoded` needs three bytes for each one, and a terminator.
void encode_value(const char *value, char *encoded);
