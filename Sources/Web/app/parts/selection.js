// Which entries of a list are selected, and which one the keyboard is at.

/** Entries are known by their ids, so a selection survives sorting, filtering and changes. */
export class Selection {
    ids = new Set();
    /** Where the keyboard is, and where a range begins. */
    activeId = null;
    #anchorId = null;
    #items = [];

    get isEmpty() {
        return this.ids.size === 0;
    }

    get items() {
        return this.#items.filter(item => this.ids.has(item.id));
    }

    /** What a key acts on: the selected entries, or the one that the keyboard is at. */
    get itemsForKeys() {
        return this.#items.filter(item => this.isEmpty ? item.id === this.activeId : this.ids.has(item.id));
    }

    get activeIndex() {
        return this.#indexOf(this.activeId);
    }

    /** Takes the entries that are shown now, and drops the others. */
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

    /** Moves the keyboard there, and selects nothing. */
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

    /** Selects everything from where the range began to here. */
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
