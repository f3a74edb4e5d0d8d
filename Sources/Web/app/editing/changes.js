// Compares plain texts, and moves changes from one text to another. No change begins or ends inside a surrogate pair.

import {match} from "../files/text-document.js";

/** @typedef {Editing.Change} Change */

/** A text in pieces on both sides of its last change. Changes in either order pass each piece once, and copy none. */
export class GapBuffer {
    /** @type {string[]} */
    #before = [];
    /** @type {string[]} The last piece of the text comes first. */
    #after;
    #gap = 0;

    /** @param {string} text */
    constructor(text) {
        this.#after = [text];
    }

    get text() {
        return this.#before.concat([...this.#after].reverse()).join("");
    }

    /** @param {Change} change */
    apply({from, to, insert}) {
        this.#cut(from, to);
        this.#before.push(insert);
        this.#gap += insert.length;
    }

    /** @param {number} from @param {number} to */
    slice(from, to) {
        const text = this.#cut(from, to);
        this.#after.push(text);
        return text;
    }

    /** Removes a range, leaves the gap in its place, and returns it. @param {number} from @param {number} to */
    #cut(from, to) {
        this.#moveGap(to);
        const count = this.#after.length;
        this.#moveGap(from);
        return this.#after.splice(count).reduceRight((text, piece) => text + piece, "");
    }

    /** @param {number} index */
    #moveGap(index) {
        const [before, after] = [this.#before, this.#after];
        while (this.#gap < index && after.length > 0) {
            before.push(after.pop() ?? "");
            this.#gap += before[before.length - 1].length;
        }
        while (this.#gap > index && before.length > 0) {
            const piece = before.pop() ?? "";
            const kept = Math.max(0, piece.length - (this.#gap - index));
            if (kept > 0) before.push(piece.slice(0, kept));
            after.push(piece.slice(kept));
            this.#gap -= piece.length - kept;
        }
    }
}

/** @param {string} text @param {Change[]} changes */
export function applyChanges(text, changes) {
    const buffer = new GapBuffer(text);
    for (const change of changes) buffer.apply(change);
    return buffer.text;
}

/** @param {string} text @param {number} index */
export function splitsPair(text, index) {
    return (text.codePointAt(index - 1) ?? 0) > 0xffff;
}

/**
 * Returns the changes that turn one text into the other, at most one for each run of changed lines. The last comes
 * first, so that all positions are those in `before`.
 *
 * @param {string} before
 * @param {string} after
 */
export function changesBetween(before, after) {
    if (before === after) return [];
    const {start, rest} = commonLines(before, after);
    const [one, two] = [before, after].map(text => text.slice(start, text.length - rest).split(/(?<=\n)/));
    /** @type {Change[]} */
    const changes = [];
    let [x, y, offset] = [0, 0, start];
    for (const [i, j] of [...match(one, two, one.length + two.length), [one.length, two.length]]) {
        const [old, fresh] = [one.slice(x, i).join(""), two.slice(y, j).join("")];
        const shorter = Math.min(old.length, fresh.length);
        let [head, tail] = [0, 0];
        while (head < shorter && old[head] === fresh[head]) head += 1;
        if (splitsPair(old, head)) head -= 1;
        while (head + tail < shorter && old.at(-1 - tail) === fresh.at(-1 - tail)) tail += 1;
        if (splitsPair(old, old.length - tail)) tail -= 1;
        const insert = fresh.slice(head, fresh.length - tail);
        if (old !== fresh) changes.push({from: offset + head, to: offset + old.length - tail, insert});
        [x, y, offset] = [i + 1, j + 1, offset + old.length + (one[i]?.length ?? 0)];
    }
    return changes.reverse();
}

/**
 * Returns how many units of whole lines two texts share at their start, and after that at their end.
 *
 * @param {string} one
 * @param {string} two
 */
function commonLines(one, two) {
    const shorter = Math.min(one.length, two.length);
    const head = equalLength(shorter, (from, to) => one.slice(from, to) === two.slice(from, to));
    const start = one.slice(0, head).lastIndexOf("\n") + 1;
    const tail = equalLength(shorter - start,
        (from, to) => one.slice(one.length - to, one.length - from) === two.slice(two.length - to, two.length - from));
    const lineBreak = one.indexOf("\n", one.length - tail);
    return {start, rest: lineBreak < 0 ? 0 : one.length - lineBreak - 1};
}

/**
 * Finds the first difference by bisection, since comparing whole strings is far faster than a loop over their units.
 *
 * @param {number} limit
 * @param {(from: number, to: number) => boolean} areEqual
 */
function equalLength(limit, areEqual) {
    let [low, high] = [0, limit];
    while (low < high) {
        const middle = Math.ceil((low + high) / 2);
        if (areEqual(low, middle)) low = middle;
        else high = middle - 1;
    }
    return low;
}

/**
 * Adds a change to a list, and joins it with those that it touches. The change has the positions of the list's result.
 * The list is as from `changesBetween`, and stays so. If "abc" has become "aXYc" by `{from: 1, to: 2, insert: "XY"}`,
 * then deleting "Yc" gives `{from: 1, to: 3, insert: "X"}`.
 *
 * @param {Change[]} changes
 * @param {Change} change
 */
export function addChange(changes, {from, to, insert}) {
    // `shift` is how far the changes that we have passed, from the text's start, move what follows them.
    let [index, shift] = [changes.length - 1, 0];
    for (; index >= 0 && changes[index].from + shift + changes[index].insert.length < from; index -= 1) shift += growth(changes[index]);
    const [first, joined] = [index, {from: from - shift, to: to - shift, insert}];
    for (; index >= 0 && changes[index].from + shift <= to; index -= 1) {
        const other = changes[index];
        const start = other.from + shift;
        shift += growth(other);
        joined.from = Math.min(joined.from, other.from);
        joined.to = Math.max(to - shift, other.to);
        joined.insert = other.insert.slice(0, Math.max(0, from - start)) + joined.insert + other.insert.slice(to - start);
    }
    changes.splice(index + 1, first - index, joined);
}

/** @param {Change} change */
function growth({from, to, insert}) {
    return insert.length - (to - from);
}

/**
 * Returns our changes as they apply after theirs, or null if one of each overlap. Both lists have the positions of the
 * same text, last change first.
 *
 * @param {Change[]} ours
 * @param {Change[]} theirs
 */
export function rebase(ours, theirs) {
    let [next, shift] = [0, theirs.reduce((sum, change) => sum + growth(change), 0)];
    /** @type {Change[]} */
    const moved = [];
    for (const {from, to, insert} of ours) {
        // Where both sides insert at one place, ours comes first: it usually continues the word before it.
        for (; theirs[next]?.from >= to; next += 1) shift -= growth(theirs[next]);
        if (theirs[next]?.to > from) return null;
        moved.push({from: from + shift, to: to + shift, insert});
    }
    return moved;
}
