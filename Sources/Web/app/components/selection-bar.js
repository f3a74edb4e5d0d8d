// The bar that floats above a view while items are selected.

import {button, element, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {openMenu} from "./menu.js";

/**
 * @param {unknown[]} items
 * @param {(MenuItem | null)[]} entries menu items; those marked `isMenuOnly` go under "More"
 * @param {{clear(): void, detail?: string}} options
 */
export function selectionBar(items, entries, {clear, detail = ""}) {
    if (items.length === 0) return [];
    const others = entries.filter(entry => entry?.isMenuOnly);
    const more = {icon: "more", "aria-label": "More for the selection", "aria-haspopup": "menu"};
    return [
        element("div", {class: "count"}, iconButton("close", "Clear selection", clear),
            element("strong", {}, `${format.number(items.length)} selected`),
            detail && element("span", {class: "detail"}, detail)),
        // The bar may appear under the pointer in the middle of a double click.
        ...entries.filter(Boolean).filter(entry => !entry.isMenuOnly).map(({text, icon, run}) =>
            button(text, event => { if (event.detail < 2) run(); }, {icon})),
        ...(others.length > 0 ? [button("More", event => openMenu(others, event.currentTarget), more)] : []),
    ];
}
