// A list that the server sends in pages, and can search.

import {button, element} from "../core/dom.js";
import {showError} from "./toasts.js";

export const pageSize = 100;
const typingPauseMilliseconds = 200;

export class PagedList {
    items = [];
    /** The search, or "" for all items. */
    text = "";
    more = button("Show more", () => this.#load(this.items, this.#cursor, 1).catch(showError), {hidden: true});
    status = element("p", {class: "search-status", "aria-live": "polite"});
    #options;
    /** @type {string | null} */
    #cursor = null;
    /** Only the latest load may show its result. */
    #loads = 0;

    /**
     * @param options `read(cursor)` resolves to `{items, next_cursor}`, and the optional `find(text)` to
     * `{items, truncated}`. `show(items)` draws the list
     */
    constructor(options) {
        this.#options = options;
    }

    /** Loads at least as many items as were shown, so that a change doesn't lose the user's place. */
    reload() {
        return this.#load([], null, Math.max(this.items.length, 1));
    }

    /** Shows what matches a text, or the first page if it is empty. */
    search(text) {
        this.text = text.trim();
        return this.#load([], null, 1);
    }

    /** Like `search`, but waits for a pause in the typing. */
    searchSoon(text) {
        const number = this.#loads += 1;
        this.text = text.trim();
        this.more.hidden = true;
        setTimeout(() => number === this.#loads && this.search(text).catch(showError), typingPauseMilliseconds);
    }

    /** A page may be empty although more follow. */
    async #load(kept, cursor, minNewItems) {
        const number = this.#loads += 1;
        const items = [...kept];
        let page;
        do {
            page = await (this.text ? this.#options.find(this.text) : this.#options.read(cursor));
            if (number !== this.#loads) return;
            items.push(...page.items);
            cursor = page.next_cursor ?? null;
        } while (cursor !== null && items.length < kept.length + minNewItems);
        [this.items, this.#cursor] = [items, cursor];
        this.more.hidden = cursor === null;
        this.status.textContent = page.truncated ? "There may be more matches. Keep typing to narrow them down."
            : this.text && items.length === 0 ? `Nothing matches “${this.text}”.` : "";
        this.#options.show(items);
    }
}
