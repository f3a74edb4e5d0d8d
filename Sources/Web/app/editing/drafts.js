// Unsaved text in the browser's storage. Each open editor writes its own key, so two tabs never overwrite each other.
//
// A draft is rewritten several times a second. So that of a long text has only the changes since a *snapshot*, which is
// a whole draft under a second key. A snapshot alone is no draft, and may outlast a save, since the typing usually goes on.

import {applyChanges} from "./changes.js";

const prefixOf = (/** @type {string} */ user) => `holdfast.draft/${encodeURIComponent(user)}/`;
const snapshotSuffix = "/snapshot";
/** A text of this many UTF-16 units gets a snapshot, and a new one once its draft has grown by as many. */
const longLength = 16_384;

/** @param {string} user @param {Storage} storage */
function keysOf(user, storage) {
    return Array.from({length: storage.length}, (_, index) => storage.key(index) ?? "").filter(key => key.startsWith(prefixOf(user)));
}

/**
 * Returns where drafts are kept. A visitor has no sign-out that would remove them, and theirs contain the link's secret.
 * So they stay in the tab, where they survive a reload but don't reach the browser's next user.
 *
 * @param {string} user empty for a link's visitor
 */
export function draftStorage(user) {
    return user === "" ? sessionStorage : localStorage;
}

/**
 * @param {string} user empty for a link's visitor
 * @param {Storage} storage
 * @returns {Editing.Draft[]}
 */
export function listDrafts(user, storage = localStorage) {
    return keysOf(user, storage).filter(key => !key.endsWith(snapshotSuffix)).flatMap(key => {
        try {
            const {changes, ...draft} = JSON.parse(storage.getItem(key) ?? "");
            if (changes) {
                const {snapshot, state} = JSON.parse(storage.getItem(key + snapshotSuffix) ?? "");
                Object.assign(draft, {text: applyChanges(snapshot, changes), state});
            }
            return typeof draft.text === "string" ? [{...draft, key}] : [];
        } catch {
            return [];
        }
    });
}

/** @param {string} user */
export function removeDrafts(user, storage = localStorage) {
    for (const key of keysOf(user, storage)) storage.removeItem(key);
}

/** The drafts of one user for one file. */
export class Drafts {
    #storage;
    #server;
    /** @type {{key: string, epoch: string, text: string, stateVector: Uint8Array, maxLength: number} | null} The last one written. */
    #snapshot = null;

    /** @param {Storage} storage @param {Editing.Server} server */
    constructor(storage, server) {
        [this.#storage, this.#server] = [storage, server];
        // A tab may have crashed just after a save. One that is still open writes its snapshot again.
        for (const key of keysOf(server.user, storage)) {
            if (key.endsWith(snapshotSuffix) && storage.getItem(key.slice(0, -snapshotSuffix.length)) === null) storage.removeItem(key);
        }
    }

    list() {
        const {user, id, formerID = id} = this.#server;
        return listDrafts(user, this.#storage).filter(({file}) => file === id || file === formerID);
    }

    keyOf(id) {
        return prefixOf(this.#server.user) + id;
    }

    /**
     * Returns false if the storage is full. The text matters most, so it is then tried without its state.
     *
     * @param {{key: string, text: string, epoch?: string, etag?: string, state?: string}} draft
     */
    write({key, ...draft}) {
        const isWritten = [draft, {text: draft.text}].some(fields => this.#set(key, fields));
        if (isWritten) this.#storage.removeItem(key + snapshotSuffix);
        return isWritten;
    }

    /**
     * Like `write` for an editor's current text and state, but the cost follows what has changed.
     *
     * @param {{key: string, etag: string}} draft
     * @param {import("./shared-text.js").SharedText} shared
     */
    update({key, ...draft}, shared) {
        const {text, epoch} = shared;
        if (text.length < longLength) return this.write({key, ...draft, text, epoch, state: toBase64(shared.encode())});
        const [last, changes] = [this.#snapshot, shared.trackedChanges];
        const hasSnapshot = last?.key === key && last.epoch === epoch
            && keysOf(this.#server.user, this.#storage).includes(key + snapshotSuffix);
        // If a peer's update splits a surrogate pair, Yjs replaces the halves without reporting that.
        if (hasSnapshot && changes && applyChanges(last.text, changes) === text) {
            const since = {changes, update: toBase64(shared.encode(last.stateVector))};
            if (JSON.stringify(since).length <= last.maxLength) return this.#set(key, {...draft, epoch, ...since});
        }
        const state = toBase64(shared.encode());
        if (![{snapshot: text, state}, {snapshot: text}].some(fields => this.#set(key + snapshotSuffix, fields))) {
            return this.write({key, text});
        }
        // Every update repeats all deletions.
        const {stateVector} = shared;
        this.#snapshot = {key, epoch, text, stateVector, maxLength: longLength + 2 * shared.encode(stateVector).length};
        shared.trackedChanges = [];
        if (this.#set(key, {...draft, epoch, changes: []})) return true;
        // Earlier changes would garble the new snapshot.
        this.remove({key});
        return this.write({key, text});
    }

    /** @param {string} key @param {object} fields */
    #set(key, fields) {
        try {
            this.#storage.setItem(key, JSON.stringify({...fields, file: this.#server.id, name: this.#server.name}));
            return true;
        } catch {
            return false;
        }
    }

    /**
     * With `text`, a draft that its tab has changed since stays.
     *
     * @param {{key: string, text?: string}} draft
     */
    remove({key, text}, {keepsSnapshot = false} = {}) {
        if (text !== undefined && !this.list().some(draft => draft.key === key && draft.text === text)) return;
        this.#storage.removeItem(key);
        if (!keepsSnapshot) this.#storage.removeItem(key + snapshotSuffix);
    }
}

/** @param {Uint8Array} bytes */
export function toBase64(bytes) {
    let binary = "";
    for (let start = 0; start < bytes.length; start += 8_192) {
        binary += String.fromCharCode(...bytes.subarray(start, start + 8_192));
    }
    return btoa(binary);
}

/** Returns no bytes for what isn't Base64. */
export function fromBase64(text) {
    try {
        const binary = atob(text);
        const bytes = new Uint8Array(binary.length);
        for (let index = 0; index < bytes.length; index += 1) bytes[index] = binary.charCodeAt(index);
        return bytes;
    } catch {
        return new Uint8Array();
    }
}
