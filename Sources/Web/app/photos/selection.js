// The selected photos. Unlike in a list, a range may include photos that must be loaded first.

import {dayOf} from "./dates.js";

export class PhotoSelection {
    #files = new Map();
    /**
     * Where a range begins: `{file, added}`, the latter being the photos that the last range has added.
     *
     * @type {{file: Photo, added: Photo[]} | null}
     */
    #anchor = null;
    /** Counts the user's actions, so that a slow range doesn't overrule a later one. */
    #turn = 0;
    #loadDays;
    #onChange;

    /** @param loadDays like `Library.ofDays` */
    constructor(loadDays, onChange) {
        this.#loadDays = loadDays;
        this.#onChange = onChange;
    }

    get files() {
        return [...this.#files.values()];
    }

    get isEmpty() {
        return this.#files.size === 0;
    }

    /** @param {Photo} photo */
    has({id}) {
        return this.#files.has(id);
    }

    /** @param {Photo[]} files */
    toggle(files) {
        this.#turn += 1;
        this.#anchor = files.length > 0 ? {file: files[0], added: []} : null;
        if (files.every(file => this.has(file))) this.remove(files);
        else this.#add(files);
    }

    async toggleDay(day) {
        this.toggle(await this.#loadDays(day));
    }

    /**
     * Selects the range from the last toggled photo, or else from `start`.
     *
     * @param {Photo} file
     */
    async extendTo(file, start = file) {
        if (this.isEmpty || !this.#anchor) this.toggle([start]);
        const [turn, anchor] = [this.#turn += 1, this.#anchor];
        if (!anchor) return;
        const files = await this.#loadDays(dayOf(anchor.file), dayOf(file));
        if (turn !== this.#turn) return;
        const ends = [anchor.file, file].map(end => files.findIndex(({id}) => id === end.id));
        const range = ends.includes(-1) ? [file] : files.slice(Math.min(...ends), Math.max(...ends) + 1);
        for (const {id} of anchor.added) this.#files.delete(id);
        anchor.added = range.filter(each => !this.has(each));
        this.#add(range);
    }

    /**
     * Follows renames and new dates.
     *
     * @param {Photo[]} files
     */
    update(files) {
        const selected = files.filter(file => this.has(file));
        for (const file of selected) this.#files.set(file.id, file);
    }

    /** @param {Photo[]} files */
    remove(files) {
        if (files.filter(({id}) => this.#files.delete(id)).length > 0) this.#onChange();
    }

    clear() {
        this.toggle(this.files);
    }

    /** @param {Photo[]} files */
    #add(files) {
        for (const file of files) this.#files.set(file.id, file);
        this.#onChange();
    }
}
