// Compares file names and generates unique ones.

/** Names that differ only in case or Unicode normalization conflict within a folder. */
export function foldName(name) {
    return name.normalize("NFC").toLowerCase();
}

/** Splits "a.txt" into "a" and ".txt". A leading dot doesn't start an extension. */
export function splitName(name) {
    const dot = name.lastIndexOf(".");
    return dot > 0 ? [name.slice(0, dot), name.slice(dot)] : [name, ""];
}

/** The Unicode blocks of right-to-left scripts. */
const rightToLeft = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

/** Splits off the ending that stays visible when a long name is cut. It is ASCII, so no character or ligature breaks. */
export function splitEnding(name) {
    // Digits and brackets after right-to-left text belong on its left, but the ending is shown on the right.
    if (rightToLeft.test(name)) return name.match(/^(.+?)((?:\.\d?[a-z][a-z\d]{0,6}){1,2})$/i)?.slice(1) ?? [name];
    return name.match(/^(.{8,}?)([!-~][ -~]{2,7})$/)?.slice(1) ?? [name];
}

const maxNameBytes = 255;

/** Shortens the stem until the name fits into `maxNameBytes`. */
function truncated(stem, suffix) {
    const characters = [...stem];
    const sizeOf = text => new TextEncoder().encode(text).length;
    let size = sizeOf(stem + suffix);
    while (characters.length > 1 && size > maxNameBytes) size -= sizeOf(characters.pop());
    return characters.join("") + suffix;
}

/**
 * Returns the name, or the first of "a (2).txt", "a (3).txt", … that is free.
 *
 * @param taken a set of names from `foldName`
 */
export function uniqueName(name, taken) {
    if (!taken.has(foldName(name))) return name;
    const [stem, suffix] = splitName(name);
    const base = stem.replace(/ \(\d+\)$/, "");
    for (let number = 2; ; number += 1) {
        const other = truncated(base, ` (${number})${suffix}`);
        if (!taken.has(foldName(other))) return other;
    }
}
