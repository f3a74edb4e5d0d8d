// A grid whose items the search box filters, and whose headers sort them.

import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkTo, navigate} from "../core/route.js";
import {matching, nextOrder, sorted} from "../files/sorting.js";
import {Grid} from "./grid.js";

/** A search reads at most this many further pages by itself. */
const maxPagesPerSearch = 10;

/**
 * A view offers it to the search box as its `searchTarget`.
 *
 * @template {Sortable} T
 */
export class SearchableList {
    /** @type {Grid<T>} */
    grid;
    searchLabel;
    /** The number of matches, for above the grid. */
    status = element("p", {class: "search-status", "aria-live": "polite"});
    /** The visible items, in order. @type {T[]} */
    shown = [];
    #options;
    #order;
    /** @type {T[]} */
    #items = [];
    #isComplete = false;
    #note = "";
    #text = "";
    #isLoading = false;

    /** @param {SearchableListOptions<T>} options */
    constructor(options) {
        this.#options = options;
        this.#order = options.order;
        this.searchLabel = options.searchLabel;
        this.grid = new Grid({...options, onSort: key => {
            this.#order = nextOrder(this.#order, key);
            this.#refresh();
        }});
    }

    /**
     * @param {T[]} items
     * @param {{isComplete?: boolean, note?: string}} options `note` says what a search doesn't cover
     */
    show(items, {isComplete = true, note = ""} = {}) {
        [this.#items, this.#isComplete, this.#note] = [items, isComplete, note];
        this.#refresh();
    }

    /** @param {string} text */
    find(text) {
        this.#text = text.trim();
        this.grid.element.scrollTop = 0;
        this.#refresh();
        if (this.#options.loadMore && !this.#isLoading) this.#loadRest(this.#options.loadMore);
    }

    /** Enter stays in a list with its own label, unless that has nothing to search. */
    submitSearch() {
        const isEmpty = this.#isComplete && this.#items.length === 0;
        if (this.#text !== "" && (!this.searchLabel || isEmpty)) navigate(linkTo("search", this.#text));
        else this.leaveSearch();
    }

    leaveSearch() {
        this.grid.element.focus();
        if (this.shown.length > 0) this.grid.reveal(this.shown[0]);
    }

    /** @param {() => Promise<unknown>} loadMore */
    async #loadRest(loadMore) {
        this.#isLoading = true;
        try {
            for (let pages = 0; pages < maxPagesPerSearch && this.#text && !this.#isComplete; pages += 1) await loadMore();
        } catch {
            this.status.append(element("strong", {}, " Couldn’t search the rest. Try again later."));
        } finally {
            this.#isLoading = false;
        }
    }

    #refresh() {
        const [order, text] = [this.#order, this.#text];
        const found = matching(this.#items, text, this.#options.textOf);
        const sorts = this.#options.columns.find(({key}) => key === order?.key)?.sorts;
        this.shown = order ? sorted(found, order, typeof sorts === "function" ? sorts : undefined) : found;
        this.grid.show(this.shown);
        if (order) this.grid.showOrder(order.key, order.isDescending);
        this.status.replaceChildren(...text === "" ? [] : [
            `${format.count(found.length, "match", "matches")}${this.#isComplete ? "" : " so far"}. ${this.#note} `,
            this.#options.isPublic ? "" : element("a", {href: linkTo("search", text)}, `Search all files for “${text}”`)]);
        this.#options.onShow?.();
    }
}
