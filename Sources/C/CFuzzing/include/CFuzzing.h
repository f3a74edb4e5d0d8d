// What the fuzzer cannot do in Swift: report a trap or a hang with its input, count allocations,
// and list the program's types. It replaces malloc, so only holdfast-fuzz may link it.
#ifndef HOLDFAST_CFUZZING_H
#define HOLDFAST_CFUZZING_H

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

// The number of the program's type records, and the metadata of one if it is a struct or an enum
// that is not generic, or else NULL.
size_t holdfast_fuzz_type_count(void);
const void *holdfast_fuzz_type(size_t index);

#endif
