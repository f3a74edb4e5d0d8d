// A text that users take along, such as the address of a link, with a button that copies it.

import {button, element} from "../core/dom.js";

export function copyField(label, text) {
    const input = element("input",
        {type: "text", readonly: true, value: text, onfocus: () => input.select()});
    const outcome = element("small", {role: "status"});
    const copy = button("Copy", async () => {
        try {
            await navigator.clipboard.writeText(text);
            outcome.textContent = "Copied";
        } catch {
            // Browsers keep the clipboard from pages that aren't encrypted.
            input.focus();
            outcome.textContent = "The browser doesn’t let the page copy. Press Ctrl C, or ⌘ C";
        }
    }, {icon: "copy", "aria-label": `Copy ${label.toLowerCase()}`});
    return element("div", {class: "copy-field"}, element("label", {}, label, input), copy, outcome);
}
