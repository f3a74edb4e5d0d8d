// The menu that shows a text's encoding, and lets the user correct it.

import {element} from "../core/dom.js";

/** The encodings of TextEncoding.swift, by script. */
export const encodingGroups = {
    "Unicode": "UTF-8 UTF-16LE UTF-16BE",
    "Western European": "Windows-1252 ISO-8859-15 IBM850 IBM437 Macintosh",
    "Central European": "Windows-1250 ISO-8859-2 ISO-8859-16 IBM852 x-mac-ce",
    "Baltic and Nordic": "Windows-1257 ISO-8859-13 ISO-8859-4 ISO-8859-10",
    "Cyrillic": "Windows-1251 KOI8-R KOI8-U IBM866 IBM855 ISO-8859-5 x-mac-cyrillic",
    "Greek": "Windows-1253 ISO-8859-7",
    "Turkish and Maltese": "Windows-1254 ISO-8859-3",
    "Hebrew": "Windows-1255",
    "Arabic": "Windows-1256 ISO-8859-6",
    "Chinese": "GB18030 Big5",
    "Japanese": "Shift_JIS EUC-JP ISO-2022-JP",
    "Korean": "EUC-KR",
    "Thai": "Windows-874",
    "Vietnamese": "Windows-1258",
};

/** @type {Record<string, string>} */
const titles = {
    "gb18030": "GBK, GB18030", "shift_jis": "Shift JIS", "macintosh": "Mac Roman", "x-mac-ce": "Mac Central European",
    "x-mac-cyrillic": "Mac Cyrillic",
};

const notes = {mark: "Set by a byte order mark", declared: "Declared in the file", guessed: "Detected", chosen: ""};

/**
 * Creates a bar with the menu. It shows the old encoding again after `onChoose`, which replaces it if it succeeds.
 *
 * @param {import("./text-encoding.js").Encoding} encoding
 * @param {(name: string) => unknown} onChoose
 * @param {(Node | false)[]} others
 */
export function createEncodingBar({name, source}, onChoose, ...others) {
    const groups = Object.entries(encodingGroups).map(([label, list]) => element("optgroup", {label},
        list.split(" ").map(title => [title.toLowerCase(), title]).map(([value, title]) =>
            element("option", {value, selected: value === name}, titles[value] ?? title.replace("IBM", "DOS ")))));
    const menu = element("select", {"aria-label": "Encoding", disabled: source === "mark", async onchange() {
        await onChoose(menu.value);
        menu.value = name;
    }}, groups);
    return element("div", {class: "encoding-bar"}, element("label", {}, element("span", {}, "Encoding"), menu),
        element("span", {class: "hint"}, notes[source]), ...others);
}

/**
 * Replaces a bar, and keeps the focus on its menu.
 *
 * @param {Element} container
 * @param {HTMLElement} bar
 */
export function showEncodingBar(container, bar) {
    const hadFocus = container.contains(document.activeElement);
    container.replaceChildren(bar);
    if (hadFocus) bar.querySelector("select")?.focus();
}
