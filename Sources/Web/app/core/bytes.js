// Arrays of bytes.

/** @param {ArrayLike<number>[]} parts */
export function concatenate(parts) {
    const result = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
    parts.reduce((offset, part) => (result.set(part, offset), offset + part.length), 0);
    return result;
}
