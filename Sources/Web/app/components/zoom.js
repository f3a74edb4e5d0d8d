// Zooms and pans the image in an area, by buttons, keys, wheel, double click, pinch and drag.

import {element, iconButton} from "../core/dom.js";

const maxScale = 16;
const stepFactor = 1.5;
const doubleClickScale = 3;
/** How far the wheel turns to double the size. A touchpad reports a pinch as small turns with Ctrl. */
const doublingPixels = {wheel: 300, pinch: 70};
const arrowPixels = 80;

/** The state is kept on the area, so it survives when a thumbnail is replaced. Points are relative to its centre. */
export class Zoom {
    controls = element("div", {class: "zoom"},
        iconButton("minus", "Zoom out", () => this.#change(1 / stepFactor)),
        iconButton("plus", "Zoom in", () => this.#change(stepFactor)));
    #area;
    #scale = 1;
    #offset = [0, 0];
    /** The point of each pointer that is down. */
    #pointers = new Map();

    constructor(area) {
        this.#area = area;
        const on = (type, listener) => area.addEventListener(type, event => this.#image && listener(event), {passive: false});
        on("wheel", event => {
            event.preventDefault();
            this.#change(2 ** (-event.deltaY / doublingPixels[event.ctrlKey ? "pinch" : "wheel"]), this.#pointOf(event));
        });
        on("dblclick", event => this.#scale > 1 ? this.reset() : this.#change(doubleClickScale, this.#pointOf(event)));
        on("pointerdown", event => {
            if (event.button !== 0) return;
            if (event.isPrimary) this.#pointers.clear();
            area.setPointerCapture(event.pointerId);
            this.#pointers.set(event.pointerId, this.#pointOf(event));
        });
        on("pointermove", event => this.#drag(event));
        for (const type of ["pointerup", "pointercancel"]) {
            area.addEventListener(type, event => this.#pointers.delete(event.pointerId));
        }
        new ResizeObserver(() => this.#change(1)).observe(area);
    }

    reset() {
        this.#change(0);
    }

    /** Returns whether it used the key. Arrows pan only with Shift, because they step to other files without it. */
    handleKey({key, shiftKey}) {
        const factor = {"+": stepFactor, "=": stepFactor, "-": 1 / stepFactor, "0": 0}[key];
        const direction = shiftKey && {ArrowLeft: [1, 0], ArrowRight: [-1, 0], ArrowUp: [0, 1], ArrowDown: [0, -1]}[key];
        if (!this.#image || factor === undefined && !direction) return false;
        this.#change(factor ?? 1, [0, 0], (direction || [0, 0]).map(sign => sign * arrowPixels));
        return true;
    }

    get #image() {
        return this.#area.querySelector(":scope > img");
    }

    #pointOf({clientX, clientY}) {
        const {x, y, width, height} = this.#area.getBoundingClientRect();
        return [clientX - x - width / 2, clientY - y - height / 2];
    }

    #drag(event) {
        if (!this.#pointers.has(event.pointerId)) return;
        const measure = () => {
            const [[x1, y1], [x2, y2] = [x1, y1]] = this.#pointers.values();
            return {center: [(x1 + x2) / 2, (y1 + y2) / 2], distance: Math.hypot(x2 - x1, y2 - y1) || 1};
        };
        const before = measure();
        this.#pointers.set(event.pointerId, this.#pointOf(event));
        const after = measure();
        this.#change(after.distance / before.distance, before.center, after.center);
    }

    /** Scales the image, and moves what was at `from` to `to`, as far as its edges allow. */
    #change(factor, from = [0, 0], to = from) {
        const scale = this.#scale * factor < 1.001 ? 1 : Math.min(this.#scale * factor, maxScale);
        this.#offset = ["clientWidth", "clientHeight"].map((size, axis) => {
            const limit = Math.max(0, ((this.#image?.[size] ?? 0) * scale - this.#area[size]) / 2);
            return Math.max(-limit, Math.min(limit, to[axis] + (this.#offset[axis] - from[axis]) * scale / this.#scale));
        });
        this.#scale = scale;
        this.#area.classList.toggle("zoomed", scale > 1);
        this.#area.style.setProperty("--zoom", `matrix(${scale}, 0, 0, ${scale}, ${this.#offset.join()})`);
    }
}
