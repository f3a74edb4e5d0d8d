// What this browser remembers of files that were chosen, and not sent because the tab was closed. The server only knows
// uploads that have begun, and a page can't read the files again.

import {unsentKey} from "../core/remembered.js";

const pauseMilliseconds = 3_000;
/** Notes are small, and there are few of them. */
const mostGroups = 20;
const mostNotes = 10;

/**
 * The note of one tab. It names the folders that were dropped, and how many of their files are left. A lock shows other
 * tabs that this one is still sending.
 */
export class UnsentNote {
    #id = crypto.randomUUID();
    #username;
    #readGroups;
    #timer = null;
    #release = null;
    #ending = new AbortController();

    /** @param readGroups returns `{folder, root, name, count, isWhole}` for each folder that was dropped */
    constructor(username, readGroups) {
        this.#username = username;
        this.#readGroups = readGroups;
        addEventListener("pagehide", () => this.#write(), {signal: this.#ending.signal});
    }

    writeSoon() {
        if (this.#ending.signal.aborted) return;
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#write();
        }, pauseMilliseconds);
    }

    /** Leaves the note to the next page of the same user. */
    close() {
        this.#write();
        clearTimeout(this.#timer);
        this.#ending.abort();
        this.#release?.();
    }

    #write() {
        const groups = this.#readGroups().slice(0, mostGroups);
        const notes = readNotes();
        const others = notes.filter(({id}) => id !== this.#id);
        if (groups.length > 0) {
            this.#hold();
            others.push({id: this.#id, username: this.#username, groups});
        } else if (others.length === notes.length) return;
        keepNotes(others);
    }

    #hold() {
        if (this.#release) return;
        const isOver = new Promise(resolve => { this.#release = resolve; });
        navigator.locks.request(lockName(this.#id), () => isOver).catch(() => {});
    }
}

/** What closed tabs had yet to send for a user. */
export async function unsentGroups(username) {
    const {held} = await navigator.locks.query();
    const busy = new Set(held.map(({name}) => name));
    return readNotes().filter(note => note.username === username && !busy.has(lockName(note.id)))
        .flatMap(({id, groups}) => groups.map(group => ({...group, noteID: id})));
}

export function forgetGroup({noteID, folder, root}) {
    const notes = readNotes();
    const note = notes.find(({id}) => id === noteID);
    if (!note) return;
    note.groups = note.groups.filter(group => group.folder.id !== folder.id || group.root !== root);
    keepNotes(notes.filter(({groups}) => groups.length > 0));
}

function lockName(id) {
    return `holdfast-unsent-${id}`;
}

function readNotes() {
    return JSON.parse(localStorage.getItem(unsentKey) ?? "[]");
}

function keepNotes(notes) {
    if (notes.length === 0) localStorage.removeItem(unsentKey);
    else localStorage.setItem(unsentKey, JSON.stringify(notes.slice(-mostNotes)));
}
