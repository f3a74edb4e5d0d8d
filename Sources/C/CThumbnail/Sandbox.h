// The sandbox in which untrusted files are decoded.
#pragma once
#include <stdbool.h>
#include <stddef.h>

/// What a sandboxed process may do besides computing and using its open descriptors. Each level
/// includes the previous one, and all but the first need Landlock (Linux 5.13).
enum privilege {
    COMPUTE,
    /// Reading the system's fonts and libraries.
    READ_SYSTEM_FILES,
    /// Replacing itself with ffmpeg, which stays in the sandbox.
    RUN_FFMPEG,
};

#define FFMPEG_PATH "/usr/bin/ffmpeg"

/// Each may be a pipe that holds 64 KiB.
enum { max_descriptors = 256 };

/// Returns how much memory this job may use.
size_t allowed_memory_bytes(void);

/// Confines the process, and limits its memory and CPU time. It must have only one thread. Returns
/// false on failure. It returns in a child, which the original process watches (`Memory.h`).
bool enter_sandbox(enum privilege privilege);

/// Like `enter_sandbox`, for LibreOffice. The process may load libraries, read LibreOffice's own
/// files, and change what is in `folder`. It needs Landlock, and a parent that watches it.
bool enter_office_sandbox(const char *folder, size_t memory_bytes);
