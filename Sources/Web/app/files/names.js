// Rules for names: which two are the same to a folder, and which one is free.

/** Names that differ only in case or in how accents are written are one name to a folder. */
export function folded(name) {
    return name.normalize("NFC").toLowerCase();
}

/** "a.txt" in "a" and ".txt"; a name that only begins with a dot has no ending. */
export function splitName(name) {
    const dot = name.lastIndexOf(".");
    return dot > 0 ? [name.slice(0, dot), name.slice(dot)] : [name, ""];
}

const mostBytes = 255;

/** Shortens the stem of a name until the whole fits into a drive. */
function fitted(stem, ending) {
    const letters = [...stem];
    while (letters.length > 1 && new TextEncoder().encode(letters.join("") + ending).length > mostBytes) letters.pop();
    return letters.join("") + ending;
}

/**
 * The name itself, or the first of "a (2).txt", "a (3).txt", … that nothing has.
 *
 * @param taken a set of folded names
 */
export function freeName(name, taken) {
    if (!taken.has(folded(name))) return name;
    const [stem, ending] = splitName(name);
    const base = stem.replace(/ \(\d+\)$/, "");
    for (let number = 2; ; number += 1) {
        const other = fitted(base, ` (${number})${ending}`);
        if (!taken.has(folded(other))) return other;
    }
}
