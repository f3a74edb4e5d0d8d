// The closed loop that s3bench and etcdbench share. Each client is a thread with one connection and
// one operation in flight. Every latency is kept, so the percentiles are exact.

#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MAX_ENDPOINTS 16

typedef enum { DONE, VERIFIED, WRONG_CONTENT, FAILED } Outcome;

typedef struct {
    // The name in the report.
    const char *operation;
    // "HOST:PORT" of each server. The clients are spread over them.
    const char *endpoints[MAX_ENDPOINTS];
    int endpoint_count;
    int clients;
    // The run ends after `count` operations or `seconds`, whichever comes first.
    long count;
    double seconds;
    // The bytes that one operation transfers.
    size_t size;
    // Returns the state of a new client, which should connect now, before the time starts.
    void *(*open)(const char *endpoint);
    // Performs an operation. They are numbered from 0, across all clients.
    Outcome (*perform)(void *client, long number);
} Load;

// Runs the load, and prints one line of JSON. Returns the exit status: 0 if some operations
// succeeded and none read wrong content, or else 1.
int run_load(const Load *load);

// Sets the endpoints from a list that is separated by commas. It keeps and changes `list`.
void set_endpoints(Load *load, char *list);

// Returns a blocking socket whose calls time out after a minute, or -1.
int connect_to(const char *endpoint);

// Returns the next number of a xorshift generator, whose state must not be 0.
uint64_t next_random(uint64_t *state);

// Returns zeroed memory, or exits.
void *allocate(size_t size);

// Prints one of the first few errors of a run.
__attribute__((format(printf, 1, 2))) void complain(const char *format, ...);

// Prints an error, and exits with 2.
__attribute__((format(printf, 1, 2), noreturn)) void die(const char *format, ...);
