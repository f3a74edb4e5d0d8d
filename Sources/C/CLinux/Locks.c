// File locks, and their release when a process can't finish exiting.
//
// A thread in uninterruptible sleep survives even SIGKILL, and keeps all descriptors of its process
// open. Only a process that shares the descriptor table can still close them.

#define _GNU_SOURCE
#include "CLinux.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { max_descriptors = 1 << 20, min_poll_milliseconds = 4, max_poll_milliseconds = 1000 };
// Who has taken a lock: nobody, a thread of the backups or of a chunk disk, or any other thread.
enum { nobody, other_thread, backups, first_disk, max_owners = 256 };

static _Atomic unsigned char lock_owners[max_descriptors];

// The names are those of `BlockingLane`.
static int owner_named(const char *thread) {
    if (strncmp(thread, "backup-", 7) == 0) return backups;
    if (strncmp(thread, "chunks", 6) != 0) return other_thread;
    int owner = first_disk + atoi(thread + 6);
    return owner >= first_disk && owner < max_owners ? owner : other_thread;
}

int holdfast_lock(int descriptor) {
    if (flock(descriptor, LOCK_EX | LOCK_NB) != 0) return -errno;
    char name[16] = "";
    prctl(PR_GET_NAME, name);
    if (descriptor < max_descriptors) lock_owners[descriptor] = (unsigned char)owner_named(name);
    return 0;
}

void holdfast_unlock(int descriptor) {
    flock(descriptor, LOCK_UN);
    if (descriptor < max_descriptors) lock_owners[descriptor] = nobody;
}

// The functions below don't allocate, because a thread may have died with the allocator's lock.

typedef bool visitor(int directory, const char *name, bool *is_alive);

// Returns whether a directory was read to its end, and `visit` accepted each entry.
static bool visit_all(const char *path, visitor *visit, bool *is_alive) {
    int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) return false;
    _Alignas(struct dirent64) char entries[512];
    bool is_accepted = true;
    ssize_t size = 0;
    while (is_accepted && (size = getdents64(directory, entries, sizeof entries)) > 0) {
        for (ssize_t offset = 0; is_accepted && offset < size;) {
            struct dirent64 *entry = (struct dirent64 *)(entries + offset);
            is_accepted = entry->d_name[0] == '.' || visit(directory, entry->d_name, is_alive);
            offset += entry->d_reclen;
        }
    }
    close(directory);
    return is_accepted && size == 0;
}

// Accepts a thread that has ended or belongs to the backups or a chunk disk. Any other could still
// write to a Raft log. The file begins with "ID (NAME) STATE"; see proc_pid_stat(5).
static bool note_thread(int directory, const char *id, bool *is_alive) {
    char path[32], text[64] = "";
    snprintf(path, sizeof path, "%.16s/stat", id);
    int file = openat(directory, path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    ssize_t size = read(file, text, sizeof text - 1);
    close(file);
    const char *name = strchr(text, '('), *end = strrchr(text, ')');
    if (size <= 0 || name == NULL || end == NULL) return false;
    if (end[2] == 'Z') return true;
    is_alive[owner_named(name + 1)] = true;
    return !is_alive[other_thread];
}

// Releases a socket, a lock of RocksDB, or a lock whose owner has ended. Closing any other file
// could hang with its disk.
static bool release(int directory, const char *number, bool *is_alive) {
    char target[4096] = "";
    ssize_t size = readlinkat(directory, number, target, sizeof target - 1);
    int descriptor = atoi(number);
    int owner = descriptor < max_descriptors ? lock_owners[descriptor] : nobody;
    if (owner != nobody) {
        if (!is_alive[owner]) holdfast_unlock(descriptor);
    } else if (strncmp(target, "socket:", 7) == 0
               || (size > 5 && strcmp(target + size - 5, "/LOCK") == 0)) {
        close(descriptor);
    }
    return true;
}

struct watched {
    struct pollfd process;
    pid_t id, parent_thread;
    char threads[32];
};

// Sleeps while the node runs. The timeout is for a thread that was ending before the `prctl`.
static void await_parent_thread(const struct watched *watched) {
    sigset_t ended;
    sigemptyset(&ended);
    sigaddset(&ended, SIGRTMAX);
    if (prctl(PR_SET_PDEATHSIG, SIGRTMAX) != 0) return;
    struct timespec timeout = {.tv_sec = 1};
    while (tgkill(watched->id, watched->parent_thread, 0) == 0
           && sigtimedwait(&ended, NULL, &timeout) < 0)
        timeout.tv_sec = 60;
}

static int watch(void *context) {
    struct watched *watched = context;
    // Otherwise a signal to the node's process group would end this process too.
    setsid();
    await_parent_thread(watched);
    bool before[max_owners] = {false};
    // Without a pidfd, `poll` only sleeps, and a new parent shows that the node has ended.
    for (int delay = min_poll_milliseconds;
         poll(&watched->process, 1, delay) == 0 && getppid() == watched->id;) {
        if (delay < max_poll_milliseconds) delay += delay / 4;
        bool is_alive[max_owners] = {false};
        // A listing can skip a thread while another one exits, so two must agree.
        bool again[max_owners] = {false};
        if (!visit_all(watched->threads, note_thread, is_alive)
            || !visit_all(watched->threads, note_thread, again)
            || memcmp(is_alive, again, sizeof again) != 0
            || memcmp(is_alive, before, sizeof before) == 0)
            continue;
        if (visit_all("/proc/self/fd", release, is_alive)) memcpy(before, is_alive, sizeof before);
    }
    // Exiting would first free the node's memory, while the next process needs the ports.
    if (watched->process.revents & POLLIN || getppid() != watched->id) close_range(0, ~0U, 0);
    return 0;
}

void holdfast_watch_exit(void) {
    static _Alignas(16) char stack[128 << 10];
    struct watched watched = {.id = getpid(), .parent_thread = gettid()};
    watched.process = (struct pollfd){.fd = pidfd_open(watched.id, 0), .events = POLLIN};
    snprintf(watched.threads, sizeof watched.threads, "/proc/%d/task", watched.id);
    // The child uses this thread's thread-local storage, so the thread must do nothing but wait.
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    int child = clone(watch, stack + sizeof stack, CLONE_VM | CLONE_FILES, &watched);
    if (child > 0) syscall(SYS_wait4, child, NULL, __WALL, NULL);
    if (watched.process.fd >= 0) close(watched.process.fd);
}
