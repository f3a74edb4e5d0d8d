// A blocking HTTP/1.1 client with keep-alive, optionally over TLS.

#pragma once
#include <openssl/ssl.h>
#include <stdbool.h>
#include <sys/uio.h>

#define RECEIVE_BYTES (256 << 10)
#define MAX_TEXT_BYTES (4 << 20)

// Takes the body of a successful response, piece by piece.
typedef struct Sink {
    // If it is NULL, the body is only counted. Without TLS, the kernel then discards it uncopied.
    void (*take)(struct Sink *sink, const char *bytes, size_t count);
    // The number of bytes before this piece, and in the end the body's length.
    size_t offset;
} Sink;

typedef struct {
    const char *endpoint;
    SSL_CTX *tls;
    // -1 while there is no connection.
    int descriptor;
    SSL *session;
    // The bytes from `start` to `end` have been received and not yet parsed.
    char received[RECEIVE_BYTES];
    size_t start, end;
    // The last response. `text` has the beginning of its body, unless that went to a sink.
    int status;
    char etag[128];
    char text[MAX_TEXT_BYTES];
    size_t text_size;
} Connection;

// Returns the settings for TLS 1.3 with AES-256-GCM. The server's certificate isn't verified.
SSL_CTX *http_tls(void);

// Connects to "HOST:PORT", without TLS if `tls` is NULL. If that fails, each request tries again.
Connection *http_open(const char *endpoint, SSL_CTX *tls);

// Sends a request's parts, which it changes, and reads the response. `sink` may be NULL.
// Returns whether the status is 2xx.
bool http_exchange(Connection *connection, struct iovec *parts, int count, Sink *sink);
