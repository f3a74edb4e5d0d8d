// Imports the system's uchardet, which guesses the encoding of a text, and the C library's iconv,
// which converts it.
#include <errno.h>
#include <iconv.h>
#include <uchardet/uchardet.h>

/// Converts until the input ends, the output is full, or a sequence is invalid or incomplete.
/// Subtracts the bytes that were read and written from the counts. Returns 0, or the `errno`.
static inline int convert_text(
    iconv_t converter, const void *input, size_t *input_count, void *output, size_t *output_count) {
    char *from = (char *)input, *to = (char *)output;
    return iconv(converter, &from, input_count, &to, output_count) == (size_t)-1 ? errno : 0;
}
