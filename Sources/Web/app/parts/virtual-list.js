// Shows a long list with a true scroll bar, and makes only the rows that are in sight.

const rowsBeyondSight = 8;
/** So many rows stay in sight below the one that the keyboard is at. Notices may cover the last ones. */
const rowsBelow = 2;

/**
 * Style sheets decide how large the entries are. The custom property `--row` of the body is their height in pixels. If
 * there is a `--tile`, as many entries are side by side as are at least so wide.
 */
export class VirtualList {
    #scroller;
    #body;
    #makeRow;
    #number;
    #items = [];
    /** The rows that exist, by the ids of their entries. */
    #rows = new Map();
    #isWaiting = false;

    /**
     * `makeRow(item)` returns an element, which stays as long as its entry is the same object.
     * `number(row, index, count)` tells screen readers its place.
     */
    constructor(scroller, body, makeRow, number) {
        this.#scroller = scroller;
        this.#body = body;
        this.#makeRow = makeRow;
        this.#number = number;
        scroller.addEventListener("scroll", () => this.#renderSoon(), {passive: true});
        new ResizeObserver(() => this.#renderSoon()).observe(scroller);
    }

    get items() {
        return this.#items;
    }

    get rowHeight() {
        return this.#numberOf("--row") || 48;
    }

    /** How many entries are side by side. */
    get columns() {
        const width = this.#numberOf("--tile");
        return width ? Math.max(1, Math.floor(this.#body.clientWidth / width)) : 1;
    }

    #numberOf(property) {
        return parseFloat(getComputedStyle(this.#body).getPropertyValue(property));
    }

    get rowsInSight() {
        return Math.max(1, Math.floor(this.#heightInSight / this.rowHeight));
    }

    show(items) {
        this.#items = items;
        this.render();
    }

    /** Makes all rows again. */
    remake() {
        this.#rows = new Map();
        this.#body.replaceChildren();
        this.render();
    }

    rowOf(id) {
        return this.#rows.get(id)?.row ?? null;
    }

    /** Calls back for each row that exists. */
    forEachRow(callback) {
        for (const {row, item, index} of this.#rows.values()) callback(row, item, index);
    }

    scrollTo(index) {
        const top = Math.floor(index / this.columns) * this.rowHeight;
        const bottom = top + (1 + rowsBelow) * this.rowHeight - this.#heightInSight;
        const {scrollTop} = this.#scroller;
        if (top < scrollTop) this.#scroller.scrollTop = top;
        else if (bottom > scrollTop) this.#scroller.scrollTop = bottom;
        this.render();
    }

    render() {
        const {rowHeight: height, columns} = this;
        this.#body.style.height = `${Math.ceil(this.#items.length / columns) * height}px`;
        const {scrollTop} = this.#scroller;
        const first = Math.max(0, Math.floor(scrollTop / height) - rowsBeyondSight) * columns;
        const end = (Math.ceil((scrollTop + this.#heightInSight) / height) + rowsBeyondSight) * columns;
        const old = this.#rows;
        this.#rows = new Map();
        this.#items.slice(first, end).forEach((item, offset) => {
            this.#place(item, first + offset, {height, columns}, old.get(item.id));
        });
        for (const [id, {row}] of old) {
            if (this.#rows.get(id)?.row !== row) row.remove();
        }
        this.#order();
    }

    #place(item, index, {height, columns}, known) {
        const isSame = known?.item === item || known?.row.dataset.keep !== undefined;
        const row = isSame ? known.row : this.#makeRow(item);
        this.#number(row, index, this.#items.length);
        row.style.width = `${100 / columns}%`;
        row.style.transform = `translate(${index % columns * 100}%, ${Math.floor(index / columns) * height}px)`;
        // A row that was kept is made again when it need not be kept any more.
        this.#rows.set(item.id, {row, item: isSame ? known.item : item, index});
    }

    /** Readers of the page's elements find the rows in their order. */
    #order() {
        let next = this.#body.firstElementChild;
        for (const {row} of this.#rows.values()) {
            if (row === next) next = next.nextElementSibling;
            else this.#body.insertBefore(row, next);
        }
    }

    /** The rows begin below a head that stays in place. */
    get #heightInSight() {
        return this.#scroller.clientHeight - this.#body.offsetTop;
    }

    #renderSoon() {
        if (this.#isWaiting) return;
        this.#isWaiting = true;
        requestAnimationFrame(() => {
            this.#isWaiting = false;
            this.render();
        });
    }
}
