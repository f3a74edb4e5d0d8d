// Extracts a frame from a video, with ffmpeg in a sandbox of its own.
#pragma once
#include "Color.h"

/// Replaces `input` with an upright frame in PNG format, and sets `tags` to ffmpeg's log, which
/// has the video's metadata and length. Both are as untrusted as the video.
///
/// `size` is the size of the video, of which `input` may be only the beginning and the end.
enum status extract_frame(struct bytes *input, int64_t size, struct bytes *tags);

/// Returns the color space of the frame that `tags` describe.
struct color_space frame_color_space(struct bytes tags);
