// Unsaved text in the browser's storage. Each open editor writes its own key, so two tabs never overwrite each other.

const prefixOf = (/** @type {string} */ user) => `holdfast.draft/${encodeURIComponent(user)}/`;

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
    const keys = Array.from({length: storage.length}, (_, index) => storage.key(index) ?? "");
    return keys.filter(key => key.startsWith(prefixOf(user))).flatMap(key => {
        try {
            const draft = JSON.parse(storage.getItem(key) ?? "");
            return typeof draft.text === "string" ? [{...draft, key}] : [];
        } catch {
            return [];
        }
    });
}

/** @param {string} user */
export function removeDrafts(user, storage = localStorage) {
    for (const {key} of listDrafts(user, storage)) storage.removeItem(key);
}

/** The drafts of one user for one file. */
export class Drafts {
    #storage;
    #server;

    /** @param {Storage} storage @param {Editing.Server} server */
    constructor(storage, server) {
        [this.#storage, this.#server] = [storage, server];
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
        return [draft, {text: draft.text}].some(fields => {
            try {
                this.#storage.setItem(key, JSON.stringify({...fields, file: this.#server.id, name: this.#server.name}));
                return true;
            } catch {
                return false;
            }
        });
    }

    /** With `text`, a draft that its tab has changed since stays. @param {{key: string, text?: string}} draft */
    remove({key, text}) {
        if (text !== undefined && !this.list().some(draft => draft.key === key && draft.text === text)) return;
        this.#storage.removeItem(key);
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
        return Uint8Array.from(atob(text), character => character.charCodeAt(0));
    } catch {
        return new Uint8Array();
    }
}
