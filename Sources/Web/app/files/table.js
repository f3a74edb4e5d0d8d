// Shows CSV and TSV files as tables.

import {element} from "../core/dom.js";
import {loadLibraries} from "../vendor/load.js";

/** Browsers take seconds to lay out a larger table. */
const limits = {rows: 2_000, columns: 100, cells: 30_000};
/** How much text decides on the delimiter. */
const sampleLength = 20_000;
const numeric = /^[-+$€£]{0,2}\d[\d.,' ]{0,30}[%€]?$/;

/** @returns `{rows, isTruncated}`, with rows of equal length */
export async function parseTable(content, name, isComplete) {
    const {dsvFormat} = await loadLibraries("dsv.js");
    // Excel names the delimiter in a line of its own.
    const [prefix, declared] = content.match(/^\ufeff?(?:sep=([,;|\t])\r?\n)?/);
    const text = content.slice(prefix.length);
    const delimiter = declared ?? (/\.tsv$/i.test(name) ? "\t" : guessDelimiter(text));
    // Unlike `parse`, this needs no `eval`.
    const all = dsvFormat(delimiter).parseRows(text, (row, index) => index <= limits.rows ? row : null);
    // A number that was cut would look whole.
    if (!isComplete) all.pop();
    const width = Math.max(1, ...all.map(row => row.length));
    const length = Math.min(width, limits.columns);
    const rows = all.slice(0, Math.min(limits.rows, Math.floor(limits.cells / length)))
        .map(row => Array.from({length}, (_, index) => row[index] ?? ""));
    return {rows, isTruncated: !isComplete || rows.length < all.length || length < width};
}

/** Picks the delimiter that most lines have equally often. Commas lose a tie, since they also occur in numbers. */
function guessDelimiter(text) {
    const lines = text.slice(0, sampleLength).replace(/"[^"]*("|$)/g, "").split(/[\r\n]+/, 20);
    const score = delimiter => {
        const counts = lines.map(line => line.split(delimiter).length).filter(count => count > 1);
        return Math.max(0, ...counts.map(count => counts.filter(other => other === count).length));
    };
    return ["\t", ";", ",", "|"].reduce((best, other) => score(other) > score(best) ? other : best);
}

export function createTable([head, ...body]) {
    const classes = head.map((_, index) => body.every(row => row[index] === "" || numeric.test(row[index])) && "numeric");
    const row = (tag, cells) => element("tr", {},
        cells.map((textContent, index) => Object.assign(element(tag, {class: classes[index]}), {textContent})));
    return element("table", {}, element("thead", {}, row("th", head)), element("tbody", {}, body.map(cells => row("td", cells))));
}
