// The body of the sandboxed child process that generates thumbnails.
#pragma once

/// Reads an image from standard input and writes a WebP thumbnail to standard output: upright,
/// without metadata, at most 256 pixels on its longer side and at most 12 KB.
///
/// Exits with 0 on success, with 1 if the input cannot be decoded within the resource limits, and
/// with 3 if libgd or the sandbox is unavailable. It enters the sandbox before reading any input,
/// because image decoders have security bugs.
_Noreturn void holdfast_thumbnail_process(void);
