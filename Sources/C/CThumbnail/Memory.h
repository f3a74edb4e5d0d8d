// Measures a decoder's memory from outside.
//
// Resource limits refuse ordinary allocations, but none of them counts all memory. RLIMIT_DATA
// forgets pages that were filled and then made read-only, and ignores stacks. RLIMIT_AS has to
// leave space for libraries. Neither sees page tables, threads, or the holes of a sparse file in
// memory, which fill when they are mapped. So the decoder's parent also watches what the kernel
// reports, and that doesn't depend on how the memory was obtained.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/// Forks a child whose entries in /proc its parent may read.
pid_t fork_measurable(void);

/// Returns whether a child's memory and `file_bytes` exceed `max_bytes`. It kills the child then,
/// and also if it can't be measured. The child may have exited by itself, which its status shows.
bool kill_if_larger(pid_t child, size_t max_bytes, size_t file_bytes);

/// Forks, and returns in the child whether it is watched. The parent stays to watch, and ends
/// as the child does. If the child's memory and the growth of its standard streams exceed
/// `max_bytes`, the parent kills it and exits with `UNREADABLE`.
bool continue_watched(size_t max_bytes);
