// Shows the text within a block of Markdown: emphasis, code, links and pictures.

import {element} from "../core/dom.js";

const label = /((?:\\.|\[[^[\]]{0,500}\]|[^[\]\\]){0,1000})/.source;
const address = /(?:<([^<>\n]{0,2000})>|((?:\\.|\((?:\\.|[^\s()\\])*\)|[^\s()\\])*))/.source;
const title = /(?:\s+(?:"[^"]{0,500}"|'[^']{0,500}'|\([^()]{0,500}\)))?/.source;

/**
 * What begins at a character, and the function that makes an element or a text of it. Each has a limit, so that a file
 * of a million stars takes no minutes.
 */
const spans = [
    [/\\([!-/:-@[-`{-~])/y, ([, character]) => character],
    [/ {2,}\n *|\\\n */y, () => element("br")],
    [/&(#\d{1,7}|#[xX][\da-fA-F]{1,6}|[a-zA-Z][a-zA-Z\d]{1,31});/y, ([entity]) => decoded(entity)],
    [/(?<!`)(`+)(?!`)([^]{0,2000}?[^`])\1(?!`)/y, ([, , code]) =>
        element("code", {}, code.replace(/^ (.*\S.*) $/, "$1"))],
    [new RegExp(`(!?)\\[${label}\\]\\(\\s*${address}${title}\\s*\\)`, "y"), ([, mark, content, quoted, plain], text) =>
        text.refer(mark, content, (quoted ?? plain).replace(/\\([!-/:-@[-`{-~])/g, "$1"))],
    [new RegExp(`(!?)\\[${label}\\](?:\\[([^\\]]{0,500})\\])?`, "y"), ([, mark, content, name], text) => {
        const url = text.addressOf(name || content);
        return url === undefined ? null : text.refer(mark, content, url);
    }],
    [/<((?:https?:\/\/|mailto:)[^\s<>]+)>/y, ([, url], text) => text.refer("", "", url)],
    [/(?<!\w)https?:\/\/(?:\([^\s<>()]{0,500}\)|[^\s<>()]){1,2000}(?<![.,;:!?'"*_~])/y, ([url], text) =>
        text.refer("", "", url)],
    [/(\*\*|~~)(?=\S)([^]{1,1000}?)(?<=\S)\1(?!\*)/y, ([, mark, content], text) =>
        element(mark === "~~" ? "s" : "strong", {}, text.parts(content))],
    [/(?<!\w)__(?=\S)([^]{1,1000}?)(?<=\S)__(?!\w)/y, ([, content], text) =>
        element("strong", {}, text.parts(content))],
    [/(?<![\w*])([*_])(?=\S)([^]{1,1000}?)(?<=\S)\1(?![\w*])/y, ([, , content], text) =>
        element("em", {}, text.parts(content))],
];
const plain = /[^\\`!\[<&*_~h ]+|[^]/y;

export class MarkdownText {
    #folder;
    #places;
    #addresses = new Map();

    /** For the parameters see `renderMarkdown`. */
    constructor(path, places) {
        this.#folder = path.split("/").slice(0, -1);
        this.#places = places;
    }

    /** Gives an address a name, for links such as `[text][name]`. */
    define(name, url) {
        const key = keyOf(name);
        if (!this.#addresses.has(key)) this.#addresses.set(key, url);
    }

    addressOf(name) {
        return this.#addresses.get(keyOf(name));
    }

    /** @returns texts and elements */
    parts(text) {
        const made = [];
        let words = "";
        for (let at = 0; at < text.length;) {
            const {content, end} = this.#spanAt(text, at)
                ?? {content: matchAt(plain, text, at)[0], end: plain.lastIndex};
            if (typeof content === "string") {
                words += content;
            } else {
                made.push(words, content);
                words = "";
            }
            at = end;
        }
        return [...made, words].filter(part => part !== "");
    }

    #spanAt(text, at) {
        if (!/[\\`!\[<&*_~h ]/.test(text[at])) return null;
        for (const [pattern, make] of spans) {
            const found = matchAt(pattern, text, at);
            const content = found && make(found, this);
            if (found && content !== null) return {content, end: at + found[0].length};
        }
        return null;
    }

    /** A link, or a picture where there is a `mark`. */
    refer(mark, content, address) {
        const url = address.replace(/&[#\w]+;/g, decoded);
        const path = this.#pathOf(url);
        const name = decodedName(url.split("/").findLast(word => word !== "") ?? url);
        const words = content.trim() === "" ? name : content;
        if (mark && path) {
            return element("img", {src: this.#places.pictureAt(path), alt: words, loading: "lazy"});
        }
        // The page loads no pictures from elsewhere: they would tell others who reads the file.
        const parts = mark ? [words] : content.trim() === "" ? [url] : this.parts(content);
        if (path) return makeLink({href: this.#places.linkTo(path)}, parts);
        // A script is no address.
        if (!/^(https?:|mailto:)/i.test(url)) return element("span", {title: url}, parts);
        return makeLink({href: url, target: "_blank", rel: "noopener noreferrer"}, parts);
    }

    /** The path of a file that is named from the folder of this one; null for other addresses. */
    #pathOf(url) {
        if (/^([a-z][a-z\d+.-]*:|[/#?]|$)/i.test(url)) return null;
        const names = [...this.#folder];
        for (const name of url.replace(/[?#].*$/, "").split("/")) {
            if (name === "..") names.pop();
            else if (name !== "." && name !== "") names.push(decodedName(name));
        }
        // Nothing is above the drive, or above what is shared.
        return names.length > 1 && names[0] === this.#folder[0] ? names.join("/") : null;
    }
}

function matchAt(pattern, text, at) {
    pattern.lastIndex = at;
    return pattern.exec(text);
}

function keyOf(name) {
    return name.trim().replace(/\s+/g, " ").toLowerCase();
}

/** The character that an entity stands for. */
function decoded(entity) {
    return new DOMParser().parseFromString(entity, "text/html").documentElement.textContent;
}

function decodedName(name) {
    try {
        return decodeURIComponent(name);
    } catch {
        return name;
    }
}

/** A link can't be in another one. */
function makeLink(attributes, parts) {
    const made = element("a", attributes, parts);
    for (const inner of made.querySelectorAll("a")) inner.replaceWith(...inner.childNodes);
    return made;
}
