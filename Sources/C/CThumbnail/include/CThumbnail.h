// The body of the sandboxed child process that generates thumbnails, pages and text.
#pragma once
#include <stdint.h>

/// Reads a file from standard input, and writes a sequence of records to standard output, each with
/// a 32-bit little-endian length. Nothing parses the input outside a sandbox, because decoders have
/// security bugs. The variable MEMORY_BYTES lowers the limit on memory. The jobs are:
///
/// - "image", "heif", "raw", "pdf" and "video". `number` is the size of the file. If a video is
///   larger than the input, the input's two halves are its beginning and its end. The first record
///   has the metadata, as lines of the form `name: value`. One to three images follow, smallest
///   first: upright, in sRGB, without metadata, and JPEG, or WebP if they are transparent. Sizes
///   that would repeat the previous image are left out.
/// - "page" renders page `number` of a PDF, TIFF or HEIF file, counting from 1. The records are the
///   number of pages in decimal, or "encrypted", and then a JPEG image if the page exists.
/// - "office" writes an empty record and a PDF. `number` is 0 (Writer), 1 (Calc) or 2 (Impress).
///   With 3, it writes the cells of a spreadsheet as JSON instead (`Grid.h`).
/// - "pdf-text" and "zip-text" write an empty record and the text in UTF-8.
///
/// All but "page" may refuse instead. The first record is then `!` and the name of a case of
/// `DecoderPackage` or `DecodeFailure`, or `memory`. The metadata follows, if any could be read.
///
/// Exits with 0 after a result or a refusal, with 1 if the input cannot be decoded within the
/// resource limits, and with 3 if this machine lacks the sandbox, or a library for "page".
_Noreturn void holdfast_thumbnail_process(const char *job, int64_t number);
