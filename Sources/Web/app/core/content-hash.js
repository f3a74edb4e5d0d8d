// A file's `content_hash`: the SHA-256 of the SHA-256s of its blocks. Browsers can hash only in secure contexts.

export const blockBytes = 4 << 20;
const hashBytes = 32;

/** Returns the content hash of a file with these block hashes. */
export async function contentHash(blockHashes) {
    const joined = new Uint8Array(blockHashes.length * hashBytes);
    blockHashes.forEach((hash, index) => joined.set(hash, index * hashBytes));
    return hexadecimal(await sha256(joined));
}

export function hexadecimal(bytes) {
    return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("");
}

export async function sha256(bytes) {
    return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
}
