#define _GNU_SOURCE
#include "Kernel.h"
#include "CLinux.h"
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

// Tries a call with arguments that make it do nothing. Flags stay 0 where possible, because a
// seccomp filter may deny unknown ones.
static bool lacks_call(long number, long second) {
    return syscall(number, -1L, second, 0L, 0L, 0L, 0L) < 0 && is_missing();
}

int holdfast_kernel_version(void) {
    struct utsname name;
    int major, minor;
    if (uname(&name) != 0 || sscanf(name.release, "%d.%d", &major, &minor) != 2) return 0;
    return major * 100 + minor;
}

// Makes a call that is denied with EPERM fail with ENOSYS instead. If two filters return an error,
// the newer one's counts. Returns false if that is needed and impossible.
static bool hide_if_denied(long number) {
    if (!lacks_call(number, 0) || errno == ENOSYS) return true;
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof rules / sizeof rules[0], rules};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
        && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

const char *holdfast_prepare_kernel(void) {
#define CALL(name, second) {SYS_##name, second, #name}
    static const struct {
        long number, second;
        const char *name;
    } required[] = {
        CALL(getrandom, 0), CALL(memfd_create, 0), CALL(epoll_create1, 0), CALL(epoll_ctl, 0),
        CALL(eventfd2, -1), CALL(ppoll, -1), CALL(accept4, 0), CALL(pipe2, 0), CALL(pwritev, 0),
    };
    for (size_t i = 0; i < sizeof required / sizeof required[0]; i++)
        if (lacks_call(required[i].number, required[i].second)) return required[i].name;
    // Libraries do without these two only after ENOSYS. Under the EPERM of Docker before 20.10.10,
    // glibc would start no thread. Debian's RocksDB would fail an assertion.
    if (!hide_if_denied(SYS_clone3)) return "clone3";
    return hide_if_denied(SYS_sync_file_range) ? NULL : "sync_file_range";
}
