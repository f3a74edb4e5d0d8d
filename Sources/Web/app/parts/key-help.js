// The keys that a list of files knows.

import {element} from "../core/dom.js";
import {openDialog} from "./dialog.js";

const keys = [
    ["↑ ↓", "Go through the list; with Shift, select"],
    ["Enter", "Open"],
    ["Backspace", "Go to the folder above"],
    ["Space", "Select or unselect"],
    ["Ctrl A", "Select everything"],
    ["F2", "Rename"],
    ["Delete", "Move to the trash"],
    ["Ctrl C, X, V", "Copy, cut, paste"],
    ["any letter", "Find in this folder"],
];

export function showKeys() {
    const rows = keys.map(([key, text]) => element("div", {},
        element("dt", {}, element("kbd", {}, key)), element("dd", {}, text)));
    openDialog({title: "Keys", content: element("dl", {class: "keys"}, rows)});
}
