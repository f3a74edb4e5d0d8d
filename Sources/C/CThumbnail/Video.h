// Extracts a frame from a video, with ffmpeg in a sandbox of its own.
#pragma once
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

/// Replaces `input` with an upright frame in JPEG format, and sets `tags` to ffmpeg's log, which
/// has the video's metadata and length. Both are as untrusted as the video.
///
/// `size` is the size of the video, of which `input` may be only the beginning and the end.
enum status extract_frame(struct bytes *input, int64_t size, struct bytes *tags);
