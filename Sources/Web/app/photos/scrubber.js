// The timeline's scroll bar, which is labelled with years.

import {element, setAttributes} from "../core/dom.js";

const labelPixels = 22;

export class Scrubber {
    element;
    #scroller;
    #years = element("div");
    #thumb = element("b");
    /** Where each year begins in the timeline. */
    #tops = [];

    constructor(scroller) {
        this.#scroller = scroller;
        this.element = element("div", {
            class: "scrubber", role: "slider", tabindex: 0, "aria-label": "Date", "aria-orientation": "vertical", hidden: true,
            onpointerdown: event => this.#drag(event), onkeydown: event => this.#handleKey(event),
        }, this.#years, this.#thumb);
    }

    get #range() {
        return Math.max(1, this.#scroller.scrollHeight - this.#scroller.clientHeight);
    }

    /** @param sections `{key, top}` */
    showYears(sections) {
        this.element.hidden = this.#range === 1;
        const years = sections.filter(({key}, index) => !sections[index - 1]?.key.startsWith(key.slice(0, 4)));
        this.#tops = years.map(({top}) => top);
        let free = 0;
        this.#years.replaceChildren(...years.flatMap(({key, top}, index) => {
            const positionOf = offset => Math.min(offset / this.#range, 1) * this.element.clientHeight;
            // A label may move down within its year.
            const position = Math.max(free, positionOf(top));
            if (position > positionOf(this.#tops[index + 1] ?? Infinity)) return [];
            free = position + labelPixels;
            const label = element("span", {"data-top": top}, key.slice(0, 4));
            label.style.top = `${position}px`;
            return label;
        }));
    }

    showPosition(title) {
        const percent = this.#scroller.scrollTop / this.#range * 100;
        this.#thumb.textContent = title;
        this.#thumb.style.top = `${percent}%`;
        setAttributes(this.element, {"aria-valuenow": Math.round(100 - percent), "aria-valuetext": title});
    }

    #drag({target, clientY, pointerId, button}) {
        if (button !== 0) return;
        const {top, height} = this.element.getBoundingClientRect();
        if (target !== this.#thumb) this.#scroller.scrollTop = target.dataset.top ?? (clientY - top) / height * this.#range;
        const start = this.#scroller.scrollTop / this.#range;
        this.element.setPointerCapture(pointerId);
        this.element.onpointermove = event => {
            if (event.clientY !== clientY) this.#scroller.scrollTop = (start + (event.clientY - clientY) / height) * this.#range;
        };
        this.element.onlostpointercapture = () => { this.element.onpointermove = null; };
    }

    #handleKey(event) {
        const {scrollTop} = this.#scroller;
        const target = {
            ArrowUp: this.#tops.findLast(top => top < scrollTop - 1), ArrowDown: this.#tops.find(top => top > scrollTop + 1),
            Home: 0, End: this.#range,
        }[event.key];
        if (target === undefined) return;
        event.preventDefault();
        this.#scroller.scrollTop = target;
    }
}
