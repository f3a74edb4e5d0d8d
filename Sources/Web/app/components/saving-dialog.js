// A dialog whose changes are saved at once.

import {button, element, icon} from "../core/dom.js";
import {openDialog} from "./dialog.js";
import {openMenu} from "./menu.js";
import {showError} from "./toasts.js";

export class SavingDialog {
    #status = element("small", {role: "status"});
    #last = Promise.resolve(true);
    /**
     * The part with fields, if any. It has `isChanged`, and `flush()`, which returns whether they were saved.
     *
     * @type {import("../sharing/links.js").LinkCard | null | undefined}
     */
    editor = null;
    /** Submits what only Done may submit, unlike dismissing the dialog, and returns whether that succeeded. */
    confirm = async () => true;

    /**
     * Resolves when the dialog is closed and nothing is being saved.
     *
     * @param {string} title
     * @param {Node} image
     * @param {Children} content
     */
    async show(title, image, content) {
        const done = button("Done", async () => {
            if (this.editor && !await this.editor.flush()) return;
            if (await this.confirm().catch(error => this.#showProblem(error))) close(true);
        }, {kind: "primary"});
        const {dialog, finished, close} = openDialog({title, content, kind: "sharing", buttons: [this.#status, done]});
        dialog.children[0].prepend(image);
        // A phone's keyboard would cover the link.
        const first = matchMedia("(pointer: coarse)").matches ? ".link-card .button" : ".content :is([role=combobox], .button)";
        (dialog.querySelector(first) ?? done).focus();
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
                this.#showProblem(error);
            } else {
                showError(error, "Couldn’t save a change");
            }
            return false;
        });
        return saved;
    }

    #showProblem(error) {
        this.showStatus(element("span", {class: "problem"}, `Not saved. ${error.message}`));
    }

    /** @param {Child} text */
    showStatus(text = this.editor?.isChanged ? "Not saved yet" : null) {
        this.#status.replaceChildren(...(text ? [text] : [icon("check"), "All changes saved"]));
    }
}

/**
 * A text that opens the menu `entries()`.
 *
 * @param {Child} text
 * @param {() => (MenuItem | null | false)[]} entries
 * @param {Attributes} attributes
 */
export function choice(text, entries, attributes = {}) {
    const control = element("button", {type: "button", class: "choice", "aria-haspopup": "menu", ...attributes,
        onclick: () => openMenu(entries().flatMap(entry => entry === false ? [] : [entry]), control)},
    text, icon("chevron-down"));
    return control;
}
