#define _GNU_SOURCE
#include "Sandbox.h"
#include "Memory.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#else
#error "the sandbox doesn't know this architecture"
#endif

#define COUNT(array) (sizeof array / sizeof array[0])

/// Enough for a progressive JPEG of 200 megapixels.
static const rlim_t max_memory_bytes = 1536 << 20;
static const rlim_t stack_bytes = 8 << 20;
static const rlim_t processor_seconds = 30;
/// ffmpeg writes its frame to a file in memory.
static const rlim_t frame_bytes = 16 << 20;
/// The addresses for libraries and fonts that are mapped inside the sandbox.
static const rlim_t library_bytes = 768 << 20;

/// What `READ_SYSTEM_FILES` covers.
static const char *const system_files[] = {
    "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/etc/ld.so.cache", FFMPEG_PATH,
    "/etc/fonts", "/usr/share/fonts", "/usr/share/fontconfig", "/usr/share/poppler",
    "/var/cache/fontconfig",
};

/// What LibreOffice reads besides. A document can include any of it in its pages.
static const char *const office_files[] = {
    "/etc/libreoffice", "/usr/share/libreoffice", "/var/lib/libreoffice", "/var/spool/libreoffice",
    "/usr/share/liblangtag", "/usr/share/hyphen", "/usr/local/share/fonts", "/dev/urandom",
};

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, action)
#define ALLOW(call) \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_##call, 0, 1), RETURN(SECCOMP_RET_ALLOW)
/// Allows a system call if the argument has none of the flags set.
#define ALLOW_WITHOUT(call, argument, flags) \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_##call, 0, 4), LOAD(args[argument]), \
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, flags, 1, 0), RETURN(SECCOMP_RET_ALLOW), \
        RETURN(SECCOMP_RET_ERRNO | EPERM)
/// Returns the action for a system call if the masked argument has the value.
#define WHEN(call, argument, mask, value, action) \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_##call, 0, 5), LOAD(args[argument]), \
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, mask), \
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1), RETURN(action), LOAD(nr)

/// The flags that a mapping may have besides its type. Without MAP_ANONYMOUS, it maps a file.
#define MAPPING_FLAGS (MAP_FIXED | MAP_NORESERVE | MAP_STACK | MAP_DENYWRITE)
#define THREAD_FLAGS (CLONE_THREAD | CLONE_VM | CLONE_FILES | CLONE_FS)

/// The system calls that decoding needs. None of them opens anything.
static const struct sock_filter computing[] = {
    LOAD(arch),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0),
    RETURN(SECCOMP_RET_KILL_PROCESS),
    LOAD(nr),
    // Later rules see only private mappings, and shared ones of files. Shared anonymous memory
    // would stay allocated after all but one of its pages were unmapped, and nothing reports it.
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_mmap, 0, 7),
    LOAD(args[3]),
    BPF_STMT(BPF_ALU | BPF_AND | BPF_K, ~MAPPING_FLAGS),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MAP_PRIVATE | MAP_ANONYMOUS, 3, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MAP_PRIVATE, 2, 0),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MAP_SHARED, 1, 0),
    RETURN(SECCOMP_RET_ERRNO | EPERM),
    LOAD(nr),
    ALLOW(read),
    ALLOW(write),
    ALLOW(close),
    ALLOW(lseek),
    ALLOW(brk),
    ALLOW(munmap),
    ALLOW(mremap),
    ALLOW(madvise),
    ALLOW(futex),
    ALLOW(rt_sigaction),
    ALLOW(rt_sigprocmask),
    ALLOW(rt_sigreturn),
    ALLOW(clock_gettime),
    ALLOW(clock_nanosleep),
    ALLOW(getrandom),
    ALLOW(getpid),
    ALLOW(gettid),
    ALLOW(sched_yield),
    ALLOW(sched_getaffinity),
    ALLOW(set_robust_list),
    ALLOW(rseq),
    ALLOW(exit),
    ALLOW(exit_group),
    ALLOW_WITHOUT(mprotect, 2, PROT_EXEC),
    // Some decoders use threads. With descriptors of its own, each could have as many again.
    WHEN(clone, 0, THREAD_FLAGS, THREAD_FLAGS, SECCOMP_RET_ALLOW),
    // ENOSYS makes glibc fall back to clone, whose flags the filter can inspect.
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_clone3, 0, 1),
    RETURN(SECCOMP_RET_ERRNO | ENOSYS),
};

static const struct sock_filter reading[] = {
    ALLOW_WITHOUT(openat, 2, O_ACCMODE | O_CREAT | O_TRUNC),
    ALLOW(pread64),
    ALLOW(getdents64),
    ALLOW(fstat),
    ALLOW(newfstatat),
#ifdef __NR_access
    ALLOW(access),
#endif
    ALLOW(faccessat),
    // Without it, fontconfig 2.15 discards its configuration.
    ALLOW(getcwd),
};

/// What the dynamic loader and ffmpeg need.
static const struct sock_filter executing[] = {
    ALLOW(execve),
    ALLOW(mmap),
    ALLOW(set_tid_address),
    // ffmpeg 7 duplicates its standard output.
    ALLOW(dup),
#ifdef __NR_arch_prctl
    ALLOW(arch_prctl),
#endif
};

/// What LibreOffice needs. Landlock confines all of these that change a file.
static const struct sock_filter converting[] = {
    // Before Linux 6.2, Landlock lets a file be truncated if it isn't opened for writing.
    WHEN(openat, 2, O_ACCMODE | O_TRUNC, O_RDONLY | O_TRUNC, SECCOMP_RET_ERRNO | EPERM),
    WHEN(openat, 2, O_ACCMODE, O_ACCMODE, SECCOMP_RET_ERRNO | EPERM),
    ALLOW(openat),
    // Locks take the kernel's memory. Nobody else uses these files, so they only seem to succeed.
    WHEN(fcntl, 1, ~0u, F_SETLK, SECCOMP_RET_ERRNO | 0),
    WHEN(fcntl, 1, ~0u, F_SETLKW, SECCOMP_RET_ERRNO | 0),
    // The commands before those. Later ones can direct signals to another process.
    ALLOW_WITHOUT(fcntl, 1, ~7u),
    ALLOW(mmap),
    ALLOW(pwrite64),
    ALLOW(ftruncate),
    ALLOW(fallocate),
    ALLOW(fsync),
    ALLOW(mkdirat),
    ALLOW(unlinkat),
    ALLOW(renameat),
    ALLOW(readlinkat),
    ALLOW(faccessat2),
    ALLOW(statfs),
    ALLOW(fstatfs),
    ALLOW(sysinfo),
    ALLOW(umask),
    ALLOW(uname),
    ALLOW(getuid),
    ALLOW(geteuid),
    ALLOW(getgid),
    ALLOW(getegid),
    ALLOW(pipe2),
    // One descriptor at a time. Waiting keeps it alive after `close`, and it may be a full pipe.
    ALLOW_WITHOUT(ppoll, 1, ~1u),
#ifdef __x86_64__
    ALLOW(mkdir),
    ALLOW(rmdir),
    ALLOW(unlink),
    ALLOW(rename),
    ALLOW(readlink),
    ALLOW_WITHOUT(poll, 1, ~1u),
#endif
};

static const struct sock_filter otherwise[] = {
    ALLOW_WITHOUT(mmap, 2, PROT_EXEC),
    RETURN(SECCOMP_RET_ERRNO | EPERM),
};

static void append(struct sock_fprog *program, const struct sock_filter *rules, size_t count) {
    memcpy(program->filter + program->len, rules, count * sizeof *rules);
    program->len += count;
}

static bool restrict_calls(enum privilege privilege, bool is_office) {
    struct sock_filter rules[
        COUNT(computing) + COUNT(converting) + COUNT(reading) + COUNT(executing)
        + COUNT(otherwise)];
    struct sock_fprog program = {.filter = rules};
    append(&program, computing, COUNT(computing));
    if (is_office) append(&program, converting, COUNT(converting));
    if (privilege >= READ_SYSTEM_FILES) append(&program, reading, COUNT(reading));
    if (privilege >= RUN_FFMPEG) append(&program, executing, COUNT(executing));
    append(&program, otherwise, COUNT(otherwise));
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program) == 0;
}

static void allow_files(int ruleset, const char *const *paths, size_t count, __u64 rights) {
    for (size_t i = 0; i < count; i++) {
        int file = open(paths[i], O_PATH | O_CLOEXEC);
        struct stat status;
        if (file < 0 || fstat(file, &status) != 0) continue;
        struct landlock_path_beneath_attr rule = {.allowed_access = rights, .parent_fd = file};
        if (S_ISDIR(status.st_mode)) rule.allowed_access |= LANDLOCK_ACCESS_FS_READ_DIR;
        syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
        close(file);
    }
}

/// Denies all but reading `system_files`. With a folder, it also allows reading `office_files`, and
/// changing regular files and folders in that one.
static bool restrict_files(const char *office_folder) {
    const __u64 to_read = LANDLOCK_ACCESS_FS_READ_FILE, to_run = LANDLOCK_ACCESS_FS_EXECUTE;
    const __u64 to_write = LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG
        | LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_REMOVE_FILE
        | LANDLOCK_ACCESS_FS_REMOVE_DIR;
    // All rights of Landlock's first version. The seccomp filter denies what later ones added.
    struct landlock_ruleset_attr handled = {
        .handled_access_fs = (LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1};
    int ruleset = (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    if (ruleset < 0) return false;
    allow_files(ruleset, system_files, COUNT(system_files), to_read | to_run);
    if (office_folder != NULL) {
        allow_files(ruleset, office_files, COUNT(office_files), to_read);
        allow_files(ruleset, &office_folder, 1, to_read | to_write);
    }
    return syscall(SYS_landlock_restrict_self, ruleset, 0) == 0 && close(ruleset) == 0;
}

/// Lowers a limit. One that is already lower stays, since raising it would fail.
static bool limit(int resource, rlim_t soft, rlim_t hard) {
    struct rlimit old;
    if (getrlimit(resource, &old) != 0) return false;
    if (hard > old.rlim_max) hard = old.rlim_max;
    if (soft > hard) soft = hard;
    return setrlimit(resource, &(struct rlimit){.rlim_cur = soft, .rlim_max = hard}) == 0;
}

/// Returns whether the kernel kills the whole container with any of its processes, as Kubernetes
/// arranges. A container sees its own cgroup at the root.
static bool is_killed_with_node(void) {
    int file = open("/sys/fs/cgroup/memory.oom.group", O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    char flag = '0';
    (void)!read(file, &flag, 1);
    close(file);
    return flag == '1';
}

/// Gives the node priority over this process, for processors and for memory.
static void lower_priority(void) {
    setpriority(PRIO_PROCESS, 0, 10);
    // As the first victim of another program's greed, this process would take the node with it.
    if (is_killed_with_node()) return;
    int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (score < 0) return;
    (void)!write(score, "1000", 4);
    close(score);
}

size_t allowed_memory_bytes(void) {
    const char *allowed = getenv("MEMORY_BYTES");
    rlim_t memory_bytes = allowed == NULL ? max_memory_bytes : strtoull(allowed, NULL, 10);
    return memory_bytes < max_memory_bytes ? memory_bytes : max_memory_bytes;
}

/// Limits the growth of the address space, which counts every kind of mapping.
static bool limit_addresses(rlim_t growth_bytes) {
    unsigned long pages;
    FILE *sizes = fopen("/proc/self/statm", "re");
    if (sizes == NULL || fscanf(sizes, "%lu", &pages) != 1 || fclose(sizes) != 0) return false;
    rlim_t bytes = pages * (rlim_t)getpagesize() + growth_bytes;
    return limit(RLIMIT_AS, bytes, bytes);
}

/// A thread's whole stack counts as memory, and by default is as large as `ulimit -s` allows.
static bool limit_stacks(void) {
    pthread_attr_t defaults;
    return pthread_attr_init(&defaults) == 0
        && pthread_attr_setstacksize(&defaults, stack_bytes) == 0
        && pthread_setattr_default_np(&defaults) == 0
        && limit(RLIMIT_STACK, stack_bytes, stack_bytes);
}

static bool restrict_resources(rlim_t memory_bytes, rlim_t file_bytes) {
    lower_priority();
    // A huge page stays allocated while any part is mapped, but only that part is reported.
    prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    return limit(RLIMIT_CORE, 0, 0) && limit(RLIMIT_FSIZE, file_bytes, file_bytes)
        && limit(RLIMIT_NOFILE, max_descriptors, max_descriptors) && limit_stacks()
        && limit(RLIMIT_DATA, memory_bytes, memory_bytes)
        // The soft limit sends SIGXCPU. SIGKILL would be taken for a lack of memory, and retried.
        && limit(RLIMIT_CPU, processor_seconds, processor_seconds + 1)
        && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

bool enter_sandbox(enum privilege privilege) {
    size_t memory_bytes = allowed_memory_bytes();
    // The watcher repeats the signal that ends its child, and must not dump core either.
    return limit(RLIMIT_CORE, 0, 0) && continue_watched(memory_bytes)
        && restrict_resources(memory_bytes, frame_bytes)
        && limit_addresses(memory_bytes + (privilege == COMPUTE ? 0 : library_bytes))
        && (privilege == COMPUTE || restrict_files(NULL)) && restrict_calls(privilege, false);
}

bool enter_office_sandbox(const char *folder, size_t memory_bytes) {
    return restrict_resources(memory_bytes, memory_bytes)
        && limit_addresses(memory_bytes + library_bytes) && restrict_files(folder)
        && restrict_calls(READ_SYSTEM_FILES, true);
}
