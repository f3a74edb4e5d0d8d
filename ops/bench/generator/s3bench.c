// Generates load on an S3 endpoint, or on a cache in front of one. `run` has the workloads.
//
// The generator shares its cores with the servers, so it must not hash what it uploads. All objects
// of one size therefore have the same random bytes, except for a stamp at the end that follows from
// the key. The state of SHA-256 before the stamp is kept, so a signed payload costs one more block.
// A system that deduplicates blocks can't be compared on large objects.

#include "http.h"
#include "load.h"
#include "signing.h"
#include <getopt.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

static const char *usage =
    "usage: s3bench --endpoints HOST:PORT,... --operation NAME [OPTIONS]\n"
    "\n"
    "  --operation     put, multipart (parts of 8 MiB), get (at random), get-in-order, delete,\n"
    "                  list (a page of 1,000 keys), create-bucket, or write-files (to --bucket)\n"
    "  --auth          header (Signature Version 4), presigned, secure-link (nginx) or none\n"
    "  --key, --secret, --region   the credentials\n"
    "  --urls FILE     for reads, a path and query for each object, instead of --auth\n"
    "  --tls           use TLS 1.3, without verifying the certificate\n"
    "  --bucket /NAME  the bucket's path (default /bench)\n"
    "  --prefix TEXT   a key is this, and the object's number in eight digits\n"
    "  --size BYTES    of each object (default 4096)\n"
    "  --objects N     how many objects reads choose from (default 1000)\n"
    "  --compare N     compare every Nth body, and check only the others' length (default 1)\n"
    "  --seed N        chooses the objects' content (default 1)\n"
    "  --clients N, --count N, --seconds N   the load (default 1, 1000 and 10)\n";

#define STAMP_BYTES 64
#define PART_BYTES ((size_t)8 << 20)
#define MAX_PARTS 1024
#define PATH_BYTES 512
#define TOKEN_BYTES 1024
#define EMPTY_HASH "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

static Load load = {.operation = "", .clients = 1, .count = 1000, .seconds = 10, .size = 4096};
static const char *auth = "header", *bucket = "/bench", *prefix = "object";
static long objects = 1000, compare_interval = 1;
static uint64_t seed = 1;
static SSL_CTX *tls;
// The target of each object's GET, or NULL if requests are signed one by one.
static char **urls;

// What all objects have before their stamp.
static char *body;
static size_t body_size;
// The state of SHA-256 after each part's share of `body`. A single PUT has one part.
static SHA256_CTX part_states[MAX_PARTS];
static size_t part_size, part_count;

typedef struct {
    Connection *connection;
    long reads;
    // Where the client's listing continues, or empty.
    char token[TOKEN_BYTES];
} Client;

typedef struct {
    Sink sink;
    char stamp[STAMP_BYTES];
    bool differs;
} Comparison;

// MARK: Objects

static void create_body(bool in_parts) {
    body_size = load.size - STAMP_BYTES;
    body = allocate(load.size);
    uint64_t state = seed * 2654435761u + load.size + 88172645463325252ull;
    for (size_t offset = 0; offset < body_size; offset += sizeof state) {
        next_random(&state);
        memcpy(body + offset, &state, sizeof state);
    }
    part_size = in_parts ? PART_BYTES : load.size;
    part_count = (body_size + part_size - 1) / part_size;
    if (part_count > MAX_PARTS) die("more than %d parts", MAX_PARTS);
    for (size_t part = 0; part < part_count; part++) {
        size_t offset = part * part_size, rest = body_size - offset;
        SHA256_Init(&part_states[part]);
        SHA256_Update(&part_states[part], body + offset, rest < part_size ? rest : part_size);
    }
}

static void stamp_of(long number, char stamp[STAMP_BYTES]) {
    uint64_t state = (number + 1) * 0x9e3779b97f4a7c15ull + seed;
    for (size_t offset = 0; offset < STAMP_BYTES; offset += sizeof state) {
        next_random(&state);
        memcpy(stamp + offset, &state, sizeof state);
    }
}

static void path_of(long number, char path[PATH_BYTES]) {
    snprintf(path, PATH_BYTES, "%s/%s%08ld", bucket, prefix, number);
}

static void compare(Sink *sink, const char *bytes, size_t count) {
    Comparison *comparison = (Comparison *)sink;
    size_t offset = sink->offset;
    if (offset + count > load.size) return;  // The length will be wrong.
    if (offset < body_size) {
        size_t shared = count < body_size - offset ? count : body_size - offset;
        comparison->differs |= memcmp(bytes, body + offset, shared) != 0;
        bytes += shared, offset += shared, count -= shared;
    }
    if (count > 0) {
        comparison->differs |= memcmp(bytes, comparison->stamp + (offset - body_size), count) != 0;
    }
}

// MARK: Requests

typedef struct {
    const char *method, *path, *query;
    // The body in up to two pieces, and its hash if there is one.
    struct iovec content[2];
    const char *hash;
    Sink *sink;
} Request;

static bool send_request(Client *client, Request request) {
    Connection *connection = client->connection;
    const char *query = request.query ? request.query : "";
    char signature[1024] = "", length[48] = "", head[8192];
    if (!urls && strcmp(auth, "header") == 0) {
        sign_headers(signature, sizeof signature, request.method, connection->endpoint,
                     request.path, query, request.hash ? request.hash : EMPTY_HASH);
    }
    if (strcmp(request.method, "PUT") == 0 || strcmp(request.method, "POST") == 0) {
        snprintf(length, sizeof length, "Content-Length: %zu\r\n",
                 request.content[0].iov_len + request.content[1].iov_len);
    }
    snprintf(head, sizeof head, "%s %s%s%s HTTP/1.1\r\nHost: %s\r\n%s%s\r\n", request.method,
             request.path, *query ? "?" : "", query, connection->endpoint, signature, length);
    struct iovec parts[] = {{head, strlen(head)}, request.content[0], request.content[1]};
    if (http_exchange(connection, parts, 3, request.sink)) return true;
    if (connection->status == 409 && request.path == bucket) return true;  // It exists already.
    complain("%s %s: status %d %.300s", request.method, request.path, connection->status,
             connection->text);
    return false;
}

// Copies the text after an XML tag of the last response. Returns false if there is no such tag.
static bool find_element(const Client *client, const char *tag, char value[TOKEN_BYTES]) {
    const char *found = strstr(client->connection->text, tag);
    *value = 0;
    return found && sscanf(found + strlen(tag), "%1023[^<]", value) == 1;
}

// Uploads one part of an object. The last one ends with the stamp.
static bool put_part(Client *client, long number, size_t part, const char *query) {
    char path[PATH_BYTES], stamp[STAMP_BYTES], hash[HASH_TEXT_BYTES];
    unsigned char digest[SHA256_DIGEST_LENGTH];
    bool is_last = part == part_count - 1;
    size_t offset = part * part_size, stamp_size = is_last ? STAMP_BYTES : 0;
    path_of(number, path);
    stamp_of(number, stamp);
    SHA256_CTX state = part_states[part];
    SHA256_Update(&state, stamp, stamp_size);
    SHA256_Final(digest, &state);
    format_hash(digest, hash);
    Request request = {.method = "PUT", .path = path, .query = query, .hash = hash};
    request.content[0] = (struct iovec){body + offset, is_last ? body_size - offset : part_size};
    request.content[1] = (struct iovec){stamp, stamp_size};
    return send_request(client, request);
}

// MARK: Operations

static Outcome put(void *client, long number) {
    return put_part(client, number, 0, NULL) ? DONE : FAILED;
}

static Outcome put_in_parts(void *state, long number) {
    Client *client = state;
    char path[PATH_BYTES], id[TOKEN_BYTES], encoded[3 * TOKEN_BYTES], query[4 * TOKEN_BYTES];
    char list[256 * MAX_PARTS], hash[HASH_TEXT_BYTES];
    path_of(number, path);
    Request request = {.method = "POST", .path = path, .query = "uploads="};
    if (!send_request(client, request) || !find_element(client, "<UploadId>", id)) return FAILED;
    encode_value(id, encoded);
    size_t size = sprintf(list, "<CompleteMultipartUpload>");
    for (size_t part = 0; part < part_count; part++) {
        snprintf(query, sizeof query, "partNumber=%zu&uploadId=%s", part + 1, encoded);
        if (!put_part(client, number, part, query)) return FAILED;
        size += sprintf(list + size, "<Part><PartNumber>%zu</PartNumber><ETag>%s</ETag></Part>",
                        part + 1, client->connection->etag);
    }
    size += sprintf(list + size, "</CompleteMultipartUpload>");
    hash_text(list, hash);
    snprintf(query, sizeof query, "uploadId=%s", encoded);
    request.query = query;
    request.hash = hash;
    request.content[0] = (struct iovec){list, size};
    // The completion can fail after its status has been sent.
    bool is_done = send_request(client, request) && !strstr(client->connection->text, "<Error>");
    return is_done ? DONE : FAILED;
}

static Outcome get_in_order(void *state, long number) {
    Client *client = state;
    char path[PATH_BYTES];
    Comparison comparison = {.sink.take = client->reads++ % compare_interval ? NULL : compare};
    number %= objects;
    path_of(number, path);
    stamp_of(number, comparison.stamp);
    Request request = {.method = "GET", .path = urls ? urls[number] : path};
    request.sink = &comparison.sink;
    if (!send_request(client, request)) return FAILED;
    if (comparison.differs || comparison.sink.offset != load.size) {
        complain("%s has the wrong content, of %zu bytes", path, comparison.sink.offset);
        return WRONG_CONTENT;
    }
    return comparison.sink.take ? VERIFIED : DONE;
}

static Outcome get(void *client, long number) {
    uint64_t state = (number + 1) * 0x9e3779b97f4a7c15ull;
    return get_in_order(client, next_random(&state) % objects);
}

static Outcome delete_object(void *client, long number) {
    char path[PATH_BYTES];
    path_of(number, path);
    return send_request(client, (Request){.method = "DELETE", .path = path}) ? DONE : FAILED;
}

// Reads the next page of the listing, which starts again at its end.
static Outcome list_page(void *state, long number) {
    (void)number;
    Client *client = state;
    char encoded[3 * TOKEN_BYTES], query[4 * TOKEN_BYTES];
    encode_value(client->token, encoded);
    snprintf(query, sizeof query, "%s%s%slist-type=2&max-keys=1000&prefix=%s",
             *encoded ? "continuation-token=" : "", encoded, *encoded ? "&" : "", prefix);
    Request request = {.method = "GET", .path = bucket, .query = query};
    if (!send_request(client, request)) return FAILED;
    find_element(client, "<NextContinuationToken>", client->token);
    return strstr(client->connection->text, "<Key>") ? DONE : WRONG_CONTENT;
}

static Outcome create_bucket(void *client, long number) {
    (void)number;
    return send_request(client, (Request){.method = "PUT", .path = bucket}) ? DONE : FAILED;
}

// Writes the objects as files, for a cache whose origin is a plain web server.
static int write_files(void) {
    for (long number = 0; number < objects; number++) {
        char path[PATH_BYTES];
        path_of(number, path);
        stamp_of(number, body + body_size);
        FILE *file = fopen(path, "w");
        if (!file || fwrite(body, load.size, 1, file) != 1 || fclose(file) != 0) {
            die("couldn't write %s", path);
        }
    }
    return 0;
}

// MARK: Setup

static void *open_client(const char *endpoint) {
    Client *client = allocate(sizeof(Client));
    client->connection = http_open(endpoint, tls);
    return client;
}

static void read_urls(const char *path) {
    FILE *file = fopen(path, "r");
    urls = allocate(objects * sizeof(char *));
    for (long number = 0; number < objects; number++) {
        if (!file || fscanf(file, "%ms", &urls[number]) != 1) die("too few URLs in %s", path);
    }
    fclose(file);
}

static void sign_urls(void) {
    bool is_presigned = strcmp(auth, "presigned") == 0;
    if (!is_presigned && strcmp(auth, "secure-link") != 0) die("unknown --auth '%s'", auth);
    if (is_presigned && load.endpoint_count != 1) die("presigned URLs need exactly one endpoint");
    urls = allocate(objects * sizeof(char *));
    for (long number = 0; number < objects; number++) {
        char path[PATH_BYTES];
        path_of(number, path);
        urls[number] = is_presigned ? presigned_url(load.endpoints[0], path) : secure_link(path);
    }
}

static void parse_options(int count, char **words) {
    static const struct option options[] = {
        {"endpoints", 1, 0, 'e'}, {"operation", 1, 0, 'o'}, {"auth", 1, 0, 'a'},
        {"key", 1, 0, 'k'},       {"secret", 1, 0, 's'},    {"region", 1, 0, 'r'},
        {"urls", 1, 0, 'u'},      {"tls", 0, 0, 'T'},       {"bucket", 1, 0, 'b'},
        {"prefix", 1, 0, 'p'},    {"size", 1, 0, 'z'},      {"objects", 1, 0, 'O'},
        {"compare", 1, 0, 'v'},   {"seed", 1, 0, 'S'},      {"clients", 1, 0, 'c'},
        {"count", 1, 0, 'n'},     {"seconds", 1, 0, 't'},   {0, 0, 0, 0}};
    const char *key = "", *secret = "", *region = "us-east-1", *url_file = NULL;
    for (int option; (option = getopt_long(count, words, "", options, NULL)) != -1;) {
        switch (option) {
        case 'e': set_endpoints(&load, optarg); break;
        case 'o': load.operation = optarg; break;
        case 'a': auth = optarg; break;
        case 'k': key = optarg; break;
        case 's': secret = optarg; break;
        case 'r': region = optarg; break;
        case 'u': url_file = optarg; break;
        case 'T': tls = http_tls(); break;
        case 'b': bucket = optarg; break;
        case 'p': prefix = optarg; break;
        case 'z': load.size = atol(optarg); break;
        case 'O': objects = atol(optarg); break;
        case 'v': compare_interval = atol(optarg); break;
        case 'S': seed = atol(optarg); break;
        case 'c': load.clients = atoi(optarg); break;
        case 'n': load.count = atol(optarg); break;
        case 't': load.seconds = atof(optarg); break;
        default: fputs(usage, stderr); exit(2);
        }
    }
    if (load.size <= STAMP_BYTES) die("--size must be over %d", STAMP_BYTES);
    if (objects < 1 || compare_interval < 1) die("--objects and --compare must be positive");
    set_credentials(key, secret, region);
    if (url_file) read_urls(url_file);
    else if (strcmp(auth, "header") != 0 && strcmp(auth, "none") != 0) sign_urls();
}

int main(int count, char **words) {
    static const struct {
        const char *name;
        Outcome (*perform)(void *, long);
    } operations[] = {{"put", put},
                      {"multipart", put_in_parts},
                      {"get", get},
                      {"get-in-order", get_in_order},
                      {"delete", delete_object},
                      {"list", list_page},
                      {"create-bucket", create_bucket}};
    parse_options(count, words);
    for (size_t index = 0; index < sizeof operations / sizeof *operations; index++) {
        if (!strcmp(load.operation, operations[index].name)) {
            load.perform = operations[index].perform;
        }
    }
    create_body(load.perform == put_in_parts);
    if (strcmp(load.operation, "write-files") == 0) return write_files();
    if (!load.perform) return fputs(usage, stderr), 2;
    load.open = open_client;
    return run_load(&load);
}
