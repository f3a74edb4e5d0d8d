#define _GNU_SOURCE
#include "Sandbox.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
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
static const rlim_t processor_seconds = 30;
/// ffmpeg writes its frame to a file in memory.
static const rlim_t file_bytes = 16 << 20;

/// What `READ_SYSTEM_FILES` covers.
static const char *const system_files[] = {
    "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/etc/ld.so.cache", FFMPEG_PATH,
    "/etc/fonts", "/usr/share/fonts", "/usr/share/fontconfig", "/usr/share/poppler",
    "/var/cache/fontconfig",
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
/// Allows a system call if the argument has the flag set.
#define ALLOW_WITH(call, argument, flag) \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_##call, 0, 4), LOAD(args[argument]), \
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, flag, 0, 1), RETURN(SECCOMP_RET_ALLOW), \
        RETURN(SECCOMP_RET_ERRNO | EPERM)

/// The system calls that decoding needs. None of them opens anything.
static const struct sock_filter computing[] = {
    LOAD(arch),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0),
    RETURN(SECCOMP_RET_KILL_PROCESS),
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
    // Some decoders use threads.
    ALLOW_WITH(clone, 0, CLONE_THREAD),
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

static const struct sock_filter otherwise[] = {
    ALLOW_WITHOUT(mmap, 2, PROT_EXEC),
    RETURN(SECCOMP_RET_ERRNO | EPERM),
};

static void append(struct sock_fprog *program, const struct sock_filter *rules, size_t count) {
    memcpy(program->filter + program->len, rules, count * sizeof *rules);
    program->len += count;
}

static bool restrict_calls(enum privilege privilege) {
    struct sock_filter
        rules[COUNT(computing) + COUNT(reading) + COUNT(executing) + COUNT(otherwise)];
    struct sock_fprog program = {.filter = rules};
    append(&program, computing, COUNT(computing));
    if (privilege >= READ_SYSTEM_FILES) append(&program, reading, COUNT(reading));
    if (privilege >= RUN_FFMPEG) append(&program, executing, COUNT(executing));
    append(&program, otherwise, COUNT(otherwise));
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program) == 0;
}

/// Denies reading anything but `system_files`. The seccomp filter denies all other file access.
static bool restrict_files(void) {
    const __u64 of_files = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_EXECUTE;
    const __u64 of_folders = of_files | LANDLOCK_ACCESS_FS_READ_DIR;
    struct landlock_ruleset_attr handled = {.handled_access_fs = of_folders};
    int ruleset = (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    if (ruleset < 0) return false;
    for (size_t i = 0; i < COUNT(system_files); i++) {
        int file = open(system_files[i], O_PATH | O_CLOEXEC);
        struct stat status;
        if (file < 0 || fstat(file, &status) != 0) continue;
        struct landlock_path_beneath_attr rule = {
            .allowed_access = S_ISDIR(status.st_mode) ? of_folders : of_files, .parent_fd = file};
        syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
        close(file);
    }
    return syscall(SYS_landlock_restrict_self, ruleset, 0) == 0 && close(ruleset) == 0;
}

static bool limit(int resource, rlim_t soft, rlim_t hard) {
    return setrlimit(resource, &(struct rlimit){.rlim_cur = soft, .rlim_max = hard}) == 0;
}

/// Gives the node priority over this process, for processors and for memory.
static void lower_priority(void) {
    setpriority(PRIO_PROCESS, 0, 10);
    int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (score < 0) return;
    (void)!write(score, "1000", 4);
    close(score);
}

bool enter_sandbox(enum privilege privilege) {
    lower_priority();
    const char *allowed = getenv("MEMORY_BYTES");
    rlim_t memory_bytes = allowed == NULL ? max_memory_bytes : strtoull(allowed, NULL, 10);
    if (memory_bytes > max_memory_bytes) memory_bytes = max_memory_bytes;
    return limit(RLIMIT_CORE, 0, 0) && limit(RLIMIT_FSIZE, file_bytes, file_bytes)
        && limit(RLIMIT_DATA, memory_bytes, memory_bytes)
        // The soft limit sends SIGXCPU. SIGKILL would be taken for a lack of memory, and retried.
        && limit(RLIMIT_CPU, processor_seconds, processor_seconds + 1)
        && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
        && (privilege == COMPUTE || restrict_files()) && restrict_calls(privilege);
}
