// Toasts: brief confirmations, with actions such as "Undo", and error messages.

import {button, element, icon, iconButton} from "../core/dom.js";

const defaultSeconds = 6;
const seconds = {action: 12, problem: 15};
const maxToasts = 3;
/** The toasts to remove first when there are too many. */
const transient = ":scope > :not(.persistent)";

/** A live region, so that screen readers announce new toasts. */
const container = element("div", {class: "toasts", role: "status", popover: "manual"});
bringToFront();
new MutationObserver(bringToFront).observe(document.body, {childList: true});

/**
 * Shows a toast.
 *
 * @param {string} text
 * @param {{action?: MenuItem | null | false, kind?: string, isPersistent?: boolean, onDismiss?(): unknown}} options
 * `action`: a button `{text, run}`; `kind`: "done", "problem", "busy" or "warning"; `isPersistent`: whether it stays
 * until closed, as the last two kinds do by default
 * @returns a function that closes the toast; its `setText(text)` changes the text
 */
export function toast(text, {action, kind = "done", isPersistent = ["busy", "warning"].includes(kind), onDismiss} = {}) {
    const message = element("span", {}, text);
    const node = element("div", {class: isPersistent ? `toast ${kind} persistent` : `toast ${kind}`},
        ["problem", "warning"].includes(kind) && icon("warning"),
        message,
        action ? button(action.text, () => {
            close();
            action.run();
        }, {kind: "link"}) : null,
        iconButton("close", "Dismiss", () => {
            close();
            onDismiss?.();
        }));
    let timer;
    const close = () => {
        clearTimeout(timer);
        node.remove();
    };
    const startTimer = () => {
        const time = kind === "problem" ? seconds.problem : action ? seconds.action : defaultSeconds;
        timer = setTimeout(close, time * 1000);
    };
    for (const name of ["pointerenter", "focusin"]) node.addEventListener(name, () => clearTimeout(timer));
    for (const name of ["pointerleave", "focusout"]) if (!isPersistent) node.addEventListener(name, startTimer);
    container.append(node);
    bringToFront();
    while (container.children.length > maxToasts) {
        (container.querySelector(transient) ?? container.children[0]).remove();
    }
    if (!isPersistent) startTimer();
    return Object.assign(close, {setText: other => { message.textContent = other; }});
}

/** A modal dialog makes the rest of the page inert, so toasts move into it. */
function bringToFront() {
    const front = [...document.querySelectorAll("dialog:modal")].at(-1) ?? document.body;
    if (container.parentElement === front && container.matches(":popover-open")) return;
    front.append(container);
    container.showPopover();
}

/** Shows an error, prefixed with `what` failed. Ignores aborted requests. */
export function showError(error, what) {
    if (error.name === "AbortError") return;
    if (error.status === undefined) console.error(error);
    toast(what ? `${what}. ${error.message}` : error.message, {kind: "problem"});
}
