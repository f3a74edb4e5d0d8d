#include "load.h"
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

// A client gives up after this many errors.
#define MAX_ERRORS 200
#define MAX_COMPLAINTS 5

typedef struct {
    pthread_t thread;
    const Load *load;
    const char *endpoint;
    // Of the successful operations, in milliseconds.
    float *latencies;
    long count, capacity, errors, wrong, verified;
} Client;

static pthread_barrier_t connected, started;
static atomic_long next_number;
static double end_time;

static double seconds_of(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec + time.tv_nsec * 1e-9;
}

static void record(Client *client, float milliseconds) {
    if (client->count == client->capacity) {
        client->capacity = client->capacity ? 2 * client->capacity : 4096;
        client->latencies = realloc(client->latencies, client->capacity * sizeof(float));
        if (!client->latencies) die("out of memory");
    }
    client->latencies[client->count++] = milliseconds;
}

static void *run_client(void *argument) {
    Client *client = argument;
    void *state = client->load->open(client->endpoint);
    pthread_barrier_wait(&connected);
    pthread_barrier_wait(&started);
    while (client->errors + client->wrong < MAX_ERRORS) {
        // Check the time first. A number that is taken and not used would leave a gap in the keys.
        double start = seconds_of(CLOCK_MONOTONIC);
        if (start >= end_time) break;
        long number = atomic_fetch_add(&next_number, 1);
        if (number >= client->load->count) break;
        Outcome outcome = client->load->perform(state, number);
        client->errors += outcome == FAILED;
        client->wrong += outcome == WRONG_CONTENT;
        client->verified += outcome == VERIFIED;
        if (outcome == DONE || outcome == VERIFIED) {
            record(client, (seconds_of(CLOCK_MONOTONIC) - start) * 1e3);
        }
    }
    return NULL;
}

static int compare_floats(const void *a, const void *b) {
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

// Returns the nearest-rank percentile of sorted latencies.
static float percentile(const Client *all, long per_thousand) {
    return all->count ? all->latencies[(all->count * per_thousand + 999) / 1000 - 1] : 0;
}

int run_load(const Load *load) {
    if (load->endpoint_count == 0 || load->clients < 1) die("no endpoints, or no clients");
    signal(SIGPIPE, SIG_IGN);
    Client *clients = allocate(load->clients * sizeof(Client)), all = {0};
    pthread_barrier_init(&connected, NULL, load->clients + 1);
    pthread_barrier_init(&started, NULL, load->clients + 1);
    for (int index = 0; index < load->clients; index++) {
        Client *client = &clients[index];
        client->load = load;
        client->endpoint = load->endpoints[index % load->endpoint_count];
        if (pthread_create(&client->thread, NULL, run_client, client)) die("too many threads");
    }
    pthread_barrier_wait(&connected);
    double start = seconds_of(CLOCK_MONOTONIC), before = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
    end_time = start + load->seconds;
    pthread_barrier_wait(&started);
    for (int index = 0; index < load->clients; index++) pthread_join(clients[index].thread, NULL);
    double seconds = seconds_of(CLOCK_MONOTONIC) - start;
    double cores = (seconds_of(CLOCK_PROCESS_CPUTIME_ID) - before) / seconds;

    for (Client *client = clients; client < clients + load->clients; client++) {
        for (long index = 0; index < client->count; index++) record(&all, client->latencies[index]);
        all.errors += client->errors;
        all.wrong += client->wrong;
        all.verified += client->verified;
    }
    if (all.count) qsort(all.latencies, all.count, sizeof(float), compare_floats);
    printf("{\"op\":\"%s\",\"size\":%zu,\"conns\":%d,\"ops\":%ld,\"errs\":%ld,\"bad\":%ld,"
           "\"secs\":%.3f,\"ops_s\":%.2f,\"mb_s\":%.2f,\"p50\":%.3f,\"p90\":%.3f,\"p99\":%.3f,"
           "\"p999\":%.3f,\"max\":%.3f,\"verified\":%ld,\"gen_cpu\":%.3f}\n",
           load->operation, load->size, load->clients, all.count, all.errors, all.wrong, seconds,
           all.count / seconds, all.count / seconds * load->size / 1e6, percentile(&all, 500),
           percentile(&all, 900), percentile(&all, 990), percentile(&all, 999),
           percentile(&all, 1000), all.verified, cores);
    return all.count == 0 || all.wrong > 0;
}

void set_endpoints(Load *load, char *list) {
    load->endpoint_count = 0;
    for (char *endpoint; (endpoint = strsep(&list, ","));) {
        if (load->endpoint_count == MAX_ENDPOINTS) die("more than %d endpoints", MAX_ENDPOINTS);
        load->endpoints[load->endpoint_count++] = endpoint;
    }
}

int connect_to(const char *endpoint) {
    char host[256], port[8];
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *address;
    if (sscanf(endpoint, "%255[^:]:%7s", host, port) != 2 ||
        getaddrinfo(host, port, &hints, &address) != 0) {
        die("invalid endpoint '%s'", endpoint);
    }
    int descriptor = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct timeval timeout = {.tv_sec = 60};
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    if (connect(descriptor, address->ai_addr, address->ai_addrlen) != 0) {
        complain("couldn't connect to %s", endpoint);
        close(descriptor);
        descriptor = -1;
    }
    freeaddrinfo(address);
    return descriptor;
}

uint64_t next_random(uint64_t *state) {
    *state ^= *state << 13;
    *state ^= *state >> 7;
    return *state ^= *state << 17;
}

void *allocate(size_t size) {
    void *memory = calloc(1, size);
    if (!memory) die("out of memory");
    return memory;
}

static void print_error(const char *format, va_list arguments) {
    char text[1024];
    vsnprintf(text, sizeof text, format, arguments);
    fprintf(stderr, "error: %s\n", text);
}

void complain(const char *format, ...) {
    static atomic_long count;
    if (atomic_fetch_add(&count, 1) >= MAX_COMPLAINTS) return;
    va_list arguments;
    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
}

void die(const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    exit(2);
}
