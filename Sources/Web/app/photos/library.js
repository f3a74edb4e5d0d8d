// The photos of the timeline, newest first, in sections that load independently.

/** A year with more photos has a section for each month. */
const maxPhotosOfYear = 300;
const pageSize = {first: 300, later: 1_000};

/** A year or a month. Its `key`, such as "2015" or "2015-01", is a prefix of its photos' `taken_at`. */
class Section {
    /** Whether `files` predate the last refresh. They stay visible until their replacement has loaded. */
    isStale = true;
    /** @type {string | null} */
    #cursor = null;
    /** @type {Promise<void> | null} */
    #loading = null;
    #read;

    /** @param {Photo[]} files */
    constructor(key, count, files, read) {
        this.key = key;
        this.count = count;
        this.files = files;
        this.#read = read;
    }

    get isComplete() {
        return !this.isStale && !this.#cursor;
    }

    /** An estimate, because `count` includes equal photos in different drives. */
    get missing() {
        return this.isComplete ? 0 : Math.max(this.count - this.files.length, this.#cursor ? 1 : 0);
    }

    /** Replaces stale files, or adds the next page. */
    load() {
        return this.#loading ??= this.#loadPages().finally(() => { this.#loading = null; });
    }

    async #loadPages() {
        const [after, before] = [new Date(this.key), new Date(this.key)];
        before.setUTCMonth(after.getUTCMonth() + (this.key.includes("-") ? 1 : 12));
        let files = this.isStale ? [] : this.files;
        let cursor = this.#cursor;
        do {
            const limit = cursor ? pageSize.later : pageSize.first;
            const page = await this.#read("photos", {after: after.toISOString(), before: before.toISOString(), limit, cursor});
            files = files.concat(page.files);
            cursor = page.next_cursor;
        } while (cursor && files.length < this.files.length);
        this.#cursor = cursor;
        Object.assign(this, {files, isStale: false});
    }
}

/** Recognizes the copies that take the place of deleted photos, since equal content appears once. */
export class DeletedPhotos {
    /** The ID of the deleted file, by its content. */
    #ids = new Map();

    /** @param {Item[]} files */
    add(files) {
        for (const {id, content_hash: hash} of files) if (hash) this.#ids.set(hash, id);
    }

    /** @param {Item[]} files */
    forget(files) {
        for (const {content_hash: hash} of files) this.#ids.delete(hash);
    }

    /**
     * Returns each copy only once.
     *
     * @param {Photo[]} files
     */
    takeCopies(files) {
        const copies = files.filter(({id, content_hash: hash}) => (this.#ids.get(hash) ?? id) !== id);
        this.forget(copies);
        return copies;
    }
}

export class Library {
    sections = [];
    #read;

    /** @param read `(path, query)` returns a document of the API */
    constructor(read) {
        this.#read = read;
    }

    /** Reloads the counts, which makes all sections stale. Returns `{unavailable, indexing}`. */
    async refresh() {
        const {months, ...status} = await this.#read("photos/months", {});
        const sum = keyOf => months.reduce((sums, {month, count}) =>
            sums.set(keyOf(month), (sums.get(keyOf(month)) ?? 0) + count), new Map());
        const yearOf = key => key.slice(0, 4);
        const years = sum(yearOf);
        const counts = sum(month => years.get(yearOf(month)) > maxPhotosOfYear ? month : yearOf(month));
        this.sections = [...counts].map(([key, count]) => {
            const old = this.sections.filter(other => key.startsWith(other.key) || other.key.startsWith(key));
            const files = old.flatMap(({files}) => files).filter(file => file.taken_at.startsWith(key));
            return new Section(key, count, files, this.#read);
        });
        return status;
    }

    /** The photos that are loaded without a gap around one photo, or none if it isn't loaded. */
    around(id) {
        let run = [];
        for (const section of this.sections) {
            run = run.concat(section.files);
            if (section.missing === 0 && section !== this.sections.at(-1)) continue;
            if (run.some(file => file.id === id)) break;
            run = [];
        }
        return run;
    }

    /** Loads and returns all photos from one day to another. */
    async ofDays(one, other = one) {
        const [oldest, newest] = [one, other].sort();
        const isWithin = text => text >= oldest.slice(0, text.length) && text.slice(0, newest.length) <= newest;
        const sections = this.sections.filter(({key}) => isWithin(key));
        for (const section of sections) {
            while (section.isStale || !(section.isComplete || section.files.at(-1)?.taken_at < oldest)) await section.load();
        }
        return sections.flatMap(({files}) => files).filter(file => isWithin(file.taken_at));
    }
}
