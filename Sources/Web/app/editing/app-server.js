// Editing as a signed-in user.

import {readContent, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {edgeURL} from "../api/edges.js";
import {create, overwrite, readCurrent, readEncoding} from "../api/text-file.js";
import {ownDrivePath} from "../core/locations.js";
import {userKey} from "../core/storage.js";
import {decidedOrUTF8} from "../files/text-encoding.js";
import {openSession, requestMilliseconds, requestOf, socketAt, versionOf} from "./browser.js";

/** @param {Item} file */
export function editFile(file) {
    return openSession(new AppServer(file));
}

/** @implements {Editing.Server} */
class AppServer {
    user = localStorage.getItem(userKey) ?? "";
    /** Whether the cluster can only store the bytes, because its upgrade isn't confirmed. */
    #isPlain = false;

    /** @param {Item} file */
    constructor(file) {
        this.id = file.id;
        this.file = file;
    }

    get name() {
        return this.file.name;
    }

    /** @returns {Promise<Editing.Version>} */
    async read() {
        try {
            const [reply] = await Promise.all([send("GET", `files/${this.id}/text`), this.#updateFile()]);
            this.#isPlain = false;
            return versionOf(reply);
        } catch (error) {
            // An edge of release 0.2.0 doesn't know the path. If the file is gone, the plain read fails too.
            if (error.status !== 501 && error.status !== 404) throw error;
        }
        const {file, bytes, etag = ""} = await readCurrent(this.file);
        const encoding = bytes ? await decidedOrUTF8(readEncoding({id: this.id}), bytes, true) : null;
        [this.file, this.#isPlain] = [file, true];
        return {etag, id: etag, bytes: bytes ?? new Uint8Array(), encoding, state: new Uint8Array(), saveIDs: null};
    }

    /** @param {Editing.Save} save */
    async save(save) {
        if (this.#isPlain) {
            const {file, etag} = await overwrite(this.file, save.bytes, save.encoding, save.etag);
            this.file = file;
            return etag ?? "";
        }
        const {query, options} = requestOf(save);
        // The save's ID makes it safe to repeat at another edge.
        const {etag} = await readContent(`/v1/files/${this.id}/text?${query}`, response => response.json(),
            {...options, signal: AbortSignal.timeout(requestMilliseconds)});
        await this.#updateFile();
        return etag;
    }

    /** The folder may be gone, full or not ours to write to, but the user's own drive can still take the text. */
    async create(name, bytes, encoding) {
        const createIn = folder => create(folder, name, bytes, encoding).catch(error => {
            if (error.status !== 412) throw error;
        });
        await createIn(this.file.parent_id ?? ownDrivePath()).catch(error => {
            if (error.isTransient !== false) throw error;
            return createIn(ownDrivePath());
        });
    }

    connect() {
        return socketAt(edgeURL(`/v1/files/${this.id}/relay`));
    }

    /** Only the name and the details that the app shows depend on this, so a failure keeps the old ones. */
    async #updateFile() {
        this.file = await drive.get(this.id).catch(() => this.file);
    }
}
