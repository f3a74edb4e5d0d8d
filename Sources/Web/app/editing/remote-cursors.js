// Shows where the others are in a text. Their cursors lie in a layer above it, because a widget inside a line would be
// read by screen readers and phone keyboards, and would separate joined Arabic characters.

import {element} from "../core/dom.js";

/** @typedef {{name: string, color: string, anchor: number, head: number}} RemoteCursor `color` is a class of tokens.css */

export class RemoteCursors {
    #view;
    #layer = element("div", {class: "remote-cursors", "aria-hidden": "true"});
    /** @type {RemoteCursor[]} */
    #cursors = [];
    #marks = [];

    /** @param view a CodeMirror instance */
    constructor(view) {
        this.#view = view;
        view.addWidget({line: 0, ch: 0}, this.#layer, false, "over");
        Object.assign(this.#layer.style, {top: 0, left: 0});
        view.on("refresh", () => this.#drawCursors());
        view.on("viewportChange", () => this.#drawCursors());
    }

    /** @param {RemoteCursor[]} cursors */
    show(cursors) {
        const view = this.#view;
        this.#cursors = cursors;
        view.operation(() => {
            for (const mark of this.#marks) mark.clear();
            this.#marks = cursors.filter(({anchor, head}) => anchor !== head).map(({anchor, head, color}) =>
                view.markText(view.posFromIndex(Math.min(anchor, head)), view.posFromIndex(Math.max(anchor, head)),
                    {className: `remote-selection ${color}`}));
        });
        this.#drawCursors();
    }

    #drawCursors() {
        const width = this.#view.getScrollInfo().clientWidth;
        // Measuring after each write would lay out the page again, and new nodes would all need their styles computed.
        const places = this.#cursors.map(({head}) => this.#view.cursorCoords(this.#view.posFromIndex(head), "local"));
        const nodes = /** @type {HTMLElement[]} */ ([...this.#layer.children]);
        for (const node of nodes.slice(places.length)) node.remove();
        this.#cursors.forEach(({name, color}, index) => {
            const {left, top, bottom} = places[index];
            const node = nodes[index] ?? this.#layer.appendChild(element("span"));
            const className = `remote-cursor ${color}${left > width / 2 ? " flipped" : ""}`;
            if (node.className !== className) node.className = className;
            if (node.textContent !== name) node.replaceChildren(element("span", {}, name));
            Object.assign(node.style, {left: `${left}px`, top: `${top}px`, height: `${bottom - top}px`});
        });
    }
}
