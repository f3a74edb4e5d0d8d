// Shows Markdown as elements: headings, lists, quotes, code, tables, links, pictures and emphasis. What the file has of
// HTML stays text, so nothing in it can run.

import {element} from "../core/dom.js";
import {MarkdownText} from "./markdown-text.js";

/** What a line begins with, and the function that takes the block from the lines. */
const blocks = [
    [/^ {0,3}(```|~~~)/, takeCode],
    [/^ {0,3}#{1,6}(\s|$)/, takeHeading],
    [/^ {0,3}([-*_])( *\1){2,} *$/, lines => {
        lines.shift();
        return element("hr");
    }],
    [/^ {0,3}>/, takeQuote],
    [/^ *([-*+]|\d{1,9}[.)])\s+/, takeList],
];
const underline = /^ {0,3}(=+|-+) *$/;
const rowBelowHead = /^ *\|?( *:?-+:? *\|)+( *:?-+:?)? *$/;
const definition = /^ {0,3}\[([^\]^][^\]]*)\]: *<?([^\s>]+)>?( +["'(].*)?$/;

/**
 * @param path of the file: its links and pictures may name others in its folder
 * @param places `linkTo(path)` and `pictureAt(path)` return the URLs of such files
 */
export function renderMarkdown(content, path, places) {
    const text = new MarkdownText(path, places);
    const lines = prepared(content.replace(/\r\n?/g, "\n").split("\n"), text);
    return element("article", {class: "markdown", tabindex: 0}, blocksOf(lines, text));
}

/** Takes out the addresses that links name, and makes tabs in front of a line spaces. */
function prepared(lines, text) {
    const kept = [];
    let fence = null;
    for (const line of lines) {
        const mark = /^\s*(`{3,}|~{3,})/.exec(line)?.[1];
        const wasCode = fence !== null;
        if (!wasCode) fence = mark ?? null;
        else if (mark?.startsWith(fence)) fence = null;
        const defined = !wasCode && definition.exec(line);
        if (defined) text.define(defined[1], defined[2]);
        else kept.push(wasCode ? line : line.replace(/^[ \t]+/, space => space.replaceAll("\t", "    ")));
    }
    return kept;
}

function blocksOf(lines, text) {
    const made = [];
    while (lines.length > 0) {
        if (lines[0].trim() === "") lines.shift();
        else if (lines[0].startsWith("    ")) made.push(takeIndentedCode(lines));
        else made.push((blockAt(lines) ?? takeParagraph)(lines, text));
    }
    return made;
}

function blockAt(lines) {
    const isTable = lines[0].includes("|") && rowBelowHead.test(lines[1] ?? "");
    return isTable ? takeTable : blocks.find(([start]) => start.test(lines[0]))?.[1];
}

function takeParagraph(lines, text) {
    const taken = [lines.shift().trimStart()];
    while (lines.length > 0 && lines[0].trim() !== "") {
        const line = underline.exec(lines[0]);
        if (line) {
            lines.shift();
            return element(line[1][0] === "=" ? "h1" : "h2", {}, text.parts(taken.join("\n")));
        }
        if (blockAt(lines)) break;
        taken.push(lines.shift().trimStart());
    }
    return element("p", {}, text.parts(taken.join("\n")));
}

function takeHeading(lines, text) {
    const [, marks, title] = /^ *(#+)\s*(.*?)(?:(?:^|\s+)#+)?\s*$/.exec(lines.shift());
    return element(`h${marks.length}`, {}, text.parts(title));
}

function takeCode(lines) {
    const [, margin, fence] = /^( *)(`{3,}|~{3,})/.exec(lines.shift());
    const code = [];
    while (lines.length > 0 && !lines[0].trim().startsWith(fence)) {
        const line = lines.shift();
        code.push(line.slice(Math.min(margin.length, Math.max(0, line.search(/\S/)))));
    }
    lines.shift();
    return makeCode(code);
}

function takeIndentedCode(lines) {
    const code = [];
    while (lines.length > 0 && /^( {4}|\s*$)/.test(lines[0])) code.push(lines.shift().slice(4));
    while (code.at(-1).trim() === "") code.pop();
    return makeCode(code);
}

function makeCode(lines) {
    return element("pre", {tabindex: 0}, element("code", {}, lines.join("\n")));
}

function takeQuote(lines, text) {
    const inside = [];
    while (lines.length > 0 && /^\s*>/.test(lines[0])) inside.push(lines.shift().replace(/^\s*> ?/, ""));
    return element("blockquote", {}, blocksOf(inside, text));
}

function takeList(lines, text) {
    const start = /^( *)([-*+]|\d+[.)])(\s+)/;
    const [, margin, mark] = start.exec(lines[0]);
    const isOrdered = /\d/.test(mark);
    const entries = [];
    for (let next = start.exec(lines[0] ?? ""); next && next[1].length >= margin.length
        && /\d/.test(next[2]) === isOrdered; next = start.exec(lines[0] ?? "")) {
        const width = next[0].length;
        const inside = [lines.shift().slice(width)];
        // What is further in belongs to the entry.
        while (lines.length > 0 && (lines[0].search(/\S/) > margin.length
            || (lines[0].trim() === "" && lines[1]?.search(/\S/) > margin.length))) {
            const line = lines.shift();
            inside.push(line.slice(Math.min(width, Math.max(0, line.search(/\S/)))));
        }
        entries.push(makeEntry(inside, text));
        if (lines[0]?.trim() === "" && start.test(lines[1] ?? "")) lines.shift();
    }
    const first = isOrdered && parseInt(mark, 10) !== 1 ? parseInt(mark, 10) : null;
    return element(isOrdered ? "ol" : "ul", {start: first}, entries);
}

function makeEntry(lines, text) {
    const task = /^\[([ xX])\]\s+/.exec(lines[0]);
    if (task) lines[0] = lines[0].slice(task[0].length);
    const inside = blocksOf(lines, text);
    // An entry of one paragraph needs no space around it.
    if (inside[0]?.tagName === "P") inside.splice(0, 1, ...inside[0].childNodes);
    return element("li", {class: task && "task"},
        task && element("input", {type: "checkbox", disabled: true, checked: task[1] !== " ", "aria-label": "Done"}),
        inside);
}

function takeTable(lines, text) {
    const head = cellsOf(lines.shift());
    const sides = cellsOf(lines.shift()).map(cell => cell.endsWith(":") ? cell.startsWith(":") ? "center" : "end" : "");
    const makeRow = (cells, tag) => element("tr", {}, head.map((_, column) => {
        const cell = element(tag, {}, text.parts(cells[column] ?? ""));
        cell.style.textAlign = sides[column] ?? "";
        return cell;
    }));
    const rows = [];
    while (lines.length > 0 && lines[0].trim() !== "" && !blockAt(lines)) rows.push(cellsOf(lines.shift()));
    return element("table", {}, element("thead", {}, makeRow(head, "th")),
        element("tbody", {}, rows.map(row => makeRow(row, "td"))));
}

/** A line that is escaped or in code separates no cells. */
function cellsOf(row) {
    const cells = [""];
    for (const [piece] of row.trim().replace(/^\|/, "").matchAll(/(`+)[^`]+\1|\\.|[^]/g)) {
        if (piece === "|") cells.push("");
        else cells[cells.length - 1] += piece.replaceAll("\\|", "|");
    }
    if (cells.length > 1 && cells.at(-1).trim() === "") cells.pop();
    return cells.map(cell => cell.trim());
}
