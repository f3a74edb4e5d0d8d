// What all jobs of the child process share. `CThumbnail.h` describes their input and output.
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

/// The jobs. Each enters its own sandbox.
enum status create_thumbnails(const char *format, int64_t size);
enum status render_page(int64_t number);
enum status convert_office(int64_t component);
enum status extract_pdf_text(void);
enum status extract_zip_text(void);
