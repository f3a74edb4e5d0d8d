// Turns a file's bytes, its encoding and an edited text into new bytes.
//
// Decoding loses information: which line break a line had, which invalid byte became U+FFFD, and which of two codes
// stood for a character (in Shift JIS, "∵" is 81 E6, 87 9A and FA 5B). Encoding the edited text would therefore change
// what the user never touched. Instead, the old and the new text are compared, first by lines and then by characters.
// What they have in common keeps its bytes, and only the rest is encoded.
//
// Invariants: an unchanged text gives the same bytes, and the new bytes decode to exactly the edited text.

import {concatenate} from "../core/bytes.js";
import {decoderOf, utf8} from "./text-encoding.js";

/**
 * @typedef {import("./text-encoding.js").Encoding} Encoding
 * @typedef {{bytes: Uint8Array, encoding: Encoding, text: string}} TextDocument
 * @typedef {{text: string, start: number, end: number}} Piece a character or a line, and where its bytes are
 * @typedef {Piece & {characters: () => Piece[]}} Line
 * @typedef {(text: string) => ArrayLike<number> | null} Encoder returns null if the encoding lacks a character
 */

/** A comparison keeps its best path after this many differences, which bounds its memory and makes its time linear. */
const maxDifferences = 512;
/** Long texts get fewer, since the time is their length times that number. */
const [maxSteps, minDifferences] = [1 << 25, 16];
const maxCharacterBytes = 4;
const returns = /\r\n?/g;

/**
 * Returns a document whose `text` has no byte order mark, and whose lines end in "\n", as in an editor.
 *
 * @param {Uint8Array} bytes
 * @param {Encoding} encoding
 * @returns {TextDocument}
 */
export function parseDocument(bytes, encoding) {
    return {bytes, encoding, text: decoderOf(encoding)(bytes).replace(/^\ufeff/, "").replace(returns, "\n")};
}

/**
 * Returns the same text in UTF-8, with the same line breaks.
 *
 * @param {TextDocument} document
 */
export function convertToUTF8({bytes, encoding}) {
    return parseDocument(new TextEncoder().encode(decoderOf(encoding)(bytes)), utf8);
}

/**
 * Returns the bytes of the edited document, or null if its encoding can't hold the text. New lines get the line break
 * that is most frequent in the file.
 *
 * @param {TextDocument} document
 * @param {string} edited
 * @returns {Uint8Array | null}
 */
export function encodeDocument({bytes, encoding, text: original}, edited) {
    let text = edited.replace(/\p{Cs}/gu, "\ufffd").replace(returns, "\n");
    // A pasted U+FEFF is invisible, and would become a byte order mark.
    if (!hasMark(bytes)) text = text.replace(/^\ufeff+/, "");
    if (text === original) return bytes;
    const [decode, encode] = [decoderOf(encoding), encoderOf(encoding)];
    const content = decode(bytes);
    const [mark, newline] = [content.startsWith("\ufeff") ? "\ufeff" : "", commonLineBreak(content)];
    const encodeLines = (/** @type {string} */ lines) => encode(newline === "\n" ? lines : lines.replaceAll("\n", newline));
    const isReversible = startsWith(bytes, encodeLines(mark + original)) === bytes.length;
    const parts = isReversible ? [mark + text] : splice(readLines(bytes, content, encoding, encode), mark + text);

    const [cr, lf] = [encode("\r") ?? [], encode("\n") ?? []];
    /** @type {ArrayLike<number>[]} */
    const output = [];
    let followsCR = false;
    for (const part of parts) {
        const next = typeof part === "string" ? encodeLines(part) : bytes.subarray(part.start, part.end);
        if (next === null) return null;
        // An edit can bring a lone CR next to an LF, which would make one line break of the two.
        if (followsCR && startsWith(next, lf) > 0) output.push(cr);
        output.push(next);
        if (next.length > 0) followsCR = startsWith(next, cr, next.length - cr.length) > 0;
    }
    const result = concatenate(output);
    // A mark overrides every choice of an encoding, and "яю" in Windows-1251 looks like one.
    if (!mark && hasMark(result)) return null;
    // An invalid byte can form a character with its new neighbor.
    return decode(result).replace(returns, "\n") === mark + text ? result : null;
}

/** @param {Uint8Array} bytes */
function hasMark(bytes) {
    return [[0xef, 0xbb, 0xbf], [0xff, 0xfe], [0xfe, 0xff]].some(mark => startsWith(bytes, mark) > 0);
}

/** @param {string} content */
function commonLineBreak(content) {
    if (!content.includes("\r")) return "\n";
    const all = content.match(/\r\n?|\n/g) ?? [];
    const count = (/** @type {string} */ kind) => all.filter(found => found === kind).length;
    return ["\n", "\r\n", "\r"].reduce((best, kind) => count(kind) > count(best) ? kind : best);
}

/**
 * Returns the length of `prefix` if the bytes have it at `offset`, or else -1.
 *
 * @param {ArrayLike<number>} bytes
 * @param {ArrayLike<number> | null} prefix
 */
function startsWith(bytes, prefix, offset = 0) {
    if (!prefix) return -1;
    for (let index = 0; index < prefix.length; index += 1) if (bytes[offset + index] !== prefix[index]) return -1;
    return prefix.length;
}

/**
 * @param {Encoding} encoding
 * @returns {Encoder}
 */
function encoderOf(encoding) {
    const {name} = encoding;
    if (name === "utf-8") {
        const encoder = new TextEncoder();
        return text => text.length === 1 && text < "\x80" ? [text.charCodeAt(0)] : encoder.encode(text);
    }
    if (name.startsWith("utf-16")) {
        const [first, second] = name === "utf-16le" ? [0, 8] : [8, 0];
        return text => {
            const bytes = new Uint8Array(2 * text.length);
            for (let index = 0; index < text.length; index += 1) {
                bytes[2 * index] = text.charCodeAt(index) >> first;
                bytes[2 * index + 1] = text.charCodeAt(index) >> second;
            }
            return bytes;
        };
    }
    const codes = codesOf(name === "iso-2022-jp" ? {...encoding, name: "euc-jp"} : encoding);
    const encode = (/** @type {string} */ text) => {
        const bytes = [];
        for (const character of text) for (const byte of codes.get(character) ?? [-1]) bytes.push(byte);
        return bytes;
    };
    // ISO-2022-JP has the codes of EUC-JP without their high bits, between escape sequences (RFC 1468).
    const escape = (/** @type {string} */ text) => text.split(/(\P{ASCII}+)/u).flatMap((run, index) => index % 2 === 0
        ? encode(run) : [0x1b, 0x24, 0x42, ...encode(run).map(byte => byte > 0xa0 ? byte - 0x80 : -1), 0x1b, 0x28, 0x42]);
    return text => {
        const bytes = name === "iso-2022-jp" ? escape(text) : encode(text);
        return bytes.includes(-1) ? null : bytes;
    };
}

/**
 * Browsers only encode UTF-8, so this decodes all codes of one and two bytes. It leaves out GB18030's longer ones,
 * which programs that expect GBK can't read.
 *
 * @param {Encoding} encoding
 */
function codesOf(encoding) {
    const decode = decoderOf(encoding);
    const all = Array.from({length: 256}, (_, byte) => byte);
    // Where a character has two codes, other programs write the one without these first bytes.
    const isRare = (/** @type {number} */ lead) =>
        encoding.name === "big5" ? lead < 0xa1 : encoding.name === "shift_jis" && (lead === 0xed || lead === 0xee);
    // Browsers read these codes, but iconv takes them for errors or private characters.
    const isUnportable = (/** @type {number[]} */ [lead, byte]) => encoding.name === "euc-jp" ? lead >= 0xf5
        : encoding.name === "big5" && [0xa2cc, 0xa2ce, 0xc6cf, 0xc6d3, 0xc6d5, 0xc6d7, 0xc6de, 0xc6df]
            .includes(lead << 8 | byte);
    const leads = encoding.upper_half ? [] : all.slice(0x81).sort((a, b) => Number(isRare(a)) - Number(isRare(b)));
    /** @type {Map<string, number[]>} */
    const codes = new Map();
    for (const code of [...all.map(byte => [byte]), ...leads.flatMap(lead => all.slice(0x40).map(byte => [lead, byte]))]) {
        const character = decode(Uint8Array.from(code));
        if (character !== "\ufffd" && !codes.has(character) && !isUnportable(code)) codes.set(character, code);
    }
    return codes;
}

/**
 * Finds the bytes of each line. Most lines encode to exactly their bytes, so their characters are read only on demand.
 *
 * @param {Uint8Array} bytes
 * @param {string} content the decoded bytes
 * @param {Encoding} encoding
 * @param {Encoder} encode
 */
function readLines(bytes, content, encoding, encode) {
    const source = {bytes, content, encoding, encode, decoder: decoderOf(encoding)};
    const wholeLine = /([^\r\n]*)(?:\r\n?|\n)/y;
    /** @type {Line[]} */
    const lines = [];
    for (let [start, index] = [0, 0]; start < bytes.length; start = lines[lines.length - 1].end) {
        const first = {start, index};
        wholeLine.lastIndex = index;
        const found = wholeLine.exec(content);
        const end = start + startsWith(bytes, found && encode(found[0]), start);
        if (found && end > start) {
            lines.push({text: `${found[1]}\n`, start, end, characters: () => readCharacters(source, first).pieces});
            index += found[0].length;
        } else {
            const {pieces, next} = readCharacters(source, first);
            lines.push({text: pieces.map(({text}) => text).join(""), start, end: next.start, characters: () => pieces});
            index = next.index;
        }
    }
    return lines;
}

/**
 * Finds the bytes of each character of one line. A line break of any kind is one piece with the text "\n".
 *
 * @param {{bytes: Uint8Array, content: string, encoding: Encoding, encode: Encoder, decoder: (bytes: Uint8Array) => string}} source
 * @param {{start: number, index: number}} first where the line begins in `bytes` and in `content`
 */
function readCharacters({bytes, content, encoding, encode, decoder}, {start, index}) {
    const decode = (/** @type {number} */ start, /** @type {number} */ end) => decoder(bytes.subarray(start, end));
    /** @type {Piece[]} */
    const pieces = [];
    while (start < bytes.length && pieces.at(-1)?.text !== "\n") {
        let text = content.startsWith("\r\n", index) ? "\r\n" : String.fromCodePoint(content.codePointAt(index) ?? 0);
        let end = start + startsWith(bytes, encode(text), start);
        if (encoding.name === "iso-2022-jp" && !(end > start && "\r\n".includes(text))) {
            // These bytes have no meaning without the escape sequences before them, so a line stays in one piece.
            for (end = start + 1; end < bytes.length && bytes[end] !== 0x0a && bytes[end] !== 0x0d;) end += 1;
            text = decode(start, end);
        } else if (end <= start) {
            // A character ends at the first place where cutting the bytes doesn't change what they decode to.
            const limit = start + 2 * maxCharacterBytes;
            const whole = decode(start, limit);
            for (end = start + 1; decode(start, end) + decode(end, limit) !== whole;) end += 1;
            text = decode(start, end);
        }
        pieces.push({text: text === "\r\n" || text === "\r" ? "\n" : text, start, end});
        [start, index] = [end, index + text.length];
    }
    return {pieces, next: {start, index}};
}

/**
 * Describes a text as the old pieces that it still has, and the strings between them.
 *
 * @param {Line[]} old
 * @param {string} text
 */
function splice(old, text) {
    const lines = text.split(/(?<=\n)/);
    const pairs = match(old.map(line => line.text), lines, old.length + lines.length);
    const kept = new Set(pairs.map(([index]) => index));
    // All comparisons of characters share `maxSteps`, since a rewritten text has one between any two blank lines.
    const keptLength = pairs.reduce((sum, [, index]) => sum + lines[index].length, 0);
    const total = old.reduce((sum, line) => sum + line.text.length, text.length) - 2 * keptLength;
    const removed = new Map(old.filter((_, index) => !kept.has(index)).map(line => [line.text, line]));
    /** @type {(Piece | string)[]} */
    const parts = [];
    let [oldStart, start] = [0, 0];
    for (const [oldEnd, end] of [...pairs, [old.length, lines.length]]) {
        const before = old.slice(oldStart, oldEnd).flatMap(line => line.characters());
        // A line that was only moved keeps its bytes too.
        const after = lines.slice(start, end).flatMap(line => removed.has(line) ? [line] : [...line]);
        const same = new Map(match(before.map(piece => piece.text), after, total).map(([from, to]) => [to, before[from]]));
        after.forEach((item, index) => {
            const piece = same.get(index) ?? (item.length > 1 ? removed.get(item) : undefined);
            const last = parts[parts.length - 1];
            if (!piece && typeof last === "string") parts[parts.length - 1] = last + item;
            else parts.push(piece ?? item);
        });
        if (oldEnd < old.length) parts.push(old[oldEnd]);
        [oldStart, start] = [oldEnd + 1, end + 1];
    }
    return parts;
}

/**
 * Returns the index pairs of a common subsequence, in ascending order.
 *
 * @param {string[]} one
 * @param {string[]} two
 * @param {number} total the number of items in all comparisons that share `maxSteps`
 */
export function match(one, two, total) {
    /** @type {[number[][], number[][]]} */
    const [pairs, tail] = [[], []];
    let [start, endOne, endTwo] = [0, one.length, two.length];
    for (; start < Math.min(endOne, endTwo) && one[start] === two[start]; start += 1) pairs.push([start, start]);
    while (start < Math.min(endOne, endTwo) && one[endOne - 1] === two[endTwo - 1]) tail.push([--endOne, --endTwo]);
    // Leaving out what only one side has keeps a long paste or deletion from using up `maxDifferences`.
    const shared = (/** @type {string[]} */ items, /** @type {number} */ end, /** @type {Set<string>} */ others) =>
        [...items.keys()].slice(start, end).filter(index => others.has(items[index]));
    const a = shared(one, endOne, new Set(two.slice(start, endTwo)));
    const b = shared(two, endTwo, new Set(one.slice(start, endOne)));
    const limit = Math.max(minDifferences, Math.min(maxDifferences, maxSteps / total));
    for (let [x, y] = [0, 0]; x < a.length && y < b.length;) {
        const path = furthestPath(a.length - x, b.length - y, limit, (i, j) => one[a[x + i]] === two[b[y + j]]);
        for (const [i, j] of path.pairs) pairs.push([a[x + i], b[y + j]]);
        [x, y] = [x + path.x, y + path.y];
    }
    return pairs.concat(tail.reverse());
}

/**
 * Myers, "An O(ND) Difference Algorithm and Its Variations" (1986), up to `limit` differences. Returns the equal
 * pairs on the path that gets furthest, and where it ends.
 *
 * @param {number} width
 * @param {number} height
 * @param {number} limit
 * @param {(x: number, y: number) => boolean} areEqual
 */
function furthestPath(width, height, limit, areEqual) {
    /** @typedef {{x: number, y: number, equal: number, previous?: Step}} Step a difference, and the equal items after it */
    /** @type {(x: number, y: number, previous?: Step) => Step} */
    const slide = (x, y, previous) => {
        let equal = 0;
        while (x + equal < width && y + equal < height && areEqual(x + equal, y + equal)) equal += 1;
        return {x: x + equal, y: y + equal, equal, previous};
    };
    const progress = (/** @type {Step} */ {x, y}) => Math.min(x, width) + Math.min(y, height);
    let steps = [slide(0, 0)];
    let best = steps[0];
    while (steps.length <= limit && progress(best) < width + height) {
        const last = steps;
        steps = Array.from({length: last.length + 1}, (_, index) => {
            const [left, above] = [last[index - 1], last[index]];
            return !left || (above && above.x > left.x) ? slide(above.x, above.y + 1, above) : slide(left.x + 1, left.y, left);
        });
        best = steps.reduce((one, two) => progress(two) > progress(one) ? two : one);
    }
    const pairs = [];
    for (let step = /** @type {Step | undefined} */ (best); step; step = step.previous) {
        for (let back = 1; back <= step.equal; back += 1) pairs.push([step.x - back, step.y - back]);
    }
    return {x: best.x, y: best.y, pairs: pairs.reverse()};
}
