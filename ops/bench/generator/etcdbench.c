// Generates load on etcd's v3 API, with the same keys and values as holdfast-bench.
//
// It speaks gRPC itself, which costs far less than a library's client: HTTP/2 without TLS
// (RFC 9113), one stream at a time, and two kinds of protobuf message. It decodes no headers. A
// call that fails has only trailers, so a call has succeeded if a message comes back.

#include "load.h"
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const char *usage =
    "usage: etcdbench --endpoints HOST:PORT,... --operation put|range|mix [OPTIONS]\n"
    "\n"
    "  --operation   range reads linearizably and checks the value; mix alternates with put\n"
    "  --size BYTES  of each value, at most 8000 (default 256)\n"
    "  --keys N      the number of keys, all of which reads need (default 10000)\n"
    "  --clients N, --count N, --seconds N   the load (default 32, 10000 and 10)\n";

#define MAX_VALUE_BYTES 8000
#define MAX_FRAME_BYTES 16384
#define FRAME_HEADER_BYTES 9
// A gRPC message begins with a flag for compression, and its length.
#define MESSAGE_HEADER_BYTES 5

enum { DATA = 0, HEADERS = 1, RESET = 3, SETTINGS = 4, PING = 6, GO_AWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };

static Load load = {.operation = "", .clients = 32, .count = 10000, .seconds = 10, .size = 256};
static long keys = 10000;

typedef struct {
    unsigned char bytes[2 * MAX_FRAME_BYTES];
    size_t size;
} Buffer;

typedef struct {
    const char *endpoint;
    // -1 while there is no connection.
    int descriptor;
    uint32_t next_stream;
    // The bytes of DATA frames that haven't been returned to the connection's window.
    uint32_t unacknowledged;
    Buffer unsent, received, headers, message, answer;
} Client;

// MARK: Encoding

static void append(Buffer *buffer, const void *bytes, size_t size) {
    if (buffer->size + size > sizeof buffer->bytes) die("a message is too large");
    memcpy(buffer->bytes + buffer->size, bytes, size);
    buffer->size += size;
}

// Appends an integer of `size` bytes in big-endian order.
static void append_integer(Buffer *buffer, uint32_t value, int size) {
    while (size-- > 0) buffer->bytes[buffer->size++] = value >> 8 * size;
}

static uint32_t integer_at(const unsigned char *bytes, int size) {
    uint32_t value = 0;
    while (size-- > 0) value = value << 8 | *bytes++;
    return value;
}

// Appends a protobuf field of bytes, whose length is a varint.
static void append_field(Buffer *buffer, int number, const void *bytes, size_t size) {
    append_integer(buffer, number << 3 | 2, 1);
    size_t rest = size;
    for (; rest > 127; rest >>= 7) append_integer(buffer, (rest & 127) | 128, 1);
    append_integer(buffer, rest, 1);
    append(buffer, bytes, size);
}

// Appends a literal header (RFC 7541 §6.2.2). Both strings must be under 127 bytes.
static void append_header(Buffer *buffer, const char *name, const char *value) {
    append_integer(buffer, strlen(name), 2);
    append(buffer, name, strlen(name));
    append_integer(buffer, strlen(value), 1);
    append(buffer, value, strlen(value));
}

// Queues a frame's header. Its payload of `size` bytes must follow.
static Buffer *begin_frame(Client *client, int type, int flags, uint32_t stream, size_t size) {
    append_integer(&client->unsent, size, 3);
    append_integer(&client->unsent, type << 8 | flags, 2);
    append_integer(&client->unsent, stream, 4);
    return &client->unsent;
}

// MARK: The connection

static void reconnect(Client *client) {
    if (client->descriptor >= 0) close(client->descriptor);
    client->descriptor = connect_to(client->endpoint);
    client->next_stream = 1;
    client->unacknowledged = client->unsent.size = client->received.size = 0;
    append(&client->unsent, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 24);
    begin_frame(client, SETTINGS, 0, 0, 0);
}

// Sends what is queued, and receives until the buffer has `size` bytes.
static bool await_bytes(Client *client, size_t size) {
    Buffer *unsent = &client->unsent, *received = &client->received;
    while (received->size < size) {
        ssize_t count = unsent->size ? send(client->descriptor, unsent->bytes, unsent->size, 0) : 0;
        if (count != (ssize_t)unsent->size) return false;
        unsent->size = 0;
        count = recv(client->descriptor, received->bytes + received->size,
                     sizeof received->bytes - received->size, 0);
        if (count <= 0) return false;
        received->size += count;
    }
    return true;
}

// Reads frames until a stream ends, and collects its data. Returns false if the connection fails.
static bool read_answer(Client *client, uint32_t stream) {
    unsigned char *frame = client->received.bytes, *payload = frame + FRAME_HEADER_BYTES;
    client->answer.size = 0;
    while (await_bytes(client, FRAME_HEADER_BYTES)) {
        size_t size = integer_at(frame, 3);
        int type = frame[3], flags = frame[4];
        bool is_ours = integer_at(frame + 5, 4) == stream;
        if (size > MAX_FRAME_BYTES || !await_bytes(client, FRAME_HEADER_BYTES + size)) break;
        if (type == GO_AWAY || (type == RESET && is_ours)) break;
        if (type == SETTINGS && !(flags & ACK)) begin_frame(client, SETTINGS, ACK, 0, 0);
        if (type == PING && !(flags & ACK)) {
            append(begin_frame(client, PING, ACK, 0, size), payload, size);
        }
        if (type == DATA && is_ours) append(&client->answer, payload, size);
        if (type == DATA && (client->unacknowledged += size) > MAX_FRAME_BYTES) {
            append_integer(begin_frame(client, WINDOW_UPDATE, 0, 0, 4), client->unacknowledged, 4);
            client->unacknowledged = 0;
        }
        client->received.size -= FRAME_HEADER_BYTES + size;
        memmove(frame, payload + size, client->received.size);
        if (is_ours && (type == DATA || type == HEADERS) && (flags & END_STREAM)) return true;
    }
    return false;
}

// Sends the client's message to a method, and returns whether an answer came back.
static bool call(Client *client, const char *method) {
    Buffer *headers = &client->headers, *message = &client->message;
    uint32_t stream = client->next_stream;
    client->next_stream += 2;
    headers->size = 0;
    append_header(headers, ":method", "POST");
    append_header(headers, ":scheme", "http");
    append_header(headers, ":path", method);
    append_header(headers, ":authority", client->endpoint);
    append_header(headers, "content-type", "application/grpc");
    append_header(headers, "te", "trailers");
    Buffer *unsent = begin_frame(client, HEADERS, END_HEADERS, stream, headers->size);
    append(unsent, headers->bytes, headers->size);
    begin_frame(client, DATA, END_STREAM, stream, MESSAGE_HEADER_BYTES + message->size);
    append_integer(unsent, 0, 1);
    append_integer(unsent, message->size, 4);
    append(unsent, message->bytes, message->size);
    bool is_answered = read_answer(client, stream);
    if (is_answered && client->answer.size > MESSAGE_HEADER_BYTES) return true;
    complain("%s failed at %s", method, client->endpoint);
    if (!is_answered) reconnect(client);
    return false;
}

// MARK: Operations

static Outcome perform(void *state, long number) {
    Client *client = state;
    bool only_puts = strcmp(load.operation, "put") == 0;
    bool is_put = only_puts || (strcmp(load.operation, "mix") == 0 && number % 2 == 1);
    // Puts are sequential, so that a long run covers every key. Reads are scattered.
    long index = (only_puts ? (uint64_t)number : (uint64_t)number * 2654435761u) % keys;
    char key[32], value[MAX_VALUE_BYTES];
    snprintf(key, sizeof key, "bench/%010ld", index);
    uint64_t random = index * 0x9e3779b97f4a7c15ull + 1;
    for (size_t at = 0; at < load.size; at++) value[at] = 'a' + next_random(&random) % 26;
    client->message.size = 0;
    append_field(&client->message, 1, key, strlen(key));
    if (is_put) {
        append_field(&client->message, 2, value, load.size);
        return call(client, "/etcdserverpb.KV/Put") ? DONE : FAILED;
    }
    if (!call(client, "/etcdserverpb.KV/Range")) return FAILED;
    bool has_value = memmem(client->answer.bytes, client->answer.size, value, load.size) != NULL;
    return has_value ? VERIFIED : WRONG_CONTENT;
}

static void *open_client(const char *endpoint) {
    Client *client = allocate(sizeof(Client));
    client->endpoint = endpoint;
    client->descriptor = -1;
    reconnect(client);
    return client;
}

int main(int count, char **words) {
    static const struct option options[] = {
        {"endpoints", 1, 0, 'e'}, {"operation", 1, 0, 'o'}, {"size", 1, 0, 'z'},
        {"keys", 1, 0, 'k'},      {"clients", 1, 0, 'c'},   {"count", 1, 0, 'n'},
        {"seconds", 1, 0, 't'},   {0, 0, 0, 0}};
    for (int option; (option = getopt_long(count, words, "", options, NULL)) != -1;) {
        switch (option) {
        case 'e': set_endpoints(&load, optarg); break;
        case 'o': load.operation = optarg; break;
        case 'z': load.size = atol(optarg); break;
        case 'k': keys = atol(optarg); break;
        case 'c': load.clients = atoi(optarg); break;
        case 'n': load.count = atol(optarg); break;
        case 't': load.seconds = atof(optarg); break;
        default: return fputs(usage, stderr), 2;
        }
    }
    const char *name = load.operation;
    bool is_known = !strcmp(name, "put") || !strcmp(name, "range") || !strcmp(name, "mix");
    if (!is_known || load.size > MAX_VALUE_BYTES || keys < 1) return fputs(usage, stderr), 2;
    load.open = open_client;
    load.perform = perform;
    return run_load(&load);
}
