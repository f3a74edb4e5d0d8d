// Forms with inline error messages.

import {element} from "../core/dom.js";

let lastNumber = 0;

/**
 * An input with a label and an optional hint.
 *
 * @param {Children} label
 * @param {string} name
 * @param {Attributes & {hint?: string | null}} attributes
 */
export function field(label, name, {hint = null, ...attributes} = {}) {
    const id = `hint-${lastNumber += 1}`;
    const input = element("input", {
        name, type: "text", autocomplete: "off", "aria-describedby": hint && id, ...attributes,
    });
    return element("div", {class: "field"}, element("label", {}, label, input),
        hint && element("small", {id}, hint));
}

/**
 * Any control with a label.
 *
 * @param {Children} label
 * @param {Children} control
 */
export function labelled(label, control) {
    return element("div", {class: "field"}, element("label", {}, label, control));
}

/** @param {Children} label @param {string} name */
export function checkbox(label, name, checked = false) {
    return element("label", {class: "check"}, element("input", {type: "checkbox", name, checked}), label);
}

/** @param options `{key, title}` */
export function select(options, chosen, attributes) {
    return element("select", attributes, options.map(({key, title}) =>
        element("option", {value: key, selected: key === chosen}, title)));
}

/**
 * @param {{content: Children, action: string, send(values: Values): unknown, kind?: string, buttons?: Child[]}} options
 * `send(values)` receives the values by field name, and the form displays what it throws. `action` is the text of the
 * submit button, and `buttons` precede it.
 */
export function createForm({content, action, send, kind = "primary", buttons = []}) {
    const problem = element("p", {class: "problem", role: "alert"});
    const submit = element("button", {class: `button ${kind}`}, action);
    const sendValues = async event => {
        event.preventDefault();
        submit.disabled = true;
        try {
            await send(/** @type {Values} */ (Object.fromEntries(new FormData(form))));
        } catch (error) {
            problem.textContent = error.message;
            const wrong = /** @type {HTMLElement | null} */ (form.elements.namedItem(error.field ?? ""));
            (wrong ?? form.querySelector("input:not([readonly]), select"))?.focus();
        } finally {
            submit.disabled = false;
        }
    };
    const form = element("form", {onsubmit: sendValues, oninput: () => { problem.textContent = ""; }},
        content, problem, element("footer", {}, buttons, submit));
    return form;
}
