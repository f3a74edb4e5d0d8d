#define _GNU_SOURCE
#include "Memory.h"
#include "Records.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/// The lines of /proc/PID/status that count, and the bytes per unit. The kernel's stack and records
/// for a thread take up to 32 KiB, and it can keep a closed pipe of 64 KiB alive.
static const struct {
    const char *name;
    size_t unit_bytes;
} charges[] = {{"VmSwap:", 1024}, {"VmPTE:", 1024}, {"Threads:", 96 << 10}};

/// For page tables and relocated libraries. With it, an honest decoder meets RLIMIT_DATA first, and
/// can report that it lacks memory.
static const size_t margin_bytes = 32 << 20;
static const struct timespec interval = {.tv_nsec = 10 * 1000 * 1000};

/// Returns the resident bytes that no file backs. `status` has those only since Linux 4.5.
static size_t anonymous_bytes(pid_t child) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/statm", child);
    FILE *sizes = fopen(path, "re");
    if (sizes == NULL) return 0;
    size_t resident, shared;
    bool is_read = fscanf(sizes, "%*u %zu %zu", &resident, &shared) == 2;
    fclose(sizes);
    return is_read ? (resident - shared) * (size_t)getpagesize() : 0;
}

pid_t fork_measurable(void) {
    // A program with file capabilities isn't dumpable, which would hide the child's files in /proc,
    // and with `hidepid` all of it.
    prctl(PR_SET_DUMPABLE, 1, 0, 0, 0);
    return fork();
}

bool kill_if_larger(pid_t child, size_t max_bytes, size_t file_bytes) {
    char line[256];
    snprintf(line, sizeof line, "/proc/%d/status", child);
    FILE *status = fopen(line, "re");
    size_t bytes = file_bytes + anonymous_bytes(child);
    // A process whose first thread has exited reports no sizes, although its others may run on.
    bool is_measured = false;
    while (status != NULL && fgets(line, sizeof line, status) != NULL) {
        is_measured |= strncmp(line, "VmSize:", 7) == 0;
        for (size_t i = 0; i < sizeof charges / sizeof charges[0]; i++) {
            size_t length = strlen(charges[i].name);
            if (strncmp(line, charges[i].name, length) == 0)
                bytes += strtoull(line + length, NULL, 10) * charges[i].unit_bytes;
        }
    }
    if (status != NULL) fclose(status);
    bool is_large = is_measured && bytes > max_bytes + margin_bytes;
    if (is_large || !is_measured) kill(child, SIGKILL);
    // A dying process reports no sizes either. If the kernel killed it, its file isn't to blame.
    return is_large;
}

static size_t stream_bytes(void) {
    size_t bytes = 0;
    struct stat status;
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++)
        if (fstat(stream, &status) == 0) bytes += (size_t)status.st_blocks * S_BLKSIZE;
    return bytes;
}

bool continue_watched(size_t max_bytes) {
    sigset_t awaited, original;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, SIGTERM);
    sigprocmask(SIG_BLOCK, &awaited, &original);
    size_t budget = max_bytes + stream_bytes();
    pid_t parent = getpid(), child = fork_measurable();
    if (child < 0) _exit(FAILED);
    if (child == 0) {
        sigprocmask(SIG_SETMASK, &original, NULL);
        return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent;
    }
    int status;
    bool is_large = false;
    for (pid_t ended; (ended = waitpid(child, &status, WNOHANG)) != child;) {
        if (ended < 0) _exit(FAILED);
        int number = sigtimedwait(&awaited, NULL, &interval);
        // In a container without an init process, nobody would reap an orphan.
        if (number == SIGTERM) kill(child, SIGKILL);
        if (number > 0) continue;
        is_large |= kill_if_larger(child, budget, stream_bytes());
    }
    if (WIFEXITED(status)) _exit(WEXITSTATUS(status));
    if (is_large) _exit(UNREADABLE);
    sigprocmask(SIG_SETMASK, &original, NULL);
    signal(WTERMSIG(status), SIG_DFL);
    raise(WTERMSIG(status));
    _exit(UNREADABLE);
}
