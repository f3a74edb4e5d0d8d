// A dialog whose changes are saved at once.

import {button, element, icon} from "../core/dom.js";
import {openDialog} from "./dialog.js";
import {openMenu} from "./menu.js";
import {showError} from "./toasts.js";

export class SavingDialog {
    #status = element("small", {role: "status"});
    #last = Promise.resolve(true);
    /** The part with fields, if any. It has `isChanged`, and `flush()`, which returns whether they were saved. */
    editor = null;

    /** Resolves when the dialog is closed and nothing is being saved. */
    async show(title, image, content) {
        const done = button("Done", async () => {
            if (await this.editor?.flush() ?? true) close(true);
        }, {kind: "primary"});
        const {dialog, finished, close} = openDialog({title, content, kind: "sharing", buttons: [this.#status, done]});
        dialog.firstChild.prepend(image);
        (dialog.querySelector(".content :is([role=combobox], .button)") ?? done).focus();
        if (!await finished) await this.editor?.flush();
        await this.#last;
    }

    /** Runs `work` after earlier changes, which must not overtake it, and returns whether it succeeded. */
    save(work) {
        this.showStatus("Saving…");
        const saved = this.#last = this.#last.then(work).then(() => {
            if (this.#last === saved) this.showStatus();
            return true;
        }, error => {
            if (this.#last === saved && this.#status.isConnected) {
                this.showStatus(element("span", {class: "problem"}, `Not saved. ${error.message}`));
            } else {
                showError(error, "Couldn’t save a change");
            }
            return false;
        });
        return saved;
    }

    showStatus(text = this.editor?.isChanged && "Not saved yet") {
        this.#status.replaceChildren(...(text ? [text] : [icon("check"), "All changes saved"]));
    }
}

/** A text that opens the menu `entries()`. */
export function choice(text, entries, attributes = {}) {
    const control = element("button", {type: "button", class: "choice", "aria-haspopup": "menu", ...attributes,
        onclick: () => openMenu(entries().filter(entry => entry !== false), control)}, text, icon("chevron-down"));
    return control;
}
