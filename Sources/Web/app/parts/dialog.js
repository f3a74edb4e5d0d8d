// Dialogs: a title, some content, and buttons.

import {button, element, iconButton} from "../core/dom.js";
import {field, makeForm} from "./form.js";

let lastNumber = 0;

/**
 * Opens a dialog and returns it with a promise of its outcome: what `close(outcome)` is given, or null
 * where somebody closes it by Escape or its cross.
 *
 * @param options `isLasting`: only its buttons close it, since nobody can see its content again
 */
export function openDialog({title, content, kind = "", buttons = [], isLasting = false}) {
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
            !isLasting && iconButton("close", "Close", () => close(null))),
        element("div", {class: "content"}, content),
        ...(buttons.length > 0 ? [element("footer", {}, buttons)] : []));
    dialog.addEventListener("pointerdown", event => {
        if (event.target === dialog && !isLasting) close(null);
    });
    if (isLasting) {
        dialog.addEventListener("cancel", event => event.preventDefault());
        // Browsers close a dialog at the second Escape in any case, unless the key does nothing.
        dialog.addEventListener("keydown", event => {
            if (event.key === "Escape") event.preventDefault();
        });
    }
    document.body.append(dialog);
    dialog.showModal();
    return {dialog, finished, close};
}

/** Asks a question with a few answers `{text, outcome, kind}`. The last one is the usual one. */
export function ask(title, content, answers) {
    let close;
    const buttons = answers.map(({text, outcome, kind}) =>
        button(text, () => close(outcome), {kind}));
    const opened = openDialog({title, content, buttons, kind: "question"});
    close = opened.close;
    buttons.at(-1).focus();
    return opened.finished;
}

/** Asks with a form. `save(values)` may throw a problem, which the form then shows. See `makeForm`. */
export function askForm({title, content, action, save, kind}) {
    const form = makeForm({
        content, action, kind, buttons: [button("Cancel", () => opened.close(null))],
        send: async values => opened.close(await save(values)),
    });
    const opened = openDialog({title, content: form});
    const first = form.querySelector("input:not([readonly]), select");
    first.focus();
    first.select?.();
    return opened.finished;
}

/** Asks for a name. `save(name)` may throw a problem. */
export function askName({title, label, name, action, save}) {
    return askForm({
        title, action, content: field(label, "name", {value: name, required: true, maxlength: 255}),
        save: values => save(values.name.trim()),
    });
}
