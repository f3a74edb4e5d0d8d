// Records files that were queued but not uploaded when a tab closed. The server knows only uploads that have started,
// and a new tab can't read the files until the user chooses them again.

import {unsentKey} from "../core/storage.js";

const writeDelayMilliseconds = 3_000;
const maxGroups = 20;
const maxRecords = 10;

/** One tab's record of dropped folders and their remaining file counts. A Web Lock shows that the tab is alive. */
export class UnsentRecord {
    #id = crypto.randomUUID();
    #username;
    #readGroups;
    /** @type {number | null} */
    #timer = null;
    /** @type {((value?: unknown) => void) | null} */
    #release = null;
    #lifetime = new AbortController();

    /** @param readGroups returns `{folder, root, name, count, isWhole}` for each dropped folder */
    constructor(username, readGroups) {
        this.#username = username;
        this.#readGroups = readGroups;
        addEventListener("pagehide", () => this.#write(), {signal: this.#lifetime.signal});
    }

    writeSoon() {
        if (this.#lifetime.signal.aborted) return;
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#write();
        }, writeDelayMilliseconds);
    }

    /** Leaves the record for the same user's next tab. */
    close() {
        this.#write();
        clearTimeout(this.#timer);
        this.#lifetime.abort();
        this.#release?.();
    }

    #write() {
        const groups = this.#readGroups().slice(0, maxGroups);
        const records = readRecords();
        const others = records.filter(({id}) => id !== this.#id);
        if (groups.length > 0) {
            this.#acquireLock();
            others.push({id: this.#id, username: this.#username, groups});
        } else if (others.length === records.length) return;
        writeRecords(others);
    }

    #acquireLock() {
        if (this.#release) return;
        const isOver = new Promise(resolve => { this.#release = resolve; });
        navigator.locks.request(lockName(this.#id), () => isOver).catch(() => {});
    }
}

/** Returns the groups of files that closed tabs left for a user. */
export async function unsentGroups(username) {
    const {held = []} = await navigator.locks.query();
    const busy = new Set(held.map(({name}) => name));
    return readRecords().filter(record => record.username === username && !busy.has(lockName(record.id)))
        .flatMap(({id, groups}) => groups.map(group => ({...group, recordID: id})));
}

export function forgetGroup({recordID, folder, root}) {
    const records = readRecords();
    const record = records.find(({id}) => id === recordID);
    if (!record) return;
    record.groups = record.groups.filter(group => group.folder.id !== folder.id || group.root !== root);
    writeRecords(records.filter(({groups}) => groups.length > 0));
}

function lockName(id) {
    return `holdfast-unsent-${id}`;
}

function readRecords() {
    return JSON.parse(localStorage.getItem(unsentKey) ?? "[]");
}

function writeRecords(records) {
    if (records.length === 0) localStorage.removeItem(unsentKey);
    else localStorage.setItem(unsentKey, JSON.stringify(records.slice(-maxRecords)));
}
