// Cards that suggest what to do next.

import {button, element, icon} from "../core/dom.js";

/** @param entries `{icon, colour, title, text, action, run}`; `colour` is 1 to 6, and `action` is a button's text */
export function steps(entries) {
    return element("ul", {class: "steps"}, entries.map(step => element("li", {},
        element("span", {class: `spot c${step.colour}`}, icon(step.icon)),
        element("div", {}, element("h3", {}, step.title), element("p", {class: "hint"}, step.text)),
        step.action ? button(step.action, step.run) : null)));
}
