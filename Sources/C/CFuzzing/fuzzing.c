#include "CFuzzing.h"

#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

extern char *program_invocation_name;

static char target_name[256];
static unsigned char input_bytes[1 << 16];
static size_t input_count;
static volatile unsigned long begun, begun_at_last_tick;
static _Thread_local size_t allowance = SIZE_MAX;

void holdfast_fuzz_fail(const char *reason) {
    static char text[2 * sizeof input_bytes + 2048];
    allowance = SIZE_MAX;
    char *end = text + sprintf(
        text, "%s: %.200s\n  repeat: %.1000s --target '%s' --input '", target_name, reason,
        program_invocation_name, target_name);
    for (size_t i = 0; i < input_count; i++) end += sprintf(end, "%02x", input_bytes[i]);
    end += sprintf(end, "'\nfuzz: FAILED inputs=%lu\n", begun);
    (void)!write(STDOUT_FILENO, text, (size_t)(end - text));
    _exit(1);
}

// Setting up a target can take seconds, which the previous input must not be blamed for.
static volatile sig_atomic_t is_running;

static void on_signal(int number) {
    if (number != SIGVTALRM) holdfast_fuzz_fail("crashed");
    if (is_running && begun == begun_at_last_tick) holdfast_fuzz_fail("took too long");
    begun_at_last_tick = begun;
}

void holdfast_fuzz_watch(int seconds) {
    // A stack of its own lets the handler report a stack overflow.
    static char stack[1 << 17];
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_ONSTACK | SA_RESTART};
    int numbers[] = {SIGILL, SIGTRAP, SIGSEGV, SIGBUS, SIGFPE, SIGABRT, SIGVTALRM};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        sigaction(numbers[i], &action, NULL);
    }
    setitimer(ITIMER_VIRTUAL, &(struct itimerval){{seconds, 0}, {seconds, 0}}, NULL);
}

void holdfast_fuzz_begin(
    const char *target, const unsigned char *input, size_t count, size_t max_bytes) {
    strncpy(target_name, target, sizeof target_name - 1);
    input_count = count < sizeof input_bytes ? count : sizeof input_bytes;
    if (input_count > 0) memcpy(input_bytes, input, input_count);
    begun += 1;
    is_running = 1;
    allowance = max_bytes;
}

void holdfast_fuzz_end(void) {
    is_running = 0;
    allowance = SIZE_MAX;
}

static void charge(size_t size) {
    if (allowance == SIZE_MAX) return;
    if (size > allowance) holdfast_fuzz_fail("allocated too much");
    allowance -= size;
}

extern void *__libc_malloc(size_t), *__libc_calloc(size_t, size_t), *__libc_realloc(void *, size_t);

void *malloc(size_t size) { return charge(size), __libc_malloc(size); }
void *calloc(size_t count, size_t size) { return charge(count * size), __libc_calloc(count, size); }
void *realloc(void *old, size_t size) { return charge(size), __libc_realloc(old, size); }

// The layouts are part of Swift's ABI (swift/ABI/Metadata.h). Pointers are relative to their place.
extern const int32_t __start_swift5_type_metadata[], __stop_swift5_type_metadata[];
struct descriptor { uint32_t flags; int32_t parent, name, accessor; };
struct response { const void *metadata; size_t state; };
typedef __attribute__((swiftcall)) struct response (*accessor)(size_t request);
enum { kind_mask = 0x1f, kind_struct = 17, kind_enum = 18, is_generic = 0x80 };

size_t holdfast_fuzz_type_count(void) {
    return (size_t)(__stop_swift5_type_metadata - __start_swift5_type_metadata);
}

const void *holdfast_fuzz_type(size_t index) {
    const int32_t *record = __start_swift5_type_metadata + index;
    if (*record == 0 || (*record & 3) > 1) return NULL;
    const void *place = (const char *)record + (*record & ~3);
    const struct descriptor *type = *record & 1 ? *(const void *const *)place : place;
    uint32_t kind = type->flags & kind_mask;
    if (kind != kind_struct && kind != kind_enum) return NULL;
    if (type->flags & is_generic || type->accessor == 0) return NULL;
    return ((accessor)((uintptr_t)&type->accessor + (intptr_t)type->accessor))(0).metadata;
}
