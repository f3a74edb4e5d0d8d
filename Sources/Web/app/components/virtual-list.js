// A long list that renders only the visible rows.

const overscanPixels = 400;
/** The space to keep below the active row, because the selection bar and toasts cover the bottom of the list. */
const pixelsBelow = 96;

/**
 * Sizes come from CSS custom properties of the body: `--row` is the row height in pixels, and the optional `--tile` is
 * the minimum width of an item in a multi-column layout.
 */
export class VirtualList {
    #scroller;
    #scrollsWithPage;
    #body;
    #createRow;
    #number;
    #items = [];
    /** The rendered rows by item ID. */
    #rows = new Map();
    #isScheduled = false;

    /**
     * `createRow(item)` returns an element, which is reused while the item is the same object. `number(row, index,
     * count)` sets the row's ARIA position.
     */
    constructor(scroller, body, createRow, number, {scrollsWithPage = false} = {}) {
        this.#scrollsWithPage = scrollsWithPage;
        this.#scroller = scroller;
        this.#body = body;
        this.#createRow = createRow;
        this.#number = number;
        scroller.addEventListener("scroll", () => this.#renderSoon(), {passive: true});
        if (scrollsWithPage) for (const type of ["scroll", "resize"]) addEventListener(type, () => this.#renderSoon());
        new ResizeObserver(() => this.#renderSoon()).observe(scroller);
    }

    get items() {
        return this.#items;
    }

    get rowHeight() {
        return this.#numberOf("--row") || 48;
    }

    get columns() {
        const width = this.#numberOf("--tile");
        return width ? Math.max(1, Math.floor(this.#body.clientWidth / width)) : 1;
    }

    #numberOf(property) {
        return parseFloat(getComputedStyle(this.#body).getPropertyValue(property));
    }

    get visibleRows() {
        return Math.max(1, Math.floor(this.#viewportHeight / this.rowHeight));
    }

    show(items) {
        this.#items = items;
        this.render();
    }

    /** Discards and recreates all rows. */
    rebuild() {
        this.#rows = new Map();
        this.#body.replaceChildren();
        this.render();
    }

    rowOf(id) {
        return this.#rows.get(id)?.row ?? null;
    }

    /** Calls back for each rendered row. */
    forEachRow(callback) {
        for (const {row, item, index} of this.#rows.values()) callback(row, item, index);
    }

    scrollTo(index) {
        const top = Math.floor(index / this.columns) * this.rowHeight;
        const bottom = top + this.rowHeight + pixelsBelow - this.#viewportHeight;
        const scrollTop = this.#scrollTop;
        const scroller = this.#scrollsWithPage ? document.scrollingElement : this.#scroller;
        scroller.scrollTop += (top < scrollTop ? top : Math.max(bottom, scrollTop)) - scrollTop;
        this.render();
    }

    render() {
        const {rowHeight: height, columns} = this;
        this.#body.style.height = `${Math.ceil(this.#items.length / columns) * height}px`;
        const scrollTop = this.#scrollTop;
        const overscanRows = Math.ceil(overscanPixels / height);
        const first = Math.max(0, Math.floor(scrollTop / height) - overscanRows) * columns;
        const end = (Math.ceil((scrollTop + this.#viewportHeight) / height) + overscanRows) * columns;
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
        const row = isSame ? known.row : this.#createRow(item);
        this.#number(row, index, this.#items.length);
        row.style.width = `${100 / columns}%`;
        row.style.transform = `translate(${index % columns * 100}%, ${Math.floor(index / columns) * height}px)`;
        // Remember a kept row's old item, so that the row is recreated once it is released.
        this.#rows.set(item.id, {row, item: isSame ? known.item : item, index});
    }

    /** Keeps the DOM order equal to the visual order, for screen readers. */
    #order() {
        let next = this.#body.firstElementChild;
        for (const {row} of this.#rows.values()) {
            if (row === next) next = next.nextElementSibling;
            else this.#body.insertBefore(row, next);
        }
    }

    get #scrollTop() {
        return this.#scrollsWithPage ? -this.#scroller.getBoundingClientRect().top : this.#scroller.scrollTop;
    }

    /** Excludes the sticky header. */
    get #viewportHeight() {
        return (this.#scrollsWithPage ? innerHeight : this.#scroller.clientHeight) - this.#body.offsetTop;
    }

    #renderSoon() {
        if (this.#isScheduled) return;
        this.#isScheduled = true;
        requestAnimationFrame(() => {
            this.#isScheduled = false;
            this.render();
        });
    }
}
