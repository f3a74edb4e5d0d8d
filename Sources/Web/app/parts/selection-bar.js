// What takes the place of a view's tools while entries are selected: their number and their actions.

import {button, element, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";

/** @param entries the actions, as in a menu. Those that are `isRare` are only in the menu */
export function selectionBar(items, entries, {clear, detail = ""}) {
    if (items.length === 0) return [];
    return [
        iconButton("close", "Clear the selection", clear),
        element("strong", {}, `${format.number(items.length)} selected`),
        element("span", {class: "detail"}, detail),
        element("span", {class: "space"}),
        ...entries.filter(entry => entry !== null && !entry.isRare).map(({text, icon, run}) =>
            button(text, run, {icon, "aria-label": text})),
    ];
}
