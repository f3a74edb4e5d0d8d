// The dialog that lists keyboard shortcuts.

import {element} from "../core/dom.js";
import {openDialog} from "./dialog.js";

const keys = [
    ["↑ ↓", "Select previous or next item (Shift extends the selection)"],
    ["Enter", "Open"],
    ["Backspace", "Go to parent folder"],
    ["Space", "Select or deselect"],
    ["Ctrl+A", "Select all"],
    ["F2", "Rename"],
    ["Delete", "Move to trash"],
    ["Ctrl+C, X, V", "Copy, cut, paste"],
    ["A–Z", "Search this list, or with Enter all files"],
    ["+ − 0", "Zoom a photo in, out or to fit (Shift and arrows move it)"],
];

export function showShortcuts() {
    const rows = keys.map(([key, text]) => element("div", {},
        element("dt", {}, element("kbd", {}, key)), element("dd", {}, text)));
    openDialog({title: "Keyboard shortcuts", content: element("dl", {class: "shortcuts"}, rows)});
}
