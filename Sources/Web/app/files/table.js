// Shows CSV and TSV files, and the sheets of spreadsheets, as tables.

import {element} from "../core/dom.js";
import {loadLibraries} from "../vendor/load.js";

/**
 * The visible part of a sheet, from the server. Rows and columns count from 1, and hidden ones are left out.
 *
 * @typedef {{column: number, text: string, is_number?: boolean, row_span?: number, column_span?: number}} SheetCell
 * @typedef {{name: string, columns: number[], rows: {number: number, cells: SheetCell[]}[], is_truncated: boolean,
 *     has_drawings: boolean}} Sheet
 */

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
    const rows = all.slice(0, maxRows(length))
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

/**
 * Returns the table of a CSV file, whose first row has the titles.
 *
 * @param {string[][]} rows
 */
export function createTable([head, ...body]) {
    const areNumbers = head.map((_, index) => body.every(row => row[index] === "" || numeric.test(row[index])));
    /** @type {(tag: "th" | "td", texts: string[]) => HTMLElement[]} */
    const row = (tag, texts) => texts.map((text, index) => createCell(tag, text, {class: areNumbers[index] && "numeric"}));
    return assemble(row("th", head), body.map(texts => row("td", texts)));
}

/**
 * Returns the table of a sheet, with column names and row numbers, or null if it has no values.
 *
 * @param {Sheet} sheet
 */
export function createSheetTable(sheet) {
    const columns = sheet.columns.slice(0, limits.columns);
    const rows = sheet.rows.slice(0, maxRows(columns.length));
    /** For each column, the number of the last row that a merged cell covers. */
    const coveredUntil = columns.map(() => 0);
    const body = rows.map(({number, cells}, rowIndex) => {
        const byColumn = new Map(cells.map(cell => [cell.column, cell]));
        return [createCell("th", String(number), {scope: "row"}), ...columns.flatMap((column, index) => {
            if (coveredUntil[index] >= number) return [];
            const {text = "", is_number = false, row_span = 1, column_span = 1} = byColumn.get(column) ?? {};
            // A merged cell may reach over hidden rows and columns, and beyond the last ones.
            let [rowspan, colspan] = [1, 1];
            while (rows[rowIndex + rowspan]?.number < number + row_span) rowspan += 1;
            while (columns[index + colspan] < column + column_span) colspan += 1;
            coveredUntil.fill(number + row_span - 1, index, index + colspan);
            return [createCell("td", text,
                {class: is_number && "numeric", rowspan: rowspan > 1 && rowspan, colspan: colspan > 1 && colspan})];
        })];
    });
    const head = [createCell("td", "", {}), ...columns.map(column => createCell("th", columnName(column), {scope: "col"}))];
    return {
        table: rows.length > 0 ? assemble(head, body) : null,
        isTruncated: sheet.is_truncated || rows.length < sheet.rows.length,
    };
}

/** @param {number} columnCount */
function maxRows(columnCount) {
    return Math.min(limits.rows, Math.floor(limits.cells / columnCount));
}

/**
 * Returns "A" for column 1, and "AA" for column 27.
 *
 * @param {number} column
 * @returns {string}
 */
function columnName(column) {
    return column > 0 ? columnName(Math.floor((column - 1) / 26)) + String.fromCharCode(65 + (column - 1) % 26) : "";
}

/**
 * Unlike `element`, this leaves white space alone.
 *
 * @param {"th" | "td"} tag
 * @param {string} textContent
 * @param {Record<string, string | number | false>} attributes
 */
function createCell(tag, textContent, attributes) {
    return Object.assign(element(tag, attributes), {textContent});
}

/**
 * @param {HTMLElement[]} head
 * @param {HTMLElement[][]} body
 */
function assemble(head, body) {
    return element("table", {}, element("thead", {}, element("tr", {}, head)),
        element("tbody", {}, body.map(cells => element("tr", {}, cells))));
}
