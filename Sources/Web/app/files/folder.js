// The model of the current folder and its children, kept up to date by the change feed.

import * as drive from "../api/drive.js";

/** While loading, render only when the list has grown by this factor, because each render sorts all of it. */
const growth = 40;

export class Folder {
    file;
    isComplete = false;
    #files = new Map();
    /**
     * Changes that arrived during loading. They may be newer than the listing. Null after loading.
     *
     * @type {unknown[] | null}
     */
    #pendingChanges = null;
    /** Counts calls of `load`, to discard the responses of earlier ones. */
    #loads = 0;

    /** @param {Item} file */
    constructor(file) {
        this.file = file;
    }

    get files() {
        return [...this.#files.values()];
    }

    /** Loads the children. Calls `onPage` after the first page, after the last, and occasionally in between. */
    async load(onPage, options) {
        let shownCount = 0;
        const files = new Map();
        const number = this.#loads += 1;
        const pendingChanges = this.#pendingChanges = [];
        for await (const page of drive.pagesOf(this.file, options)) {
            if (number !== this.#loads) return;
            for (const file of page.files) files.set(file.id, file);
            const isLast = page.next_cursor === null;
            // On a reload, keep the old listing until the new one is complete.
            if (!isLast && (this.isComplete || files.size < shownCount * growth)) continue;
            shownCount = files.size;
            this.#files = files;
            this.isComplete ||= isLast;
            this.#apply(pendingChanges);
            onPage();
        }
        if (number === this.#loads) this.#pendingChanges = null;
    }

    /**
     * Applies changes, ignoring those of other drives.
     *
     * @returns whether children changed (`isChanged`), whether the folder itself was renamed, moved or deleted
     * (`isMoved`), and whether other folders changed (`isChangedElsewhere`)
     */
    apply(changes) {
        this.#pendingChanges?.push(...changes);
        return this.#apply(changes);
    }

    #apply(changes) {
        const found = {isChanged: false, isChangedElsewhere: false, isMoved: false};
        for (const change of changes) {
            const id = change.file?.id ?? change.id;
            const parent = change.file?.parent_id ?? change.parent_id;
            if (drive.driveOf({id}) !== drive.driveOf(this.file)) continue;
            if (id === this.file.id) {
                found.isMoved ||= change.kind === "left" || change.file.name !== this.file.name
                    || BigInt(change.file.change) > BigInt(this.file.change) && parent !== this.file.parent_id;
            } else if (change.kind === "left" || parent !== this.file.id) {
                found.isChangedElsewhere ||= parent !== this.file.id;
                found.isChanged = this.#drop(id, change.file) || found.isChanged;
            } else {
                found.isChanged = this.#upsert(change.file) || found.isChanged;
            }
        }
        return found;
    }

    /** Removes a child that was deleted, or `moved` to another folder. */
    #drop(id, moved) {
        const known = this.#files.get(id);
        if (!known || moved && BigInt(known.change) >= BigInt(moved.change)) return false;
        return this.#files.delete(id);
    }

    /** @param {Item} file */
    #upsert(file) {
        const known = this.#files.get(file.id);
        // Unlocking a file doesn't advance its change number.
        const isUnlocked = file.locked_by === null && known?.change === file.change;
        if (known && BigInt(known.change) >= BigInt(file.change) && !isUnlocked) return false;
        // Changes include neither the path, nor the user's role, nor whether the file is shared or locked.
        const marks = known && {shared: known.shared, has_links: known.has_links};
        const lock = known?.locked_by && {locked_by: known.locked_by};
        this.#files.set(file.id, {
            ...lock, ...file, ...marks, path: `${this.file.path}/${file.name}`, role: this.file.role,
        });
        return true;
    }
}
