// Inline renaming.

import {element} from "../core/dom.js";
import {splitName} from "./names.js";

/**
 * Shows the field and resolves when it closes. If `save(name)` returns false, the field stays open.
 *
 * @param {Item} file
 * @returns {Promise<void>}
 */
export async function editName(row, file, save) {
    // The field may still be open after a rejected name.
    if (row.dataset.keep !== undefined) return row.querySelector(".names input").focus();
    const link = row.querySelector(".names a");
    const input = element("input", {
        type: "text", value: file.name, "aria-label": `New name for ${file.name}`, maxlength: 255,
        autocomplete: "off", spellcheck: "false",
    });
    // Stops the virtual list from recreating the row.
    row.dataset.keep = "";
    row.draggable = false;
    link.replaceWith(input);
    input.focus();
    input.setSelectionRange(0, file.kind === "folder" ? file.name.length : splitName(file.name)[0].length);
    return new Promise(resolve => {
        /** The name that the server rejected. Only Enter submits it again. */
        let refused = null;
        const close = () => {
            // Removing the field fires `blur`, which must not save again.
            input.readOnly = true;
            delete row.dataset.keep;
            row.draggable = true;
            if (input.isConnected) input.replaceWith(link);
            resolve();
        };
        const finish = async () => {
            if (input.readOnly) return;
            input.readOnly = true;
            const name = input.value.trim();
            // The row is gone if the user has scrolled far away or left the folder.
            if (name === "" || await save(name) || !input.isConnected) return close();
            refused = input.value;
            input.readOnly = false;
            input.focus();
        };
        input.addEventListener("keydown", event => {
            event.stopPropagation();
            if (event.key === "Enter") finish();
            if (event.key === "Escape") close();
        });
        input.addEventListener("blur", () => { if (input.value !== refused) finish(); });
    });
}
