// Modal dialogs.

import {button, element, iconButton} from "../core/dom.js";
import {field, createForm} from "./form.js";

let lastNumber = 0;

/**
 * Opens a dialog and returns `{dialog, finished, close}`. `finished` resolves to the argument of `close(outcome)`, or
 * to null if the user dismisses the dialog.
 *
 * @param {{title: Child, content: Children, kind?: string, buttons?: Child[], isPersistent?: boolean}} options
 * `isPersistent`: only its buttons close it, for content that is shown once
 */
export function openDialog({title, content, kind = "", buttons = [], isPersistent = false}) {
    const titleID = `dialog-${lastNumber += 1}`;
    const dialog = element("dialog", {class: kind, "aria-labelledby": titleID});
    let resolve;
    const finished = new Promise(given => { resolve = given; });
    const close = outcome => {
        resolve(outcome);
        dialog.close();
    };
    dialog.addEventListener("close", () => {
        resolve(null);
        dialog.remove();
    });
    dialog.append(
        element("header", {},
            element("h2", {id: titleID}, title),
            !isPersistent && iconButton("close", "Close", () => close(null))),
        element("div", {class: "content"}, content),
        ...(buttons.length > 0 ? [element("footer", {}, buttons)] : []));
    dialog.addEventListener("pointerdown", event => {
        if (event.target === dialog && !isPersistent) close(null);
    });
    if (isPersistent) {
        dialog.addEventListener("cancel", event => event.preventDefault());
        // Browsers ignore a cancelled `cancel` event at the second Escape, unless the key press is cancelled too.
        dialog.addEventListener("keydown", event => {
            if (event.key === "Escape") event.preventDefault();
        });
    }
    document.body.append(dialog);
    dialog.showModal();
    return {dialog, finished, close};
}

/**
 * Shows a question with choices `{text, outcome, kind}`, and returns the outcome. The last choice has the focus.
 *
 * @param {string} title
 * @param {Children} content
 */
export function showConfirmDialog(title, content, choices) {
    const buttons = choices.map(({text, outcome, kind}) =>
        button(text, () => opened.close(outcome), {kind}));
    const opened = openDialog({title, content, buttons, kind: "question"});
    buttons.at(-1)?.focus();
    return opened.finished;
}

/**
 * Resolves to whether the user chooses `action` rather than cancelling. `content` is a text or nodes.
 *
 * @param {string} title
 * @param {Children} content
 * @param {string} action
 */
export async function confirmAction(title, content, action, kind = "primary danger") {
    return await showConfirmDialog(title, typeof content === "string" ? element("p", {}, content) : content,
        [{text: "Cancel", outcome: false}, {text: action, outcome: true, kind}]) ?? false;
}

/**
 * Like `openDialog`, for a secret that is shown only once.
 *
 * @param {string} title
 * @param {Children} content
 */
export function openResultDialog(title, content, {action = "Done", isPersistent = true} = {}) {
    const buttons = [button(action, () => opened.close(null), {kind: "primary"})];
    const opened = openDialog({title, content: element("div", {class: "result"}, content), buttons, isPersistent});
    return opened;
}

/**
 * Shows a form and returns the result of `save(values)`, or null if cancelled. The form displays errors.
 *
 * @template T
 * @param {{title: string, content: Children, action: string, kind?: string, save(values: Values): T}} options
 * @returns {Promise<Awaited<T> | null>}
 */
export function showFormDialog({title, content, action, save, kind}) {
    const form = createForm({
        content, action, kind, buttons: [button("Cancel", () => opened.close(null))],
        send: async values => opened.close(await save(values)),
    });
    const opened = openDialog({title, content: form});
    const first = /** @type {HTMLInputElement} */ (form.querySelector("input:not([readonly]), select"));
    first.focus();
    first.select?.();
    return opened.finished;
}

/**
 * Prompts for a name and returns the result of `save(name)`, or null if cancelled.
 *
 * @template T
 * @param {{title: string, label: string, name?: string, action: string, save(name: string): T}} options
 */
export function promptForName({title, label, name, action, save}) {
    return showFormDialog({
        title, action, content: field(label, "name", {value: name, required: true, maxlength: 255}),
        save: values => save(values.name.trim()),
    });
}
