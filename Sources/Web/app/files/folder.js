// A folder that is shown, and what is in it. It stays current by the changes that the feed reports.

import * as drive from "../core/drive.js";

/** A page is shown when the list has grown by this factor: each time all entries are sorted. */
const growth = 40;

export class Folder {
    /** The folder itself. */
    file;
    isComplete = false;
    #files = new Map();
    /** Changes that came while the folder was read. The listing may be older than they are. */
    #meanwhile = [];
    /** Counts the calls of `load`. An answer that comes after a later call is out of date. */
    #loads = 0;

    constructor(file) {
        this.file = file;
    }

    get files() {
        return [...this.#files.values()];
    }

    /** Reads what is in it. Calls back after the first page, which is seen at once, and now and then until the last. */
    async load(onPage, options) {
        let shownCount = 0;
        const files = new Map();
        const number = this.#loads += 1;
        const meanwhile = this.#meanwhile = [];
        for await (const page of drive.pagesOf(this.file, options)) {
            if (number !== this.#loads) return;
            for (const file of page.files) files.set(file.id, file);
            const isLast = page.next_cursor === null;
            // Until all is read again, what was known before stays in sight.
            if (!isLast && (this.isComplete || files.size < shownCount * growth)) continue;
            shownCount = files.size;
            this.#files = files;
            this.isComplete ||= isLast;
            this.#apply(meanwhile);
            onPage();
        }
        this.#meanwhile = [];
    }

    /**
     * Takes changes of any drive.
     *
     * @returns whether entries have changed (`isChanged`), whether the folder itself has another name or
     * place or is gone (`isMoved`), and whether other folders have changed (`isChangedElsewhere`)
     */
    apply(changes) {
        this.#meanwhile.push(...changes);
        return this.#apply(changes);
    }

    #apply(changes) {
        const found = {isChanged: false, isChangedElsewhere: false, isMoved: false};
        for (const change of changes) {
            const id = change.file?.id ?? change.id;
            const parent = change.file?.parent_id ?? change.parent_id;
            if (driveOf(id) !== driveOf(this.file.id)) continue;
            if (id === this.file.id) {
                found.isMoved ||= change.kind === "left" || change.file.name !== this.file.name
                    || BigInt(change.file.change) > BigInt(this.file.change) && parent !== this.file.parent_id;
            } else if (change.kind === "left" || parent !== this.file.id) {
                found.isChangedElsewhere ||= parent !== this.file.id;
                found.isChanged = this.#drop(id, change.file) || found.isChanged;
            } else {
                found.isChanged = this.#take(change.file) || found.isChanged;
            }
        }
        return found;
    }

    /** Removes an entry that was deleted, or that is now `moved` in another folder. */
    #drop(id, moved) {
        const known = this.#files.get(id);
        if (!known || moved && BigInt(known.change) >= BigInt(moved.change)) return false;
        return this.#files.delete(id);
    }

    #take(file) {
        const known = this.#files.get(file.id);
        if (known && BigInt(known.change) >= BigInt(file.change)) return false;
        // Changes know neither the names of the folders above nor the user's role.
        this.#files.set(file.id, {...file, path: `${this.file.path}/${file.name}`, role: this.file.role});
        return true;
    }
}

function driveOf(id) {
    return id.split(":")[0];
}
