// Short messages at the bottom of the page: what was done, with "Undo", and what went wrong.

import {button, element, icon, iconButton} from "../core/dom.js";

const usualSeconds = 6;
const seconds = {action: 12, problem: 15};
const mostNotices = 3;
/** Those that nobody has to answer make room for others. */
const passing = ":scope > :not(.stays)";

/** Screen readers hear what appears in it. */
const place = element("div", {class: "notices", role: "status", popover: "manual"});
bringToFront();
new MutationObserver(bringToFront).observe(document.body, {childList: true});

/**
 * @param action `{text, run}`: a button, such as "Undo"
 * @param kind "done", "problem", or "busy" and "lasting", which stay
 * @param stays whether it stays until somebody closes it
 * @returns a function that takes the notice away. Its `say(text)` changes the text
 */
export function notify(text, {action, kind = "done", stays = kind === "busy" || kind === "lasting", onDismiss} = {}) {
    const message = element("span", {}, text);
    const notice = element("div", {class: stays ? `notice ${kind} stays` : `notice ${kind}`},
        ["problem", "lasting"].includes(kind) && icon("warning"),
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
        notice.remove();
    };
    const wait = () => {
        const time = kind === "problem" ? seconds.problem : action ? seconds.action : usualSeconds;
        timer = setTimeout(close, time * 1000);
    };
    for (const name of ["pointerenter", "focusin"]) notice.addEventListener(name, () => clearTimeout(timer));
    for (const name of ["pointerleave", "focusout"]) if (!stays) notice.addEventListener(name, wait);
    place.append(notice);
    bringToFront();
    while (place.children.length > mostNotices) (place.querySelector(passing) ?? place.firstElementChild).remove();
    if (!stays) wait();
    return Object.assign(close, {say: other => { message.textContent = other; }});
}

/** Outside of an open dialog nobody can press anything, so the notices are in it. */
function bringToFront() {
    const front = [...document.querySelectorAll("dialog:modal")].at(-1) ?? document.body;
    if (place.parentElement === front && place.matches(":popover-open")) return;
    front.append(place);
    place.showPopover();
}

/** Shows why something failed. */
export function report(error, what) {
    if (error.name === "AbortError") return;
    if (error.status === undefined) console.error(error);
    notify(what ? `${what}. ${error.message}` : error.message, {kind: "problem"});
}
