#include "http.h"
#include "load.h"
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

SSL_CTX *http_tls(void) {
    SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
    if (!tls || !SSL_CTX_set_min_proto_version(tls, TLS1_3_VERSION) ||
        !SSL_CTX_set_ciphersuites(tls, "TLS_AES_256_GCM_SHA384")) {
        die("TLS 1.3 is unavailable");
    }
    SSL_CTX_set_read_ahead(tls, 1);
    return tls;
}

static void disconnect(Connection *connection) {
    SSL_free(connection->session);
    if (connection->descriptor >= 0) close(connection->descriptor);
    connection->session = NULL;
    connection->descriptor = -1;
    connection->start = connection->end = 0;
}

static bool reconnect(Connection *connection) {
    connection->descriptor = connect_to(connection->endpoint);
    if (connection->descriptor < 0 || !connection->tls) return connection->descriptor >= 0;
    connection->session = SSL_new(connection->tls);
    SSL_set_fd(connection->session, connection->descriptor);
    if (SSL_connect(connection->session) == 1) return true;
    complain("the TLS handshake with %s failed", connection->endpoint);
    disconnect(connection);
    return false;
}

Connection *http_open(const char *endpoint, SSL_CTX *tls) {
    Connection *connection = allocate(sizeof(Connection));
    connection->endpoint = endpoint;
    connection->tls = tls;
    reconnect(connection);
    return connection;
}

static bool send_all(Connection *connection, struct iovec *parts, int count) {
    while (count > 0) {
        ssize_t sent = connection->session
                           ? SSL_write(connection->session, parts->iov_base, parts->iov_len)
                           : writev(connection->descriptor, parts, count);
        if (sent <= 0) return false;
        for (; count > 0 && (size_t)sent >= parts->iov_len; parts++, count--) {
            sent -= parts->iov_len;
        }
        if (count > 0) {
            parts->iov_base = (char *)parts->iov_base + sent;
            parts->iov_len -= sent;
        }
    }
    return true;
}

// Receives more bytes. Fails at the end of the stream, or if the buffer is full of unparsed ones.
static bool receive(Connection *connection) {
    connection->end -= connection->start;
    memmove(connection->received, connection->received + connection->start, connection->end);
    connection->start = 0;
    char *space = connection->received + connection->end;
    size_t size = RECEIVE_BYTES - connection->end;
    ssize_t count = connection->session ? SSL_read(connection->session, space, size)
                                        : recv(connection->descriptor, space, size, 0);
    if (count > 0) connection->end += count;
    return count > 0;
}

// Consumes and returns the text before a delimiter, or NULL. It is valid until the next `receive`.
static char *read_until(Connection *connection, const char *delimiter) {
    do {
        char *text = connection->received + connection->start;
        char *end = memmem(text, connection->end - connection->start, delimiter, strlen(delimiter));
        if (end) {
            *end = 0;
            connection->start += end - text + strlen(delimiter);
            return text;
        }
    } while (receive(connection));
    return NULL;
}

// Passes `size` bytes to the sink, or without one appends them to the text.
static bool read_content(Connection *connection, size_t size, Sink *sink) {
    while (size > 0) {
        size_t count = connection->end - connection->start;
        if (count == 0 && sink && !sink->take && !connection->session) {
            ssize_t discarded = recv(connection->descriptor, NULL, size, MSG_TRUNC);
            if (discarded <= 0) return false;
            sink->offset += discarded;
            size -= discarded;
            continue;
        }
        if (count == 0) {
            if (!receive(connection)) return false;
            continue;
        }
        if (count > size) count = size;
        const char *bytes = connection->received + connection->start;
        if (sink) {
            if (sink->take) sink->take(sink, bytes, count);
            sink->offset += count;
        } else if (connection->text_size + count < MAX_TEXT_BYTES) {
            memcpy(connection->text + connection->text_size, bytes, count);
            connection->text[connection->text_size += count] = 0;
        }
        connection->start += count;
        size -= count;
    }
    return true;
}

// Reads a body in chunked transfer coding (RFC 9112 §7.1), without trailers.
static bool read_chunks(Connection *connection, Sink *sink) {
    for (char *line; (line = read_until(connection, "\r\n"));) {
        size_t size = strtoul(line, NULL, 16);
        if (!read_content(connection, size, sink) || !read_until(connection, "\r\n")) break;
        if (size == 0) return true;
    }
    return false;
}

// Returns the value if a line is the header of that name, or else NULL.
static const char *value_of(const char *line, const char *name) {
    size_t size = strlen(name);
    if (strncasecmp(line, name, size) != 0 || line[size] != ':') return NULL;
    return line + size + 1 + strspn(line + size + 1, " ");
}

// Returns whether the connection can be used again. `status` stays 0 unless all has arrived.
static bool read_response(Connection *connection, Sink *sink) {
    int status = 0;
    char *head = read_until(connection, "\r\n\r\n");
    if (!head || sscanf(head, "HTTP/1.%*d %d", &status) != 1) return false;
    size_t length = 0;
    bool is_chunked = false, closes = false;
    for (const char *line, *value; (line = strsep(&head, "\n"));) {
        if ((value = value_of(line, "content-length"))) length = strtoul(value, NULL, 10);
        if ((value = value_of(line, "transfer-encoding"))) is_chunked = true;
        if ((value = value_of(line, "connection"))) closes = strncasecmp(value, "close", 5) == 0;
        if ((value = value_of(line, "etag"))) sscanf(value, "%127[^\r]", connection->etag);
    }
    if (status / 100 != 2) sink = NULL;
    if (status == 204) length = is_chunked = 0;
    if (is_chunked ? !read_chunks(connection, sink) : !read_content(connection, length, sink)) {
        return false;
    }
    connection->status = status;
    return !closes;
}

bool http_exchange(Connection *connection, struct iovec *parts, int count, Sink *sink) {
    connection->status = 0;
    connection->text[connection->text_size = 0] = 0;
    if (connection->descriptor < 0 && !reconnect(connection)) return false;
    // A server may refuse a request before it has read the body, so read even if sending fails.
    bool is_sent = send_all(connection, parts, count);
    if (!read_response(connection, sink) || !is_sent) disconnect(connection);
    return is_sent && connection->status / 100 == 2;
}
