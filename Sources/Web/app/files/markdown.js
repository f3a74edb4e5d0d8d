// Renders Markdown as DOM nodes built from markdown-it's tokens. HTML in the file stays text, so nothing in it can run.

import {element} from "../core/dom.js";
import {loadLibraries} from "../vendor/load.js";

/** Longer paragraphs stay plain text, because markdown-it's inline rules take quadratic time on hostile input. */
const maxParagraphLength = 10_000;
/** A file that exceeds one of these is shown as plain text, so that it can't freeze the tab. */
const limits = {milliseconds: 1_000, tokens: 100_000, depth: 100};

/**
 * @param path the file's path; relative links and images are resolved against its folder
 * @param urls `linkURL(path)` and `imageURL(path)` return the URLs of other files in the drive
 */
export async function renderMarkdown(content, path, urls) {
    const {MarkdownIt} = await loadLibraries();
    const deadline = performance.now() + limits.milliseconds;
    let count = 0;
    const spend = (tokens, depth = 0) => {
        count += tokens;
        if (count > limits.tokens || depth > limits.depth || performance.now() > deadline) throw new RangeError();
    };
    const context = {...urls, folder: path.split("/").slice(0, -1), isInLink: false, spend};
    const article = children => element("article", {class: "markdown", tabindex: 0}, children);
    try {
        return article(render(createParser(MarkdownIt, spend).parse(content, {}).values(), context));
    } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        return article(element("pre", {tabindex: 0}, content));
    }
}

function createParser(MarkdownIt, spend) {
    const parser = new MarkdownIt({html: false, linkify: true});
    // Only text that begins with http:// or https:// becomes a link by itself.
    parser.linkify.set({fuzzyLink: false, fuzzyEmail: false}).add("ftp:", null).add("//", null).add("mailto:", null);
    // `createLink` decides which URLs are safe.
    parser.validateLink = () => true;
    parser.normalizeLink = parser.normalizeLinkText = url => url;
    parser.core.ruler.before("inline", "holdfast", ({tokens}) => tokens.forEach(prepare));
    for (const [stage, first] of [[parser.block, "table"], [parser.inline, "text"]]) {
        stage.ruler.before(first, "deadline", () => spend(0), {alt: ["paragraph", "reference", "blockquote"]});
        stage.State = class extends stage.State {
            push(...token) {
                spend(1);
                return super.push(...token);
            }
        };
    }
    return parser;
}

/** Finds task list items, which markdown-it doesn't support, and applies `maxParagraphLength`. */
function prepare(token, index, tokens) {
    if (token.type !== "inline") return;
    const [item, paragraph] = [tokens[index - 2], tokens[index - 1]];
    if (item?.type === "list_item_open" && paragraph.type === "paragraph_open") {
        // The first paragraph shares its line with the bullet or checkbox.
        paragraph.hidden = true;
        const task = /^\[([ xX])\]\s+/.exec(token.content);
        if (task) {
            item.meta = {isDone: task[1] !== " "};
            token.content = token.content.slice(task[0].length);
        }
    }
    if (token.content.length > maxParagraphLength) token.type = "text";
}

/** Consumes tokens from an iterator up to the next unmatched closing token, and returns nodes and strings. */
function render(tokens, context) {
    const nodes = [];
    for (let token = tokens.next().value; token && token.nesting >= 0; token = tokens.next().value) {
        context.spend(0, token.level);
        nodes.push(token.nesting > 0 ? renderContainer(token, tokens, context) : renderLeaf(token, context));
    }
    return nodes.flat().filter(node => node !== "");
}

function renderContainer(token, tokens, context) {
    const children = render(tokens, token.tag === "a" ? {...context, isInLink: true} : context);
    if (token.hidden) return children;
    if (token.tag === "a") {
        const url = token.attrGet("href");
        return createLink(url, children.length > 0 ? children : url, context);
    }
    if (token.tag === "li" && token.meta) {
        const checkbox = {type: "checkbox", disabled: true, checked: token.meta.isDone, "aria-label": "Done"};
        return element("li", {class: "task"}, element("input", checkbox), children);
    }
    const node = element(token.tag, {start: token.attrGet("start")}, children);
    // The Content Security Policy forbids the style attribute that markdown-it gives to table cells.
    node.style.textAlign = token.attrGet("style")?.split(":")[1] ?? "";
    return node;
}

function renderLeaf(token, context) {
    switch (token.type) {
    case "inline":
        return render(token.children.values(), context);
    case "fence":
    case "code_block":
        return element("pre", {tabindex: 0}, element("code", {}, token.content.replace(/\n$/, "")));
    case "code_inline":
        return element("code", {}, token.content);
    case "hr":
    case "hardbreak":
        return element(token.tag);
    case "softbreak":
        return "\n";
    case "image":
        return createImage(token.attrGet("src"), token.content, context);
    default:
        return token.content;
    }
}

/** External images become links, because loading them would reveal who reads the file. */
function createImage(url, description, context) {
    const path = resolve(url, context.folder);
    const alt = description.trim() || decodeName(url.split("/").findLast(name => name !== "") ?? url);
    return path ? element("img", {src: context.imageURL(path), alt, loading: "lazy"}) : createLink(url, alt, context);
}

/** Links only to files in the drive, web pages and email addresses. Any other URL could run a script. */
function createLink(url, children, {folder, linkURL, isInLink}) {
    if (isInLink) return children;
    const path = resolve(url, folder);
    if (path) return element("a", {href: linkURL(path)}, children);
    if (!/^(https?:|mailto:)/i.test(url)) return element("span", {title: url}, children);
    return element("a", {href: url, target: "_blank", rel: "noopener noreferrer"}, children);
}

/**
 * Resolves a relative URL to a path. Returns null for other URLs, and for those that leave the drive or share.
 *
 * @param {string[]} folder
 */
function resolve(url, folder) {
    if (/^([a-z][a-z\d+.-]*:|[/#?]|$)/i.test(url)) return null;
    const names = [...folder];
    for (const name of url.split(/[?#]/, 1)[0].split("/").flatMap(part => decodeName(part).split("/"))) {
        if (name === "..") names.pop();
        else if (name !== "." && name !== "") names.push(name);
    }
    return names.length > 1 && names[0] === folder[0] ? names.join("/") : null;
}

function decodeName(name) {
    try {
        return decodeURIComponent(name);
    } catch {
        return name;
    }
}
