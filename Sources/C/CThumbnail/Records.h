// How all jobs of the child process read and write. `CThumbnail.h` describes the records.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// The exit statuses of the process.
enum status { DONE = 0, UNREADABLE = 1, FAILED = 2, UNSUPPORTED = 3 };

struct bytes {
    const void *start;
    size_t count;
};

/// Maps a file into memory. The result is empty on failure.
struct bytes map_file(int file);

/// Writes a record to standard output. Returns false on failure.
bool write_record(struct bytes record);

/// Writes the record `!word`, which must be the first. Returns `DONE`, or `FAILED` if it can't.
enum status refuse(const char *word);
