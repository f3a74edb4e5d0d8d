// A context menu, anchored to a button or the pointer. On phones it is a bottom sheet.

import {element, icon} from "../core/dom.js";

/**
 * @param {(MenuItem | Element | null)[]} entries null stands for a separator
 * @param anchor an element, or `{x, y}`
 */
export function openMenu(entries, anchor, label = "Actions") {
    const menu = element("div", {
        role: "menu", class: "menu", popover: "auto", tabindex: -1, "aria-label": label,
        onkeydown: event => moveFocus(event, menu),
        ontoggle: event => { if (event.newState === "closed") menu.remove(); },
    }, entries.map(entry => createItem(entry, () => menu.hidePopover())));
    const opener = /** @type {HTMLElement | null} */ (document.activeElement);
    menu.addEventListener("beforetoggle", event => {
        if (event.newState === "closed" && menu.contains(document.activeElement)) opener?.focus();
    });
    // Everything outside a modal dialog is inert.
    (anchor.closest?.("dialog") ?? document.querySelector("main") ?? document.body).append(menu);
    menu.showPopover();
    moveTo(menu, anchor);
    menu.querySelector("button")?.focus();
}

function createItem(entry, close) {
    if (entry === null) return element("hr");
    if (entry instanceof Element) return entry;
    return element("button", {
        type: "button", role: "menuitem", tabindex: -1, class: entry.kind,
        onclick: () => {
            close();
            entry.run();
        },
    }, entry.avatar ?? icon(entry.icon),
    element("span", {}, entry.text, entry.hint ? element("small", {}, entry.hint) : null));
}

/** Positions the menu within the viewport. */
function moveTo(menu, anchor) {
    const box = anchor instanceof Element ? anchor.getBoundingClientRect() : null;
    const margin = 8;
    const left = box ? box.right - menu.offsetWidth : anchor.x;
    let top = box ? box.bottom + 4 : anchor.y;
    if (box && top + menu.offsetHeight > innerHeight - margin) top = box.top - menu.offsetHeight - 4;
    const clamp = (value, size, limit) => Math.max(margin, Math.min(value, limit - size - margin));
    menu.style.left = `${clamp(left, menu.offsetWidth, innerWidth)}px`;
    menu.style.top = `${clamp(top, menu.offsetHeight, innerHeight)}px`;
}

function moveFocus(event, menu) {
    const entries = [...menu.querySelectorAll("button")];
    const at = entries.indexOf(document.activeElement);
    const next = {
        ArrowDown: (at + 1) % entries.length,
        ArrowUp: (at - 1 + entries.length) % entries.length,
        Home: 0, End: entries.length - 1,
    }[event.key];
    if (event.key === "Tab") menu.hidePopover();
    if (next === undefined) return;
    event.preventDefault();
    entries[next].focus();
}
