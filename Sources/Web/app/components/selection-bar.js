// The bar that replaces a view's toolbar while items are selected.

import {button, element, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";

/** @param entries menu items; those marked `isMenuOnly` are omitted */
export function selectionBar(items, entries, {clear, detail = ""}) {
    if (items.length === 0) return [];
    return [
        iconButton("close", "Clear selection", clear),
        element("strong", {}, `${format.number(items.length)} selected`),
        element("span", {class: "detail"}, detail),
        element("span", {class: "spacer"}),
        ...entries.filter(entry => entry !== null && !entry.isMenuOnly).map(({text, icon, run}) =>
            button(text, run, {icon, title: text, "aria-label": text})),
    ];
}
