// Renames a file where its name stands.

import {element} from "../core/dom.js";
import {splitName} from "./names.js";

/**
 * Returns when the field is closed. `save(name)` returns whether the file has the name now. If it hasn't, the
 * field stays open with what was typed.
 */
export async function editName(row, file, save) {
    // A refused name may still stand there.
    if (row.dataset.keep !== undefined) return row.querySelector(".names input").focus();
    const link = row.querySelector(".names a");
    const input = element("input", {
        type: "text", value: file.name, "aria-label": `New name of ${file.name}`, maxlength: 255,
        autocomplete: "off", spellcheck: "false",
    });
    // The list keeps the row, whatever changes meanwhile.
    row.dataset.keep = "";
    row.draggable = false;
    link.replaceWith(input);
    input.focus();
    input.setSelectionRange(0, file.kind === "folder" ? file.name.length : splitName(file.name)[0].length);
    return new Promise(resolve => {
        /** What the server refused. Only Enter sends it again. */
        let refused = null;
        const close = () => {
            // Its removal takes the focus away, which must not save again.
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
            // The row is gone if somebody scrolled far away or went to another folder.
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
