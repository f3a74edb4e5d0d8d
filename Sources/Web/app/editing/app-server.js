// Editing as a signed-in user.

import {Problem, readContent, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {edgeURL} from "../api/edges.js";
import {create, overwrite, readCurrent, readEncoding} from "../api/text-file.js";
import {ownDrivePath} from "../core/locations.js";
import {userKey} from "../core/storage.js";
import {decidedOrUTF8} from "../files/text-encoding.js";
import {openSession, requestMilliseconds, requestOf, socketAt, versionOf} from "./browser.js";

/** @param {Item} file */
export async function editFile(file) {
    const server = new AppServer(file);
    const session = await openSession(server);
    const follow = () => { if (!server.isSignedIn && session.status.isKept) session.closeForSignOut(); };
    // Capturing runs this before the app's own listener, which reloads the page.
    addEventListener("storage", follow, true);
    session.addEventListener("close", () => removeEventListener("storage", follow, true));
    return session;
}

/** @implements {Editing.Server} */
export class AppServer {
    user = localStorage.getItem(userKey) ?? "";
    /** Whether the cluster can only store the bytes, because its upgrade isn't confirmed. */
    #isPlain = false;
    /** Once it is, a plain save would look to the peers like a write from outside that has their text. */
    #isConfirmed = false;

    /** @param {Item} file */
    constructor(file) {
        this.id = file.id;
        this.file = file;
    }

    get name() {
        return this.file.name;
    }

    get isSignedIn() {
        return localStorage.getItem(userKey) === this.user;
    }

    /** The cookie may be the next user's by now, whose drive must not get this text. */
    #requireUser() {
        if (!this.isSignedIn) throw new Problem(401, {detail: `Sign in as ${this.user} to continue`});
    }

    /** @returns {Promise<Editing.Version>} */
    async read() {
        this.#requireUser();
        try {
            const [reply] = await Promise.all([send("GET", `files/${this.id}/text`), this.updateFile()]);
            [this.#isPlain, this.#isConfirmed] = [false, true];
            return versionOf(reply);
        } catch (error) {
            // An edge of release 0.2.0 doesn't know the path. If the file is gone, the plain read fails too.
            if (this.#isConfirmed || (error.status !== 501 && error.status !== 404)) throw error;
        }
        const {file, bytes, etag = ""} = await readCurrent(this.file);
        const encoding = bytes ? await decidedOrUTF8(readEncoding({id: this.id}), bytes, true) : null;
        [this.file, this.#isPlain] = [file, true];
        return {etag, id: etag, bytes: bytes ?? new Uint8Array(), encoding, state: new Uint8Array(), saveIDs: null};
    }

    /** @param {Editing.Save} save */
    async save(save) {
        this.#requireUser();
        if (this.#isPlain) {
            const {file, etag} = await overwrite(this.file, save.bytes, save.encoding, save.etag);
            this.file = file;
            return etag ?? "";
        }
        const {query, options} = requestOf(save);
        // The save's ID makes it safe to repeat at another edge.
        const {etag} = await readContent(`/v1/files/${this.id}/text?${query}`, response => response.json(),
            {...options, signal: AbortSignal.timeout(requestMilliseconds)});
        return etag;
    }

    /** The folder may be gone, full or not ours to write to, but the user's own drive can still take the text. */
    async create(name, bytes, encoding) {
        this.#requireUser();
        // A visitor may have typed some of it, and the original, which would show that, may be gone.
        const query = this.#isPlain ? {} : {untrusted: true};
        const createIn = folder => create(folder, name, bytes, encoding, query).catch(error => {
            if (error.status !== 412) throw error;
        });
        await createIn(this.file.parent_id ?? ownDrivePath()).catch(error => {
            if (error.isTransient !== false) throw error;
            return createIn(ownDrivePath());
        });
    }

    connect() {
        return this.isSignedIn ? socketAt(edgeURL(`/v1/files/${this.id}/relay`)) : null;
    }

    /** Only the name and the details that the app shows depend on this, so a failure keeps the old ones. */
    async updateFile() {
        this.file = await drive.get(this.id).catch(() => this.file);
    }
}
