// Natural sort order for names: "a 2" precedes "A 10", and "ä" sorts with "a".

/** In the order of the Unicode Collation Algorithm. "0" stands for all numbers, and a to z follow. */
const asciiOrder = "\t _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0";
const isASCII = /^[\t -~]*$/;
const maxFastPathFiles = 1_000;

/** Created lazily, because loading its tables takes 70 ms on slow devices. */
let collator = null;

function prepareCollator() {
    collator ??= new Intl.Collator(undefined, {numeric: true, sensitivity: "base"});
}

/**
 * Returns a comparator for the names of these files. The first listing avoids the collator if all names are ASCII.
 *
 * @param {{name?: string}[]} files
 * @returns `{keyOf, compare}`, where `compare` takes the results of `keyOf(name)`
 */
export function nameOrder(files) {
    if (collator === null && files.length <= maxFastPathFiles && files.every(({name = ""}) => isASCII.test(name))) {
        // After the first paint.
        requestAnimationFrame(() => setTimeout(prepareCollator));
        return {keyOf: asciiKey, compare};
    }
    prepareCollator();
    return {keyOf: name => name, compare: collator.compare};
}

/** A sort key. Numbers lose their leading zeros and get a length prefix, so that they compare numerically. */
function asciiKey(name) {
    return name.toLowerCase().replace(/0*(\d+)|[^a-z]/g, (found, digits) => digits
        ? String.fromCharCode(asciiOrder.length) + String.fromCharCode(digits.length) + digits
        : String.fromCharCode(asciiOrder.indexOf(found) + 1));
}

export function compare(one, two) {
    return one < two ? -1 : one > two ? 1 : 0;
}
