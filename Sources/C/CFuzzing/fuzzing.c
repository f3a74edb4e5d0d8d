#define _GNU_SOURCE
#include "CFuzzing.h"

#include <dlfcn.h>
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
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
    if (begun == 0) dprintf(STDOUT_FILENO, "%s\nfuzz: FAILED inputs=0\n", reason), _exit(1);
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
extern void *__libc_memalign(size_t, size_t), __libc_free(void *);

static _Thread_local long held_bytes, peak_bytes;

static void *hold(void *block) {
    held_bytes += (long)malloc_usable_size(block);
    if (held_bytes > peak_bytes) peak_bytes = held_bytes;
    return block;
}

static void *release(void *block) { return held_bytes -= (long)malloc_usable_size(block), block; }

void *malloc(size_t size) { return charge(size), hold(__libc_malloc(size)); }
void *calloc(size_t n, size_t size) { return charge(n * size), hold(__libc_calloc(n, size)); }
void *realloc(void *old, size_t n) { return charge(n), hold(__libc_realloc(release(old), n)); }
void *aligned_alloc(size_t alignment, size_t n) { return hold(__libc_memalign(alignment, n)); }
void free(void *block) { __libc_free(release(block)); }

int posix_memalign(void **block, size_t alignment, size_t size) {
    return (*block = aligned_alloc(alignment, size)) ? 0 : ENOMEM;
}

long holdfast_fuzz_take_peak(void) {
    long peak = peak_bytes;
    held_bytes = peak_bytes = 0;
    return peak;
}

long holdfast_fuzz_thread_nanoseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

int holdfast_fuzz_fork(void) {
    int status;
    pid_t child = fork();
    if (child < 0) holdfast_fuzz_fail("cannot fork");
    if (child == 0) return -1;
    while (waitpid(child, &status, 0) < 0) {
        if (errno != EINTR) holdfast_fuzz_fail("cannot wait for a child");
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void holdfast_fuzz_exit(int status) { _exit(status); }

void holdfast_fuzz_kill_after(int seconds) {
    setitimer(ITIMER_PROF, &(struct itimerval){{0, 0}, {seconds, 0}}, NULL);
}

long *holdfast_fuzz_shared_number(void) {
    void *page = mmap(NULL, sizeof(long), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANON, -1, 0);
    if (page == MAP_FAILED) holdfast_fuzz_fail("cannot map memory");
    return page;
}

long holdfast_fuzz_child_seconds(void) {
    struct rusage usage;
    getrusage(RUSAGE_CHILDREN, &usage);
    return usage.ru_utime.tv_sec + usage.ru_stime.tv_sec;
}

holdfast_framer holdfast_fuzz_load_framer(const char *path) {
    void *library = dlopen(path, RTLD_NOW);
    if (!library) holdfast_fuzz_fail(dlerror());
    return (holdfast_framer)dlsym(library, "frame_with_llhttp");
}

// The layouts are part of Swift's ABI (swift/ABI/Metadata.h). Pointers are relative to their place.
extern const int32_t __start_swift5_type_metadata[], __stop_swift5_type_metadata[];
struct descriptor { uint32_t flags; int32_t parent, name, accessor; };
struct response { const void *metadata; size_t state; };
typedef __attribute__((swiftcall)) struct response (*accessor)(size_t request);
enum { kind_mask = 0x1f, kind_class = 16, kind_struct = 17, kind_enum = 18, is_generic = 0x80 };

size_t holdfast_fuzz_type_count(void) {
    return (size_t)(__stop_swift5_type_metadata - __start_swift5_type_metadata);
}

const void *holdfast_fuzz_type(size_t index) {
    const int32_t *record = __start_swift5_type_metadata + index;
    if (*record == 0 || (*record & 3) > 1) return NULL;
    const void *place = (const char *)record + (*record & ~3);
    const struct descriptor *type = *record & 1 ? *(const void *const *)place : place;
    uint32_t kind = type->flags & kind_mask;
    if (kind != kind_class && kind != kind_struct && kind != kind_enum) return NULL;
    if (type->flags & is_generic || type->accessor == 0) return NULL;
    return ((accessor)((uintptr_t)&type->accessor + (intptr_t)type->accessor))(0).metadata;
}
