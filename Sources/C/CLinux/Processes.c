#define _GNU_SOURCE
#include "CLinux.h"
#include "Kernel.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// The descriptor for each caught signal, plus one, so that the initial zero means none.
static _Atomic int signal_writers[65];

static void write_signal(int number) {
    int error = errno;
    int writer = atomic_load(&signal_writers[number]) - 1;
    unsigned char byte = (unsigned char)number;
    if (writer >= 0 && write(writer, &byte, 1) < 0) {
        // The pipe is full, so its reader already has signals pending.
    }
    errno = error;
}

static int set_signal(int number, void (*disposition)(int)) {
    struct sigaction action = {.sa_handler = disposition, .sa_flags = SA_RESTART};
    sigemptyset(&action.sa_mask);
    return sigaction(number, &action, NULL) == 0 ? 0 : -errno;
}

int holdfast_catch_signal(int signal_number, int descriptor) {
    if (signal_number < 1 || signal_number > 64) return -EINVAL;
    atomic_store(&signal_writers[signal_number], descriptor + 1);
    return set_signal(signal_number, write_signal);
}

int holdfast_release_signal(int signal_number, int descriptor) {
    if (signal_number < 1 || signal_number > 64) return -EINVAL;
    int writer = descriptor + 1;
    if (!atomic_compare_exchange_strong(&signal_writers[signal_number], &writer, 0)) return 0;
    return set_signal(signal_number, SIG_DFL);
}

int holdfast_ignore_signal(int signal_number) { return set_signal(signal_number, SIG_IGN); }

int holdfast_pipe(int *reader, int *writer) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return -errno;
    *reader = ends[0];
    *writer = ends[1];
    return 0;
}

int holdfast_set_blocking(int descriptor) {
    int flags = fcntl(descriptor, F_GETFL);
    return fcntl(descriptor, F_SETFL, flags & ~O_NONBLOCK) == 0 ? 0 : -errno;
}

static int start(
    pid_t *process, posix_spawn_file_actions_t *actions, posix_spawnattr_t *attributes,
    const char *program, char *const *arguments, char *const *environment, const char *directory,
    int input, int output, int errors
) {
    sigset_t all, none;
    sigfillset(&all);
    sigemptyset(&none);
    int code = posix_spawnattr_setsigdefault(attributes, &all);
    if (code == 0) code = posix_spawnattr_setsigmask(attributes, &none);
    if (code == 0)
        code = posix_spawnattr_setflags(
            attributes, POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK);
    if (code == 0)
        code = input >= 0
            ? posix_spawn_file_actions_adddup2(actions, input, 0)
            : posix_spawn_file_actions_addopen(actions, 0, "/dev/null", O_RDONLY, 0);
    if (code == 0) code = posix_spawn_file_actions_adddup2(actions, output, 1);
    if (code == 0) code = posix_spawn_file_actions_adddup2(actions, errors, 2);
    if (code == 0 && directory != NULL)
        code = posix_spawn_file_actions_addchdir_np(actions, directory);
    if (code == 0)
        code = posix_spawnp(process, program, actions, attributes, arguments, environment);
    return code;
}

int holdfast_spawn(
    const char *program, char *const *arguments, char *const *environment, const char *directory,
    int input, int output, int errors
) {
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int code = posix_spawn_file_actions_init(&actions);
    if (code != 0) return -code;
    code = posix_spawnattr_init(&attributes);
    if (code != 0) {
        posix_spawn_file_actions_destroy(&actions);
        return -code;
    }
    pid_t process = 0;
    code = start(
        &process, &actions, &attributes, program, arguments, environment, directory, input,
        output, errors);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return code != 0 ? -code : process;
}

int holdfast_memory_file(void) {
    int file = memfd_create("input", MFD_CLOEXEC);
    return file < 0 ? -errno : file;
}

// Signals an eventfd once a child has exited, and leaves the child to `holdfast_reap`. The upper
// half of `context` is the process ID, and the lower half a descriptor that this thread closes.
static void *await_child(void *context) {
    int descriptor = (int)(uint32_t)(uintptr_t)context;
    id_t process = (id_t)((uintptr_t)context >> 32);
    while (waitid(P_PID, process, &(siginfo_t){0}, WEXITED | WNOWAIT) != 0 && errno == EINTR) {}
    holdfast_eventfd_add(descriptor, 1);
    close(descriptor);
    return NULL;
}

int holdfast_open_process(int process) {
    int descriptor = pidfd_open(process, 0);
    if (descriptor >= 0 || !is_missing()) return descriptor < 0 ? -errno : descriptor;
    if ((descriptor = holdfast_eventfd()) < 0) return descriptor;
    int copy = holdfast_duplicate(descriptor);
    void *context = (void *)((uintptr_t)process << 32 | (uint32_t)copy);
    pthread_t thread;
    int error = copy < 0 ? -copy : pthread_create(&thread, NULL, await_child, context);
    if (error == 0) {
        pthread_detach(thread);
        return descriptor;
    }
    if (copy >= 0) close(copy);
    close(descriptor);
    return -error;
}

int holdfast_reap(int process, bool *was_signalled, int *status) {
    siginfo_t found = {0};
    int result;
    do result = waitid(P_PID, (id_t)process, &found, WEXITED | WNOHANG);
    while (result != 0 && errno == EINTR);
    if (result != 0) return -errno;
    if (found.si_pid == 0) return 0;
    *was_signalled = found.si_code != CLD_EXITED;
    *status = found.si_status;
    return 1;
}

uint64_t holdfast_monotonic_time(void) {
    struct timespec time;
    // Unlike CLOCK_MONOTONIC, this clock includes time spent in suspend, during which TTLs and
    // leases keep running on other nodes.
    clock_gettime(CLOCK_BOOTTIME, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

int64_t holdfast_wall_time(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return (int64_t)time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

int holdfast_raise_descriptor_limit(uint64_t *limit) {
    struct rlimit found;
    if (getrlimit(RLIMIT_NOFILE, &found) != 0) return -errno;
    found.rlim_cur = found.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &found) != 0) return -errno;
    *limit = found.rlim_cur;
    return 0;
}

int holdfast_terminal_columns(int descriptor) {
    struct winsize size;
    return ioctl(descriptor, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

char **holdfast_environment(void) { return environ; }

int holdfast_allowed_processors(void) {
    // One set holds 1,024 CPUs. The call fails on a machine that could have more than fit.
    cpu_set_t sets[8];
    if (sched_getaffinity(0, sizeof sets, sets) != 0) return (int)sysconf(_SC_NPROCESSORS_ONLN);
    return CPU_COUNT_S(sizeof sets, sets);
}

// tcmalloc's interface. Only `holdfast` links it; other programs keep the C library's allocator.
__attribute__((weak)) int MallocExtension_SetNumericProperty(const char *name, size_t value);
__attribute__((weak)) void MallocExtension_ReleaseFreeMemory(void);

void holdfast_limit_thread_caches(size_t bytes) {
    if (MallocExtension_SetNumericProperty == NULL) return;
    MallocExtension_SetNumericProperty("tcmalloc.max_total_thread_cache_bytes", bytes);
}

void holdfast_release_free_memory(void) {
    if (MallocExtension_ReleaseFreeMemory != NULL) MallocExtension_ReleaseFreeMemory();
}
