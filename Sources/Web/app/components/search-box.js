// The search box above all views. Typing filters the open view, if it can, and Enter searches all files.

import {send} from "../api/client.js";
import {element, icon, setAttributes} from "../core/dom.js";
import {linkTo, navigate} from "../core/route.js";

export class SearchBox {
    #field = element("input", {
        type: "search", enterkeyhint: "search", maxlength: 80, autocapitalize: "none",
        oninput: () => this.#view.find?.(this.text), onkeydown: event => this.#handleKey(event),
    });
    element = element("label", {class: "search"}, icon("search"), this.#field,
        element("kbd", {class: "desktop", "aria-hidden": "true"}, "/"));
    #view;

    constructor(signal) {
        this.attach({});
        // The server builds its indexes while the user types.
        this.#field.addEventListener("focus", () => send("GET", "search", {query: {limit: 1}}).catch(() => {}),
            {once: true});
        document.addEventListener("keydown", event => {
            if (event.key !== "/" || /** @type {Element} */ (event.target).closest("input, textarea, select, dialog")) return;
            event.preventDefault();
            event.stopPropagation();
            this.focus();
        }, {signal, capture: true});
        document.addEventListener("keydown", event => this.#startSearch(event), {signal});
    }

    /**
     * @param view may have `find(text)`; `leaveSearch()`, which moves the focus to its list; `submitSearch()`, which
     * handles Enter; and a `searchLabel`
     */
    attach(view) {
        this.#view = view;
        this.text = "";
        const label = view.searchLabel ?? "Search files";
        setAttributes(this.#field, {placeholder: label, "aria-label": label});
    }

    get text() {
        return this.#field.value;
    }

    set text(text) {
        this.#field.value = text;
    }

    focus() {
        this.#field.focus();
        this.#field.select();
    }

    clear() {
        if (this.text === "") return;
        this.text = "";
        this.#view.find?.("");
    }

    /**
     * Ctrl+F comes here, because the browser would find only the rows on the screen. So does typing in a list, whose
     * character goes into the field.
     *
     * @param {KeyboardEvent} event
     */
    #startSearch(event) {
        if (!this.#view.find || event.defaultPrevented || event.altKey || document.querySelector("dialog[open]")) return;
        if (event.ctrlKey || event.metaKey) {
            if (event.key !== "f") return;
            event.preventDefault();
            this.focus();
        } else if (event.key.length === 1 && /** @type {Element} */ (event.target).matches("[role=grid]")) {
            this.focus();
        }
    }

    #handleKey(event) {
        if (!["Escape", "ArrowDown", "Enter"].includes(event.key)) return;
        event.preventDefault();
        if (event.key === "Enter" && this.#view.submitSearch) return this.#view.submitSearch();
        if (event.key === "Enter" && this.text.trim() !== "") return navigate(linkTo("search", this.text.trim()));
        if (event.key === "Escape") this.clear();
        this.#view.leaveSearch?.();
    }
}
