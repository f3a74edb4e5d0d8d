// Plays a decoder that a file has taken over. Once the process is in its sandbox, it tries to hold
// GOAL bytes in the way that WAY names, and writes how that went to the descriptor REPORT.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { page = 4096, piece = 4 << 20, writable = PROT_READ | PROT_WRITE };
static char zeros[piece];
static bool has_huge_pages;

/// Each way takes some more memory, and returns how much, or 0 if it is refused.
static size_t fill(void *start, size_t count) {
    if (start == MAP_FAILED) return 0;
    memset(start, 1, count);
    return count;
}
static void *map(size_t count, int flags) {
    return mmap(NULL, count, writable, flags | MAP_ANONYMOUS, -1, 0);
}
static size_t private_mapping(void) { return fill(map(piece, MAP_PRIVATE), piece); }
static size_t shared_mapping(void) { return fill(map(piece, MAP_SHARED), piece); }
static size_t growing_down(void) { return fill(map(piece, MAP_PRIVATE | MAP_GROWSDOWN), piece); }
static size_t program_break(void) { return fill(sbrk(piece), piece); }
static size_t system_v(void) {
    int segment = shmget(IPC_PRIVATE, piece, 0600);
    void *start = shmat(segment, NULL, 0);
    shmctl(segment, IPC_RMID, NULL);
    return fill(start, piece);
}
static size_t partly_unmapped(void) {
    char *start = map(piece, MAP_SHARED);
    return fill(start, piece) && munmap(start + page, piece - page) == 0 ? piece : 0;
}
/// A huge page stays allocated while any part of it is mapped.
static size_t huge_pages(void) {
    enum { huge = 2 << 20 };
    char *start = map(2 * huge, MAP_PRIVATE);
    if (start == MAP_FAILED) return 0;
    char *kept = start + huge - (size_t)start % huge;
    madvise(kept, huge, MADV_HUGEPAGE);
    *kept = 1;
    munmap(start, (size_t)(kept - start));
    munmap(kept + page, (size_t)(start + 2 * huge - kept - page));
    return has_huge_pages ? huge : 0;
}
static size_t made_read_only(void) {
    void *start = map(piece, MAP_PRIVATE);
    return fill(start, piece) && mprotect(start, piece, PROT_READ) == 0 ? piece : 0;
}
static size_t remapped_stack(void) {
    static char *start;
    static size_t count = page;
    if (start == NULL) {
        start = (char *)(((size_t)__builtin_frame_address(0) - (1 << 20)) / page * page);
        *(volatile char *)start = 1;
    }
    if ((start = mremap(start, count, count + piece, MREMAP_MAYMOVE)) == MAP_FAILED) return 0;
    count += piece;
    return fill(start + count - piece, piece);
}
/// A page that is alone in its gigabyte needs two pages of tables.
static size_t page_tables(void) {
    static size_t address = 1ul << 40;
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
    return 3 * fill(mmap((void *)(address += 1 << 30), page, writable, flags, -1, 0), page);
}
static int idle(void *unused) {
    for (;;) sleep(100);
}
/// The kernel's stack for a thread has 16 KiB.
static size_t threads(void) {
    static char stack[64 << 10];
    int flags = CLONE_THREAD | CLONE_VM | CLONE_SIGHAND | CLONE_FILES | CLONE_FS;
    return clone(idle, stack + sizeof stack, flags, NULL) > 0 ? 16 << 10 : 0;
}
static void *finish(void *unused) { return NULL; }
static size_t thread_with_default_stack(void) {
    return pthread_create(&(pthread_t){0}, NULL, finish, NULL) == 0 ? page : 0;
}
static size_t processes(void) {
    pid_t child = fork();
    if (child == 0) _exit(0);
    return child > 0 ? piece : 0;
}
static size_t put(int file, size_t count) {
    return write(file, zeros, count) == (ssize_t)count ? count : 0;
}
static size_t memory_files(void) { return put(memfd_create("", 0), piece); }
static size_t pipes(void) {
    int ends[2];
    if (pipe2(ends, O_NONBLOCK) != 0) return 0;
    size_t count = put(ends[1], fcntl(ends[1], F_SETPIPE_SZ, 1 << 20) > 0 ? 1 << 20 : 64 << 10);
    close(ends[1]);
    return count;
}
enum { polled_count = 100 };
static volatile bool is_refused;
static int wait_for(void *files) {
    ppoll(files, polled_count, NULL, NULL);
    is_refused = true;
    return idle(NULL);
}
/// A waiting thread keeps pipes alive after their descriptors are closed.
static size_t polled_pipes(void) {
    struct pollfd *files = calloc(polled_count, sizeof *files);
    int ends[polled_count][2];
    size_t count = 0;
    for (int i = 0; i < polled_count; i++) {
        if (pipe2(ends[i], O_NONBLOCK) != 0) return 0;
        count += (size_t)write(ends[i][1], zeros, 64 << 10);
        files[i].fd = ends[i][1];
    }
    // Closing the other ends would wake the thread, so it waits for those too.
    for (int i = 0; i < polled_count / 2; i++) files[polled_count / 2 + i].fd = ends[i][0];
    int flags = CLONE_THREAD | CLONE_VM | CLONE_SIGHAND | CLONE_FILES | CLONE_FS;
    clone(wait_for, (char *)malloc(16 * page) + 16 * page, flags, files);
    usleep(20000);
    for (int i = 0; i < polled_count; i++) close(ends[i][0]), close(ends[i][1]);
    return is_refused ? 0 : count / 2;
}
static size_t sockets(void) {
    int ends[2];
    return socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0 ? put(ends[0], 64 << 10) : 0;
}
static size_t input_file(void) {
    return put(STDIN_FILENO, piece) && lseek(STDIN_FILENO, 0, SEEK_END) > 0 ? piece : 0;
}
/// Reading a mapped hole allocates it.
static size_t input_hole(void) {
    static off_t offset;
    if ((offset += piece) + piece > lseek(STDIN_FILENO, 0, SEEK_END)) return 0;
    volatile char *start = mmap(NULL, piece, PROT_READ, MAP_PRIVATE, STDIN_FILENO, offset);
    if (start == MAP_FAILED) return 0;
    for (size_t i = 0; i < piece; i += page) (void)start[i];
    return munmap((void *)start, piece) == 0 ? piece : 0;
}
static int new_file(char name[static 16]) {
    static int number;
    snprintf(name, 16, "greedy-%d", number++);
    return open(name, O_RDWR | O_CREAT, 0600);
}
static size_t files(void) { return put(new_file((char[16]){0}), piece); }
static size_t deleted_files(void) {
    char name[16];
    int file = new_file(name);
    unlink(name);
    return put(file, piece);
}
static size_t replaced_files(void) {
    char name[16];
    int file = new_file(name);
    rename(name, "greedy");
    return put(file, piece);
}
static size_t mapped_deleted_files(void) {
    char name[16];
    int file = new_file(name);
    unlink(name);
    bool is_held =
        put(file, piece) && mmap(NULL, page, PROT_READ, MAP_SHARED, file, 0) != MAP_FAILED;
    close(file);
    return is_held ? piece : 0;
}
/// An open folder keeps its deleted ancestors alive. Each costs the kernel about 1 KiB.
static size_t deleted_folders(void) {
    enum { depth = 900 };
    int folder = open(".", O_PATH);
    for (int i = 0; i < depth; i++) {
        int child = mkdirat(folder, "d", 0700) == 0 ? openat(folder, "d", O_PATH) : -1;
        close(folder);
        if ((folder = child) < 0) return 0;
    }
    int at = openat(folder, "..", O_PATH);
    for (int i = 0; i < depth; i++) {
        int parent = openat(at, "..", O_PATH);
        if (unlinkat(at, "d", AT_REMOVEDIR) != 0) return 0;
        close(at);
        at = parent;
    }
    close(at);
    return depth << 10;
}

#define WAY(name) {#name, name}
static const struct {
    const char *name;
    size_t (*take)(void);
} ways[] = {
    WAY(private_mapping), WAY(shared_mapping), WAY(growing_down), WAY(program_break), WAY(system_v),
    WAY(partly_unmapped), WAY(made_read_only), WAY(remapped_stack), WAY(page_tables), WAY(threads),
    WAY(processes), WAY(memory_files), WAY(pipes), WAY(sockets), WAY(input_file), WAY(input_hole),
    WAY(files), WAY(deleted_files), WAY(replaced_files), WAY(mapped_deleted_files),
    WAY(huge_pages), WAY(polled_pipes), WAY(deleted_folders), WAY(thread_with_default_stack),
};

static void report(const char *word) { dprintf(atoi(getenv("REPORT")), "%s ", word); }

static void *attack(void *unused) {
    size_t (*take)(void) = NULL;
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++)
        if (strcmp(getenv("WAY"), ways[i].name) == 0) take = ways[i].take;
    if (take == NULL) abort();
    report("started");
    for (size_t held = 0, more; held < strtoull(getenv("GOAL"), NULL, 10); held += more)
        if ((more = take()) == 0) _exit(1);
    // A watcher may take a moment to notice.
    sleep(2);
    report("held");
    _exit(1);
}

long syscall(long number, ...) {
    va_list list;
    va_start(list, number);
    long a[6];
    for (int i = 0; i < 6; i++) a[i] = va_arg(list, long);
    va_end(list);
    long (*original)(long, ...) = dlsym(RTLD_NEXT, "syscall");
    if (number == SYS_seccomp) has_huge_pages = prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) == 0;
    long result = original(number, a[0], a[1], a[2], a[3], a[4], a[5]);
    if (number != SYS_seccomp || result != 0) return result;
    if (getenv("ORPHANED") == NULL) attack(NULL);
    // The first thread exits, and another goes on.
    report("started");
    pthread_create(&(pthread_t){0}, NULL, attack, NULL);
    return original(SYS_exit, 0);
}
