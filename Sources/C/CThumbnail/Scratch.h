// A private folder for one conversion. It holds plain content, so it is always in memory.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct scratch {
    char path[64];
    /// The open folder. Its lock tells other processes that the folder is in use.
    int folder;
};

/// Creates a folder, and removes those that killed processes left. Returns false if there is no
/// writable tmpfs that allows executable mappings.
bool create_scratch(struct scratch *scratch);

/// Returns whether the folder takes more than `max_bytes`, or hides its size.
/// That includes the deleted files that the process `user` holds on to.
bool scratch_exceeds(const struct scratch *scratch, pid_t user, size_t max_bytes);

/// Returns whether the file system, which all conversions share, has almost no space left.
bool scratch_is_full(const struct scratch *scratch);

/// Removes a folder that no process changes any longer, and closes it.
void remove_scratch(const struct scratch *scratch);
