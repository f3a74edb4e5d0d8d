// The selected items of a list, and the active one for keyboard navigation.

/** Tracks items by ID, so that the selection survives sorting, filtering and updates. */
export class Selection {
    ids = new Set();
    /** @type {string | null} The item that has the keyboard focus. */
    activeId = null;
    /** @type {string | null} */
    #anchorId = null;
    #items = [];

    get isEmpty() {
        return this.ids.size === 0;
    }

    get items() {
        return this.#items.filter(item => this.ids.has(item.id));
    }

    /** The targets of a keyboard shortcut: the selected items, or else the active one. */
    get itemsForKeys() {
        return this.#items.filter(item => this.isEmpty ? item.id === this.activeId : this.ids.has(item.id));
    }

    get activeIndex() {
        return this.#indexOf(this.activeId);
    }

    /** Sets the visible items, and deselects all others. */
    show(items) {
        const lastIndex = this.activeIndex;
        this.#items = items;
        if (this.ids.size > 0) {
            const shown = new Set(items.map(item => item.id));
            this.ids = new Set([...this.ids].filter(id => shown.has(id)));
        }
        if (this.activeId !== null && this.activeIndex < 0) {
            this.activeId = items[Math.min(lastIndex, items.length - 1)]?.id ?? null;
        }
    }

    /** Makes an item the active one and clears the selection. */
    activate(index) {
        this.clear();
        this.#begin(index);
    }

    only(index) {
        this.ids = new Set([this.#items[index].id]);
        this.#begin(index);
    }

    toggle(index) {
        const {id} = this.#items[index];
        if (!this.ids.delete(id)) this.ids.add(id);
        this.#begin(index);
    }

    /** Selects the range from the anchor to `index`. */
    extendTo(index) {
        const start = Math.max(0, this.#indexOf(this.#anchorId));
        const [first, last] = start < index ? [start, index] : [index, start];
        this.ids = new Set(this.#items.slice(first, last + 1).map(item => item.id));
        this.activeId = this.#items[index].id;
    }

    all() {
        this.ids = new Set(this.#items.map(item => item.id));
    }

    clear() {
        this.ids = new Set();
    }

    #begin(index) {
        this.activeId = this.#anchorId = this.#items[index].id;
    }

    #indexOf(id) {
        return id === null ? -1 : this.#items.findIndex(item => item.id === id);
    }
}
