// The details panel, which follows a list's selection. Narrow screens show a dialog instead.

import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";
import {button, element} from "../core/dom.js";

const openKey = "holdfast.details";
/** Skips the items that the user moves past with the arrow keys. */
const selectionDelayMilliseconds = 200;
/** Limits the requests for an item that keeps changing. */
const refreshDelayMilliseconds = 700;

/** Options: `grid`, `actions`, `share(file)`, the view's `signal`, and `folder()`, shown while nothing is selected. */
export class DetailsPanel {
    element = element("aside", {class: "details", "aria-label": "Details", tabindex: 0,
        onkeydown: event => { if (event.key === "Escape") this.#close(); }});
    toggle = button("Details", () => this.#setOpen(this.element.hidden), {icon: "panel", kind: "quiet details-toggle"});
    #options;
    #wide = matchMedia("(min-width: 1000px)");
    /** @type {{id?: string, state: string, view: import("./details.js").Details} | null} */
    #shown = null;
    /** @type {number | null} */
    #timer = null;

    constructor(options) {
        this.#options = options;
        this.#wide.addEventListener("change", () => this.update(), {signal: options.signal});
        options.signal.addEventListener("abort", () => clearTimeout(this.#timer));
        this.#setOpen(localStorage.getItem(openKey) === "true");
    }

    /** @param {Item} file */
    open(file) {
        if (!this.#wide.matches) {
            return loadDeferred().then(({showDetails}) => showDetails(file, this.#options), showError);
        }
        this.#options.grid.select(file);
        this.#setOpen(true);
    }

    /** Call it whenever the selection or its items may have changed. */
    async update() {
        const deferred = !this.element.hidden && this.#wide.matches && await loadDeferred().catch(() => null);
        if (!deferred || this.#options.signal.aborted) return void (this.#shown = null);
        const {items} = this.#options.grid.selection;
        const files = items.length > 0 ? items : [this.#options.folder?.()].filter(Boolean);
        const file = files.length === 1 ? files[0] : null;
        const state = file && [file.change, file.path, file.role, file.size, file.locked_by].join();
        if (file && this.#shown && file.id === this.#shown.id) {
            if (state !== this.#shown.state) this.refresh();
            this.#shown.state = state;
            return;
        }
        // Each item gets new elements, so that a late response can't appear under another's name.
        const view = new deferred.Details(files, {...this.#options, close: () => this.#close()});
        this.#shown = {id: file?.id, state, view};
        this.element.replaceChildren(view.element);
        clearTimeout(this.#timer);
        this.#timer = null;
        this.refresh(selectionDelayMilliseconds);
    }

    refresh(delay = refreshDelayMilliseconds) {
        if (!this.#shown?.id) return;
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#shown?.view.load();
        }, delay);
    }

    #setOpen(isOpen) {
        localStorage.setItem(openKey, isOpen);
        this.element.hidden = !isOpen;
        this.toggle.setAttribute("aria-pressed", isOpen);
        this.update();
    }

    #close() {
        this.#setOpen(false);
        this.#options.grid.element.focus();
    }
}
