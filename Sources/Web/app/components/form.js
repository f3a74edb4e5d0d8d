// Forms with inline error messages.

import {element} from "../core/dom.js";

let lastNumber = 0;

/** An input with a label and an optional hint. */
export function field(label, name, {hint = null, ...attributes} = {}) {
    const id = `hint-${lastNumber += 1}`;
    const input = element("input", {
        name, type: "text", autocomplete: "off", "aria-describedby": hint && id, ...attributes,
    });
    return element("div", {class: "field"}, element("label", {}, label, input),
        hint && element("small", {id}, hint));
}

/** Any control with a label. */
export function labelled(label, control) {
    return element("div", {class: "field"}, element("label", {}, label, control));
}

export function checkbox(label, name, checked = false) {
    return element("label", {class: "check"}, element("input", {type: "checkbox", name, checked}), label);
}

/** @param options `{key, title}` */
export function select(options, chosen, attributes) {
    return element("select", attributes, options.map(({key, title}) =>
        element("option", {value: key, selected: key === chosen}, title)));
}

/**
 * @param options `send(values)` receives the values by field name, and the form displays what it throws. `action` is
 * the text of the submit button, and `buttons` precede it.
 */
export function createForm({content, action, send, kind = "primary", buttons = []}) {
    const problem = element("p", {class: "problem", role: "alert"});
    const submit = element("button", {class: `button ${kind}`}, action);
    const sendValues = async event => {
        event.preventDefault();
        submit.disabled = true;
        try {
            await send(Object.fromEntries(new FormData(form)));
        } catch (error) {
            problem.textContent = error.message;
            const wrong = form.elements.namedItem(error.field ?? "");
            (wrong ?? form.querySelector("input:not([readonly]), select"))?.focus();
        } finally {
            submit.disabled = false;
        }
    };
    const form = element("form", {onsubmit: sendValues, oninput: () => { problem.textContent = ""; }},
        content, problem, element("footer", {}, buttons, submit));
    return form;
}
