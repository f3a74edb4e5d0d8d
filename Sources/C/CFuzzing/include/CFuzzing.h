// What the fuzzer cannot do in Swift: report a trap or a hang with its input, count allocations,
// fork, and list the program's types. It replaces malloc, so only holdfast-fuzz may link it.
#ifndef HOLDFAST_CFUZZING_H
#define HOLDFAST_CFUZZING_H

#include <stdbool.h>
#include <stddef.h>

// From now on a trap, or one input that takes `seconds` of processor time (at most twice that), is
// reported like holdfast_fuzz_fail.
void holdfast_fuzz_watch(int seconds);

// Copies the target's name and the input for a report. Until holdfast_fuzz_end, it is a failure if
// the calling thread requests more than `max_bytes` from malloc in total.
void holdfast_fuzz_begin(
    const char *target, const unsigned char *input, size_t count, size_t max_bytes);
void holdfast_fuzz_end(void);

// Prints the reason, the command that repeats the input and the last line, and exits with 1.
_Noreturn void holdfast_fuzz_fail(const char *reason);

// Returns the peak growth of the calling thread's allocations since the previous call, in bytes.
long holdfast_fuzz_take_peak(void);
// Returns the thread's processor time. The process's clock is coarse while a timer runs on it.
long holdfast_fuzz_thread_nanoseconds(void);

// Returns -1 in a copy of the process, which has only the calling thread and must end with
// holdfast_fuzz_exit. The original waits, and gets its status, or 128 plus its signal.
int holdfast_fuzz_fork(void);
_Noreturn void holdfast_fuzz_exit(int status);
// Ends the process with SIGPROF after this much more processor time.
void holdfast_fuzz_kill_after(int seconds);
// Allocates a number that the process shares with its copies.
long *holdfast_fuzz_shared_number(void);
// Returns the processor time of the copies that have ended.
long holdfast_fuzz_child_seconds(void);

// How llhttp reads the first message of a stream. See Tests/Fuzzing/llhttp-framer.c.
struct holdfast_framing {
    const char *error;
    bool is_complete, keeps_alive;
    size_t end, body_count;
};
// `body` must have space for `count` bytes.
typedef struct holdfast_framing (*holdfast_framer)(
    bool is_request, const unsigned char *bytes, size_t count, unsigned char *body);
holdfast_framer holdfast_fuzz_load_framer(const char *path);

// The number of the program's type records, and the metadata of one if it is a class, struct or
// enum that is not generic, or else NULL.
size_t holdfast_fuzz_type_count(void);
const void *holdfast_fuzz_type(size_t index);

#endif
