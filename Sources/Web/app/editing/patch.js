// Describes bytes by what they share with earlier ones, in librsync's delta format (Sources/Core/Delta/Patch.swift).
//
// A save changes a few places of a text and of its Yjs state, whose encoding doesn't tell which. So this compares bytes,
// as rsync does: it looks for the base's blocks at every offset, and extends each that it finds in both directions.

import {concatenate} from "../core/bytes.js";

/** Shorter blocks would be found in the wrong places of a repetitive text. */
const blockBytes = 256;
/** The server's limit. What follows the last copy is sent as it is. */
const maxCopies = 1_024;
const magic = [0x72, 0x73, 0x02, 0x36];
/** The commands whose numbers take four bytes. */
const [literalCommand, copyCommand, endCommand] = [0x43, 0x4f, 0x00];
/** A block's hash is a polynomial in its bytes. `shiftFactor` is the weight of a byte that has just left the block. */
const factor = 0x01000193;
const shiftFactor = Array.from({length: blockBytes}).reduce((/** @type {number} */ power) => Math.imul(power, factor), 1);

/**
 * Returns a patch that builds `target` from `base`.
 *
 * @param {Uint8Array} base
 * @param {Uint8Array} target
 */
export function patchBetween(base, target) {
    /** @type {Map<number, number>} Of equal blocks, the first one stays, since the longest run of them follows it. */
    const offsets = new Map();
    for (let offset = base.length - base.length % blockBytes - blockBytes; offset >= 0; offset -= blockBytes) {
        offsets.set(hashAt(base, offset), offset);
    }
    /** @type {ArrayLike<number>[]} */
    const parts = [magic];
    let done = 0;
    const addLiteral = (/** @type {number} */ end) => {
        if (end > done) parts.push(command(literalCommand, end - done), target.subarray(done, end));
    };
    for (let copies = 0; copies < maxCopies; copies += 1) {
        const copy = nextCopy(base, offsets, target, done);
        if (!copy) break;
        addLiteral(copy.start);
        parts.push(command(copyCommand, copy.source, copy.end - copy.start));
        done = copy.end;
    }
    addLiteral(target.length);
    return concatenate([...parts, [endCommand]]);
}

/**
 * Returns the first range of `target` from `first` on that contains a block of the base, and its offset there.
 *
 * @param {Uint8Array} base
 * @param {Map<number, number>} offsets the base's blocks, by their hashes
 * @param {Uint8Array} target
 * @param {number} first
 */
function nextCopy(base, offsets, target, first) {
    for (let index = first, hash = hashAt(target, first); index + blockBytes <= target.length; index += 1) {
        const offset = offsets.get(hash);
        if (offset !== undefined) {
            const shift = offset - index;
            let [start, end] = [index, index];
            while (end < target.length && target[end] === base[end + shift]) end += 1;
            // Otherwise only the hashes are equal.
            if (end - index >= blockBytes) {
                while (start > first && target[start - 1] === base[start - 1 + shift]) start -= 1;
                return {start, end, source: start + shift};
            }
        }
        hash = Math.imul(hash, factor) + target[index + blockBytes] - Math.imul(target[index], shiftFactor) | 0;
    }
    return null;
}

/** @param {Uint8Array} bytes @param {number} offset */
function hashAt(bytes, offset) {
    let hash = 0;
    for (let index = offset; index < offset + blockBytes; index += 1) hash = Math.imul(hash, factor) + bytes[index] | 0;
    return hash;
}

/** @param {number} code @param {number[]} numbers */
function command(code, ...numbers) {
    return [code, ...numbers.flatMap(number => [24, 16, 8, 0].map(shift => number >>> shift & 0xff))];
}
