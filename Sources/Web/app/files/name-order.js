// The order of names: "a 2" comes before "A 10", and "ä" beside "a".

/** In the order of the Unicode Collation Algorithm. Numbers stand at the first digit, and letters follow. */
const plainCharacters = "\t _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0";
const isPlain = /^[\t -~]*$/;
const fewFiles = 1_000;

/** It knows all languages, and reads tables for that. A slow device needs 70 ms for them. */
let collator = null;

function prepareCollator() {
    collator ??= new Intl.Collator(undefined, {numeric: true, sensitivity: "base"});
}

/**
 * The first folder that somebody waits for is sorted without the collator, if its names are in ASCII.
 *
 * @returns `compare(one, two)`, which takes what `keyOf(name)` returns
 */
export function nameOrder(files) {
    if (collator === null && files.length <= fewFiles && files.every(({name}) => isPlain.test(name))) {
        // When the folder is on the screen.
        requestAnimationFrame(() => setTimeout(prepareCollator));
        return {keyOf: plainKey, compare};
    }
    prepareCollator();
    return {keyOf: name => name, compare: collator.compare};
}

/** A text whose order is that of the name. Of two numbers without zeros in front, the longer one is larger. */
function plainKey(name) {
    return name.toLowerCase().replace(/0*(\d+)|[^a-z]/g, (found, digits) => digits
        ? String.fromCharCode(plainCharacters.length) + String.fromCharCode(digits.length) + digits
        : String.fromCharCode(plainCharacters.indexOf(found) + 1));
}

export function compare(one, two) {
    return one < two ? -1 : one > two ? 1 : 0;
}
