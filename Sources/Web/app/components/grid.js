// A table whose rows can be selected and opened by mouse, keyboard and touch.

import {element, icon, iconButton} from "../core/dom.js";
import {Selection} from "./selection.js";
import {VirtualList} from "./virtual-list.js";

/** @template {{id: string}} T */
export class Grid {
    element;
    selection = new Selection();
    #options;
    #list;
    #body;
    #headers = new Map();
    #pointer = "mouse";
    #selectAll = element("button", {type: "button", class: "select-all", role: "checkbox", "aria-label": "Select all",
        "aria-checked": "false", onclick: () => this.#toggleAll()}, icon("check"));

    /** @param {GridOptions<T>} options */
    constructor(options) {
        this.#options = options;
        this.#body = element("div", {role: "rowgroup", class: "rows"});
        this.element = element("div", {
            role: "grid", class: options.areTiles ? "grid tiles" : "grid", tabindex: 0, "aria-label": options.label,
            "aria-multiselectable": "true",
            "aria-colcount": options.columns.length + (options.onMenu ? 1 : 0),
            onkeydown: event => this.#handleKey(event),
            oncontextmenu: event => this.#openMenuByKey(event),
        }, this.#createHeader(), this.#body);
        this.element.classList.toggle("selectable", Boolean(options.onSelect));
        this.#body.addEventListener("pointerdown", event => { this.#pointer = event.pointerType; });
        this.#body.addEventListener("click", event => this.#click(event));
        this.#body.addEventListener("dblclick", event => this.#doubleClick(event));
        this.#body.addEventListener("contextmenu", event => this.#openMenu(event));
        this.#list = new VirtualList(this.element, this.#body, item => this.#createRow(item),
            // The header is the first row.
            (row, index) => row.setAttribute("aria-rowindex", index + 2), options);
    }

    /** @param {T[]} items */
    show(items) {
        this.selection.show(items);
        this.element.setAttribute("aria-rowcount", items.length + 1);
        this.#list.show(items);
        this.#renderSelection();
    }

    /** Marks the sort column. */
    showOrder(key, isDescending) {
        for (const [name, head] of this.#headers) {
            const order = isDescending ? "descending" : "ascending";
            head.setAttribute("aria-sort", name === key ? order : "none");
        }
    }

    get areTiles() {
        return this.element.classList.contains("tiles");
    }

    /** Switches between the list and the tile layout. */
    showTiles(areTiles) {
        this.element.classList.toggle("tiles", areTiles);
        this.#list.rebuild();
        this.#renderSelection();
    }

    /** @param {{id: string}} item */
    rowOf(item) {
        return this.#list.rowOf(item.id);
    }

    /**
     * Scrolls to an item and makes it the active one.
     *
     * @param {{id: string}} item
     */
    reveal(item) {
        const index = this.#list.items.findIndex(({id}) => id === item.id);
        if (index < 0) return;
        this.selection.activate(index);
        this.#list.scrollTo(index);
        this.#renderSelection();
    }

    clearSelection() {
        this.selection.clear();
        this.#renderSelection();
    }

    /** Selects only this item, or none if it isn't listed. */
    select(item) {
        const index = this.#list.items.findIndex(({id}) => id === item.id);
        if (index < 0) this.selection.clear();
        else this.selection.only(index);
        this.#renderSelection();
    }

    #toggleAll() {
        if (this.selection.isEmpty) this.selection.all();
        else this.selection.clear();
        this.element.focus({preventScroll: true});
        this.#renderSelection();
    }

    // Rendering

    #createHeader() {
        const cells = this.#options.columns.map(column => {
            const content = column.sorts
                ? element("button", {type: "button", onclick: () => this.#options.onSort?.(column.key)},
                    column.title, icon("arrow-up"))
                : column.title;
            const head = element("div",
                {role: "columnheader", class: `cell ${column.key}`, "aria-sort": column.sorts && "none"},
                content);
            if (column.sorts) this.#headers.set(column.key, head);
            return head;
        });
        if (this.#options.onSelect) cells[0].prepend(this.#selectAll);
        if (this.#options.onMenu) {
            cells.push(element("div", {role: "columnheader", class: "cell menu-cell"},
                element("span", {class: "visually-hidden"}, "Actions")));
        }
        return element("div", {role: "rowgroup", class: "head"},
            element("div", {role: "row", "aria-rowindex": 1, class: "row"}, cells));
    }

    #createRow(item) {
        const [name, ...others] = this.#options.columns;
        const isTile = this.areTiles;
        const preview = this.#options.preview(item, isTile ? "medium" : "small");
        const row = element("div", {role: "row", class: "row", id: rowID(item)},
            element("div", {role: "gridcell", class: `cell ${name.key}`},
                isTile && element("div", {class: "tile-preview"}, preview),
                this.#createSelectButton(item, !isTile && preview), name.cell(item)),
            others.map(column => element("div",
                {role: "gridcell", class: `cell ${column.key}`}, column.cell(item))));
        if (this.#options.onMenu) {
            row.append(element("div", {role: "gridcell", class: "cell menu-cell"},
                iconButton("more", `Actions for ${item.name}`, event => this.#openMenu(event),
                    {tabindex: -1, "aria-haspopup": "menu"})));
        }
        row.dataset.id = item.id;
        this.#options.decorate?.(row, item);
        this.#markRow(row, item);
        return row;
    }

    #createSelectButton(item, preview) {
        if (!this.#options.onSelect) return element("div", {class: "row-icon"}, preview);
        return element("button", {
            type: "button", class: "row-icon select-button", tabindex: -1, "aria-label": `Select ${item.name}`,
        }, preview, icon("check"));
    }

    #renderSelection() {
        this.#list.forEachRow((row, item) => this.#markRow(row, item));
        const active = this.selection.activeId;
        const isShown = active !== null && this.#list.rowOf(active) !== null;
        if (isShown) this.element.setAttribute("aria-activedescendant", rowID({id: active}));
        else this.element.removeAttribute("aria-activedescendant");
        const {size} = this.selection.ids;
        this.#selectAll.setAttribute("aria-checked", size > 0 && (size === this.#list.items.length || "mixed"));
        this.element.classList.toggle("selecting", size > 0);
        this.#options.onSelect?.(this.selection.items);
    }

    #markRow(row, item) {
        row.setAttribute("aria-selected", this.selection.ids.has(item.id));
        row.classList.toggle("active", this.selection.activeId === item.id);
    }

    // Mouse and touch

    #indexAt(target) {
        const id = target.closest("[role=row]")?.dataset.id;
        return id === undefined ? -1 : this.#list.items.findIndex(item => item.id === id);
    }

    #click(event) {
        const index = this.#indexAt(event.target);
        if (index < 0 || event.target.closest("input, .icon-button")) return;
        // Keep the focus on the grid, which handles all keys.
        this.element.focus({preventScroll: true});
        const isTouch = this.#pointer !== "mouse";
        const isLink = event.target.closest("a") !== null;
        const hasModifier = event.ctrlKey || event.metaKey || event.shiftKey;
        const toggles = event.target.closest(".select-button") !== null || (isTouch && !this.selection.isEmpty);
        if (isLink && !hasModifier && !toggles) return;
        event.preventDefault();
        if (event.shiftKey) this.selection.extendTo(index);
        else if (toggles || hasModifier) this.selection.toggle(index);
        else if (isTouch || event.target.closest(".tile-preview")) this.#open(index);
        else this.selection.only(index);
        this.#renderSelection();
    }

    #doubleClick(event) {
        const index = this.#indexAt(event.target);
        if (index >= 0 && !event.target.closest("a, button, input")) this.#open(index);
    }

    /** Opens an item like a click on its name, or opens its menu if it has no link. */
    #open(index) {
        this.#list.scrollTo(index);
        const row = this.#list.rowOf(this.#list.items[index].id);
        row.querySelector("a, .menu-cell button")?.click();
    }

    /** Handles the context menu key, whose event targets the focused grid instead of a row. */
    #openMenuByKey(event) {
        const index = this.selection.activeIndex;
        const rightButton = 2;
        if (event.target !== this.element || event.button === rightButton || index < 0) return;
        event.preventDefault();
        this.#list.scrollTo(index);
        this.#list.rowOf(this.#list.items[index].id).querySelector(".menu-cell button")?.click();
    }

    #openMenu(event) {
        const index = this.#indexAt(event.target);
        if (index < 0 || !this.#options.onMenu || event.target.closest("input")) return;
        event.preventDefault();
        event.stopPropagation();
        this.element.focus({preventScroll: true});
        const item = this.#list.items[index];
        // Without `onSelect`, a menu is for one item, even if Ctrl+A has highlighted all.
        const isSelected = Boolean(this.#options.onSelect) && this.selection.ids.has(item.id);
        if (event.type === "click") {
            this.#options.onMenu(isSelected ? this.selection.items : [item], event.currentTarget);
            return;
        }
        // A long press selects.
        const isTouch = this.#pointer !== "mouse";
        if (isTouch) this.selection.toggle(index);
        else if (!isSelected) this.selection.only(index);
        this.#renderSelection();
        if (!isTouch) this.#options.onMenu(this.selection.items, {x: event.clientX, y: event.clientY});
    }

    // Keyboard

    #handleKey(event) {
        if (event.target !== this.element) return;
        const step = this.#stepOf(event.key);
        if (step !== null && this.#list.items.length > 0) {
            this.#moveBy(step, event);
        } else if (event.key === " " && this.selection.activeIndex >= 0) {
            this.selection.toggle(this.selection.activeIndex);
        } else if (event.key === "a" && (event.ctrlKey || event.metaKey)) {
            this.selection.all();
        } else if (event.key === "Escape" && !this.selection.isEmpty) {
            this.selection.clear();
        } else if (event.key === "Enter" && this.selection.activeIndex >= 0) {
            this.#open(this.selection.activeIndex);
        } else {
            this.#options.onKey?.(event, this.selection.itemsForKeys);
            return;
        }
        event.preventDefault();
        this.#renderSelection();
    }

    #stepOf(key) {
        const {columns} = this.#list;
        const page = this.#list.visibleRows * columns;
        const steps = {ArrowDown: columns, ArrowUp: -columns, PageDown: page, PageUp: -page,
            Home: -Infinity, End: Infinity, ...(columns > 1 && {ArrowRight: 1, ArrowLeft: -1})};
        return steps[key] ?? null;
    }

    #moveBy(step, event) {
        const last = this.#list.items.length - 1;
        const {activeIndex} = this.selection;
        const index = activeIndex < 0 && step < Infinity ? 0 : Math.min(last, Math.max(0, activeIndex + step));
        if (event.shiftKey) this.selection.extendTo(index);
        else this.selection.only(index);
        this.#list.scrollTo(index);
    }
}

function rowID(item) {
    return `row-${item.id}`;
}
