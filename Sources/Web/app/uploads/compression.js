// Compresses uploads with gzip where that saves time.

/** A smaller body takes only a few packets, and the server refuses to decode a larger one. */
const bodyBytes = {min: 4 << 10, max: 64 << 20};
/** A large body is judged by pieces from across it, so that a video costs almost nothing. */
const sample = {pieces: 4, pieceBytes: 8 << 10};
const maxRatio = 0.9;
/** About the speed of a browser's compressor, which would slow down a faster network. */
const fastBytesPerMillisecond = 20_000;
/** The duration of a smaller request is mostly latency. */
const minMeasuredBytes = 256 << 10;
const pauseMilliseconds = 60_000;

let isNetworkFast = false;
let pausedUntil = 0;

/** Returns a blob's gzip encoding, with the same type, or null if the blob is better sent as it is. */
export async function compress(blob) {
    if (isNetworkFast || performance.now() < pausedUntil) return null;
    if (blob.size < bodyBytes.min || blob.size > bodyBytes.max) return null;
    try {
        if (blob.size > sample.pieces * sample.pieceBytes && !await gzipIfSmaller(sampleOf(blob))) return null;
        return await gzipIfSmaller(blob);
    } catch {
        // The browser has no compressor, or the file is unreadable, which sending it will report.
        return null;
    }
}

/** Stops compressing for a while, so that a server that refuses it doesn't get every body twice. */
export function pauseCompression() {
    pausedUntil = performance.now() + pauseMilliseconds;
}

/** Records how long the network took for a body, while it carried `concurrency` bodies. */
export function noteTransfer(bytes, milliseconds, concurrency) {
    if (bytes >= minMeasuredBytes) isNetworkFast = bytes * concurrency > milliseconds * fastBytesPerMillisecond;
}

function sampleOf(blob) {
    const stride = Math.floor((blob.size - sample.pieceBytes) / (sample.pieces - 1));
    const piece = (_, index) => blob.slice(index * stride, index * stride + sample.pieceBytes);
    return new Blob(Array.from({length: sample.pieces}, piece));
}

async function gzipIfSmaller(blob) {
    const bytes = await new Response(blob.stream().pipeThrough(new CompressionStream("gzip"))).arrayBuffer();
    return bytes.byteLength <= blob.size * maxRatio ? new Blob([bytes], {type: blob.type}) : null;
}
