// A read-only field with a button that copies its text.

import {button, element} from "../core/dom.js";

/** @param {string} label @param {string} text */
export function copyField(label, text) {
    const input = element("input",
        {type: "text", readonly: true, value: text, onfocus: () => input.select()});
    const outcome = element("small", {role: "status"});
    const copy = button("Copy", async () => {
        try {
            await navigator.clipboard.writeText(text);
            outcome.textContent = "Copied";
        } catch {
            // The Clipboard API requires a secure context.
            input.focus();
            outcome.textContent = "Press Ctrl+C or ⌘C to copy";
        }
    }, {icon: "copy", "aria-label": `Copy ${label.toLowerCase()}`});
    return element("div", {class: "copy-field"}, element("label", {}, label, input), copy, outcome);
}
