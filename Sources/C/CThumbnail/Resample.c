// Each output row is a weighted sum of input rows, which is then shrunk in the same way along its
// length. Successive output rows share most input rows, so those are kept as floats in a ring.
// Nothing is freed, since the process is about to exit.
#include "Resample.h"
#include <math.h>
#include <stdlib.h>

/// Four adjacent samples, at any address of a float.
typedef float Samples __attribute__((vector_size(16), aligned(4), may_alias));
/// The samples of a row that are summed at once.
enum { lobes = 3, block_samples = 16 };

/// Output pixel `i` of an axis is the sum of the `taps` input pixels from `firsts[i]` on, with the
/// weights from `weights[i * taps]` on.
struct filter {
    int taps, *firsts;
    float *weights;
};

static float lanczos(float distance) {
    if (fabsf(distance) >= lobes) return 0;
    float angle = (float)M_PI * distance;
    return angle == 0 ? 1 : lobes * sinf(angle) * sinf(angle / lobes) / (angle * angle);
}

/// Computes the filter that shrinks an axis. Returns false if there is no memory.
static bool create_filter(int from, int to, struct filter *filter) {
    double ratio = (double)from / to;
    int taps = (int)fmin(ceil(2 * lobes * ratio), from);
    *filter = (struct filter){
        taps, calloc((size_t)to, sizeof(int)), calloc((size_t)to * (size_t)taps, sizeof(float))};
    if (filter->firsts == NULL || filter->weights == NULL) return false;
    for (int i = 0; i < to; i++) {
        double center = (i + 0.5) * ratio - 0.5;
        // At an edge, the taps stay inside the image, and those out of reach get no weight.
        int first = (int)fmin(fmax(ceil(center - lobes * ratio), 0), from - taps);
        float *weights = filter->weights + (size_t)i * (size_t)taps, sum = 0;
        for (int tap = 0; tap < taps; tap++)
            sum += weights[tap] = lanczos((float)((first + tap - center) / ratio));
        for (int tap = 0; tap < taps; tap++) weights[tap] /= sum;
        filter->firsts[i] = first;
    }
    return true;
}

/// Converts a row to floats. Colors are multiplied by their opacity, or else those of invisible
/// pixels would tint their neighbors.
static void load_row(struct pixels image, int y, float *restrict row) {
    size_t bands = (size_t)image.bands, count = (size_t)image.width * bands;
    const uint8_t *restrict in = image.start + (size_t)y * count;
    for (size_t i = 0; i < count; i++) row[i] = in[i];
    for (size_t i = 0; image.has_alpha && i < count; i += bands)
        for (size_t band = 0; band < bands - 1; band++) row[i + band] *= row[i + bands - 1];
}

static void sum_rows(float **rows, const float *weights, int taps, size_t count, float *sum) {
    for (size_t i = 0; i < count; i += block_samples) {
        // Four sums, so that no addition waits for the one before it.
        Samples a = {0}, b = {0}, c = {0}, d = {0};
        for (int tap = 0; tap < taps; tap++) {
            const Samples *in = (const Samples *)(rows[tap] + i);
            float weight = weights[tap];
            a += in[0] * weight, b += in[1] * weight, c += in[2] * weight, d += in[3] * weight;
        }
        Samples *out = (Samples *)(sum + i);
        out[0] = a, out[1] = b, out[2] = c, out[3] = d;
    }
}

/// Shrinks a row of floats to row `y` of `image`. It may read three samples beyond the row.
static void store_row(const float *row, struct filter filter, struct pixels image, int y) {
    int bands = image.bands, taps = filter.taps;
    uint8_t *out = image.start + (size_t)y * (size_t)image.width * (size_t)bands;
    const float *weights = filter.weights;
    for (int x = 0; x < image.width; x++, weights += taps) {
        const float *in = row + (size_t)filter.firsts[x] * (size_t)bands;
        Samples sum = {0};
        for (int tap = 0; tap < taps; tap++, in += bands)
            sum += *(const Samples *)in * weights[tap];
        if (image.has_alpha) {
            float alpha = sum[bands - 1];
            sum *= alpha < 0.5f ? 0 : 1 / alpha;
            sum[bands - 1] = alpha;
        }
        for (int band = 0; band < bands; band++) {
            int level = (int)(sum[band] + 0.5f);
            *out++ = (uint8_t)(level < 0 ? 0 : level > 255 ? 255 : level);
        }
    }
}

bool resample(struct pixels large, struct pixels small) {
    struct filter across, down;
    if (!create_filter(large.width, small.width, &across)
        || !create_filter(large.height, small.height, &down))
        return false;
    // The padding completes the last block, and the last pixel's four samples.
    size_t count = (size_t)large.width * (size_t)large.bands, stride = count + block_samples;
    size_t taps = (size_t)down.taps;
    float *ring = calloc(taps * stride, sizeof(float)), *sum = calloc(stride, sizeof(float));
    float **rows = calloc(taps, sizeof *rows);
    if (ring == NULL || sum == NULL || rows == NULL) return false;
    for (int y = 0, loaded = 0; y < small.height; y++) {
        for (int tap = 0; tap < down.taps; tap++) {
            int source = down.firsts[y] + tap;
            rows[tap] = ring + (size_t)source % taps * stride;
            if (source < loaded) continue;
            load_row(large, source, rows[tap]);
            loaded = source + 1;
        }
        sum_rows(rows, down.weights + (size_t)y * taps, down.taps, count, sum);
        store_row(sum, across, small, y);
    }
    return true;
}
