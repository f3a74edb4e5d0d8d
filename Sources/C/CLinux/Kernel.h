// What the fallbacks for system calls share. ops/reference/kernel.md lists them.
#pragma once
#include <errno.h>
#include <stdbool.h>

/// Whether the last call may not exist. Old container runtimes answer unknown calls with EPERM. If
/// that was a real refusal instead, the fallback gets it too.
static inline bool is_missing(void) { return errno == ENOSYS || errno == EPERM; }

/// Like `is_missing`, but also if the kernel or the file system lacks a flag.
static inline bool is_unsupported(void) {
    return is_missing() || errno == EOPNOTSUPP || errno == EINVAL;
}

/// Returns the kernel's version, such as 508 for Linux 5.8, or 0 if it is unknown.
int holdfast_kernel_version(void);
