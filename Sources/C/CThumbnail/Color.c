// An HDR signal encodes light up to 50 times as bright as white paper, in a wider gamut. Shown as
// sRGB, it looks gray and pale. So each pixel is converted to linear light, in which 1 is the
// reference white of 203 cd/m² (ITU-R BT.2408), then to sRGB's primaries, and is tone-mapped.
#include "Color.h"
#include <math.h>

/// From linear light with these primaries to sRGB's (ITU-R BT.2407 §2.2, SMPTE RP 177).
static const float from_bt2020[3][3] = {
    {1.6605f, -0.5876f, -0.0728f}, {-0.1246f, 1.1329f, -0.0083f}, {-0.0182f, -0.1006f, 1.1187f}};
static const float from_p3[3][3] = {
    {1.2249f, -0.2249f, 0}, {-0.0421f, 1.0421f, 0}, {-0.0196f, -0.0786f, 1.0983f}};
static const float from_srgb[3][3] = {{1, 0, 0}, {0, 1, 0}, {0, 0, 1}};

static const float white_nits = 203, pq_peak_nits = 10000, hlg_peak_nits = 1000;
/// Darker light is unchanged. All that is brighter shares the range from here to 1.
static const float knee = 0.5f;
/// The steps of linear light that tell all of sRGB's levels apart.
enum { light_steps = 4096 };

bool is_hdr(struct color_space space) {
    return space.transfer == transfer_pq || space.transfer == transfer_hlg;
}

/// Undoes a transfer function (ITU-R BT.2100, tables 4 and 5). HLG gives the light of the scene.
static float linear(int transfer, float signal) {
    if (transfer == transfer_pq) {
        float power = powf(signal, 1 / 78.84375f);
        float ratio = fmaxf(power - 0.8359375f, 0) / (18.8515625f - 18.6875f * power);
        return powf(ratio, 1 / 0.1593017578f) * pq_peak_nits / white_nits;
    }
    if (transfer == transfer_hlg) {
        return signal <= 0.5f ? signal * signal / 3
                              : (expf((signal - 0.55991073f) / 0.17883277f) + 0.28466892f) / 12;
    }
    return signal <= 0.04045f ? signal / 12.92f : powf((signal + 0.055f) / 1.055f, 2.4f);
}

static uint8_t srgb_level(float light) {
    float signal = light <= 0.0031308f ? 12.92f * light : 1.055f * powf(light, 1 / 2.4f) - 0.055f;
    return (uint8_t)(255 * signal + 0.5f);
}

void convert_to_srgb(struct color_space space, uint8_t *pixels, size_t count, int bands) {
    const float(*matrix)[3] = space.primaries == primaries_bt2020 ? from_bt2020
        : space.primaries == primaries_p3 ? from_p3 : from_srgb;
    bool compresses = is_hdr(space);
    if (matrix == from_srgb && !compresses) return;
    float lights[256];
    uint8_t levels[light_steps + 1];
    for (int i = 0; i < 256; i++) lights[i] = linear(space.transfer, i / 255.0f);
    for (int i = 0; i <= light_steps; i++) levels[i] = srgb_level((float)i / light_steps);
    for (uint8_t *pixel = pixels; count > 0; count--, pixel += bands) {
        float red = lights[pixel[0]], green = lights[pixel[1]], blue = lights[pixel[2]];
        float gain = 1, out[3], max = 0;
        if (space.transfer == transfer_hlg) {
            float luminance = 0.2627f * red + 0.678f * green + 0.0593f * blue;
            gain = powf(luminance, 0.2f) * hlg_peak_nits / white_nits;
        }
        for (int i = 0; i < 3; i++) {
            out[i] = gain * (matrix[i][0] * red + matrix[i][1] * green + matrix[i][2] * blue);
            if (out[i] > max) max = out[i];
        }
        // Reinhard's curve. One factor for all bands keeps the hue.
        float over = (max - knee) / (1 - knee);
        float factor = compresses && over > 0 ? (knee + (1 - knee) * over / (1 + over)) / max : 1;
        for (int i = 0; i < 3; i++) {
            int step = (int)(out[i] * factor * light_steps + 0.5f);
            pixel[i] = levels[step < 0 ? 0 : step > light_steps ? light_steps : step];
        }
    }
}
