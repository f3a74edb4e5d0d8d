// A menu of actions, at a button or at the pointer. On a phone it comes from below.

import {element, icon} from "../core/dom.js";

/**
 * Entries are `{text, icon, run, kind, command}`; null is a line between them. The command does the same in a terminal.
 *
 * @param place an element, or `{x, y}`
 */
export function openMenu(entries, place, label = "Actions") {
    const menu = element("div", {
        role: "menu", class: "menu", popover: "auto", tabindex: -1, "aria-label": label,
        onkeydown: event => moveFocus(event, menu),
        ontoggle: event => { if (event.newState === "closed") menu.remove(); },
    }, entries.map(entry => makeEntry(entry, () => menu.hidePopover())));
    const opener = document.activeElement;
    menu.addEventListener("beforetoggle", event => {
        if (event.newState === "closed" && menu.contains(document.activeElement)) opener?.focus();
    });
    (document.querySelector("main") ?? document.body).append(menu);
    menu.showPopover();
    moveTo(menu, place);
    menu.querySelector("button")?.focus();
}

function makeEntry(entry, close) {
    if (entry === null) return element("hr");
    return element("button", {
        type: "button", role: "menuitem", tabindex: -1, class: entry.kind,
        onclick: () => {
            close();
            entry.run();
        },
    }, icon(entry.icon), entry.command
        ? element("span", {}, entry.text, element("code", {}, entry.command)) : entry.text);
}

/** Keeps the whole menu in sight. */
function moveTo(menu, place) {
    const box = place instanceof Element ? place.getBoundingClientRect() : null;
    const margin = 8;
    const left = box ? box.right - menu.offsetWidth : place.x;
    let top = box ? box.bottom + 4 : place.y;
    if (box && top + menu.offsetHeight > innerHeight - margin) top = box.top - menu.offsetHeight - 4;
    const within = (value, size, limit) => Math.max(margin, Math.min(value, limit - size - margin));
    menu.style.left = `${within(left, menu.offsetWidth, innerWidth)}px`;
    menu.style.top = `${within(top, menu.offsetHeight, innerHeight)}px`;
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
