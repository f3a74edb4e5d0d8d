#include "CZstdShim.h"

#include <zstd.h>

// Never freed: the calling threads are event loops and pool threads, which last until exit.
static _Thread_local ZSTD_CCtx *compression_context;
static _Thread_local ZSTD_DCtx *decompression_context;

static ZSTD_CCtx *thread_compression_context(void) {
    if (!compression_context) {
        ZSTD_CCtx *context = ZSTD_createCCtx();
        if (!context) return NULL;
        if (ZSTD_isError(ZSTD_CCtx_setParameter(context, ZSTD_c_contentSizeFlag, 1)) ||
            ZSTD_isError(ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 0))) {
            ZSTD_freeCCtx(context);
            return NULL;
        }
        compression_context = context;
    }
    return compression_context;
}

// Returns a strategy that keeps zstd from using its block splitter, or 0 for the level's own.
//
// The splitter runs with the strategies from `btopt` up, on more than 64 KiB. Level 13 is the first
// to choose one, for inputs up to 256 KiB. In 1.5.4 without Debian's patch, it can write a frame
// that decodes to other bytes (facebook/zstd#3517). Up to 1.5.7, a block full of three-byte matches
// makes it write past the end of an array (commit 974238ca9). Its own switch isn't a stable API.
static int strategy_without_splitter(int level, size_t count) {
    return level >= 13 && count > 64 << 10 ? ZSTD_btlazy2 : 0;
}

size_t holdfast_zstd_compress(int level, const void *bytes, size_t count, void *out,
                              size_t capacity) {
    ZSTD_CCtx *context = thread_compression_context();
    if (!context) return 0;
    if (ZSTD_isError(ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, level))) return 0;
    int strategy = strategy_without_splitter(level, count);
    if (ZSTD_isError(ZSTD_CCtx_setParameter(context, ZSTD_c_strategy, strategy))) return 0;
    size_t size = ZSTD_compress2(context, out, capacity, bytes, count);
    return ZSTD_isError(size) ? 0 : size;
}

int holdfast_zstd_decompress(const void *bytes, size_t count, void *out, size_t content_count) {
    // Require exactly one frame. The library would also accept further frames and skippable ones.
    if (ZSTD_getFrameContentSize(bytes, count) != content_count) return 0;
    size_t frame = ZSTD_findFrameCompressedSize(bytes, count);
    if (ZSTD_isError(frame) || frame != count) return 0;
    if (!decompression_context) decompression_context = ZSTD_createDCtx();
    if (!decompression_context) return 0;
    size_t size = ZSTD_decompressDCtx(decompression_context, out, content_count, bytes, count);
    return !ZSTD_isError(size) && size == content_count;
}
