// Shows a text file: as a table, as code with line numbers and colours, or as it is.

import {element} from "../core/dom.js";
import {highlight} from "../vendor/load.js";
import {viewerOf} from "./file-types.js";
import {createTable, parseTable} from "./table.js";

/** Browsers take seconds to lay out much more. */
export const maxTextLines = 20_000;
/** How much of a mail the server reads: `PlainText.maxBytes`. */
const maxMailBytes = 1 << 20;
const maxColoredRuns = 30_000;
/** Only the blocks in view are laid out. */
const linesPerBlock = 200;
/** A longer line is generated, and too slow to lay out in colours. */
const maxColoredLineLength = 5_000;
/** The rest of a longer text stays plain. */
const maxColoredLength = 256 << 10;

/** Prism's languages, with their extensions or whole file names. */
const languages = {
    bash: "sh bash zsh bashrc", c: "c h", cpp: "cc cpp cxx hh hpp", csharp: "cs", css: "css", dart: "dart",
    diff: "diff patch", docker: "dockerfile containerfile", go: "go", ini: "ini cfg conf env properties service",
    java: "java", json: "json jsonl geojson ipynb", jsx: "js cjs mjs jsx", kotlin: "kt kts", latex: "tex", lua: "lua",
    makefile: "makefile mk", markup: "html htm xhtml xml xsl plist gpx kml vue", objectivec: "m mm", perl: "pl pm",
    php: "php", powershell: "ps1", python: "py", r: "r", ruby: "rb", rust: "rs", scss: "scss less", sql: "sql",
    swift: "swift", toml: "toml", tsx: "tsx", typescript: "ts cts mts", yaml: "yaml yml",
};

/** The classes of viewer.css, with Prism's types of tokens. */
const colors = {
    comment: "comment prolog doctype coord", keyword: "keyword rule important tag selector deleted",
    string: "string char regex attr-value inserted", literal: "number boolean constant property attr-name key variable",
    symbol: "function class-name builtin annotation",
};

const languageByExtension = invert(languages);
const colorByType = invert(colors);

function invert(lists) {
    return new Map(Object.entries(lists).flatMap(([key, list]) => list.split(" ").map(word => [word, key])));
}

/**
 * Options: `isComplete` is false if `content` is only the start of the file. `signal` ends the colouring.
 * With `isProse`, lines have no numbers.
 *
 * @param content
 * @param {import("./file-types.js").Named} file
 * @param {{isComplete: boolean, signal?: AbortSignal, isProse?: boolean}} options
 */
export async function createTextView(content, file, {isComplete, signal, isProse = false}) {
    const view = (node, isTruncated) =>
        element("div", {class: "text-view", tabindex: 0, role: "group", "aria-label": file.name}, node,
            isTruncated && element("p", {class: "hint"}, "Preview truncated. Download the file to see all of it."));
    const table = viewerOf(file) === "table" ? await parseTable(content, file.name, isComplete).catch(() => null) : null;
    if (table && table.rows?.length > 0) return view(createTable(table.rows), table.isTruncated);

    const text = content.replace(/\r\n?/g, "\n");
    const lines = text.split(/(?<=\n)/, maxTextLines);
    const shown = lines.join("");
    const isTruncated = !isComplete || shown.length < text.length;
    const extension = file.name.replace(/^.*\./s, "").toLowerCase();
    if (isProse || extension === "txt") return view(verbatim("pre", shown), isTruncated);

    const nodes = lines.map(line => verbatim("span", line, {class: "line"}));
    const language = languageByExtension.get(extension);
    if (language) highlight(shown.slice(0, maxColoredLength), language, signal).then(runs => color(nodes, runs));
    const blocks = Array.from({length: Math.ceil(nodes.length / linesPerBlock)}, (_, index) => {
        const start = index * linesPerBlock;
        const block = element("span", {}, nodes.slice(start, start + linesPerBlock));
        /** @type {HTMLElement} */ (block.firstChild).style.counterReset = `line ${start}`;
        block.style.containIntrinsicHeight = `auto ${block.childElementCount}lh`;
        return block;
    });
    return view(element("pre", {class: "numbered"}, blocks), isTruncated);
}

/**
 * Shows a saved mail as the server has rendered it. That is plain text, so nothing in it runs or loads.
 *
 * @param {import("./file-types.js").Named & {size: string | number}} file
 * @param {{blob: Blob}} page the file's page `text`
 * @returns {Promise<HTMLElement>}
 */
export async function createMailView(file, {blob}) {
    return createTextView(await blob.text(), file, {isComplete: Number(file.size) <= maxMailBytes, isProse: true});
}

/** Unlike `element`, this leaves white space alone. */
function verbatim(tag, textContent, attributes) {
    return Object.assign(element(tag, attributes), {textContent});
}

/** Wraps the runs in spans. A run can cover several lines. */
function color(lines, runs) {
    let [index, count] = [0, 0];
    for (const line of lines) {
        if (index === runs.length || count >= maxColoredRuns) return;
        const parts = document.createDocumentFragment();
        let rest = line.textContent;
        const isColored = rest.length <= maxColoredLineLength;
        let plain = "";
        while (rest !== "" && index < runs.length) {
            const [length, types] = runs[index];
            const text = rest.slice(0, length);
            const name = isColored && types.split(" ").map(type => colorByType.get(type)).find(Boolean);
            if (name) {
                parts.append(plain, verbatim("span", text, {class: name}));
                count += 1;
            }
            plain = name ? "" : plain + text;
            rest = rest.slice(length);
            runs[index][0] -= text.length;
            if (text.length === length) index += 1;
        }
        if (parts.hasChildNodes()) line.replaceChildren(parts, plain + rest);
    }
}
