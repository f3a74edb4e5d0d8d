// Editing as a signed-in user.

import {Problem, readContent, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {edgeURL} from "../api/edges.js";
import {create} from "../api/text-file.js";
import {ownDrivePath} from "../core/locations.js";
import {userKey} from "../core/storage.js";
import {openSession, requestMilliseconds, sendSave, socketAt, versionOf} from "./browser.js";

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
        const [reply] = await Promise.all([send("GET", `files/${this.id}/text`), this.updateFile()]);
        return versionOf(reply);
    }

    /** @param {Editing.Save} save */
    save(save) {
        return sendSave(save, (query, options) => {
            this.#requireUser();
            // The save's ID makes it safe to repeat at another edge.
            return readContent(`/v1/files/${this.id}/text?${query}`, response => response.json(),
                {...options, signal: AbortSignal.timeout(requestMilliseconds)});
        });
    }

    /**
     * The folder may be gone, full or not ours to write to, but the user's own drive can still take the text.
     *
     * @param {Editing.CopyOptions} options
     */
    async create(name, bytes, encoding, options = {}) {
        this.#requireUser();
        const {base, isPrivate} = options;
        // A visitor may have typed some of it, and the original, which would show that, may be gone.
        const createIn = folder => create(folder, name, bytes, encoding, {untrusted: true, conflict_of: base}).catch(error => {
            if (error.status !== 412) throw error;
        });
        await createIn(!isPrivate && this.file.parent_id || ownDrivePath()).catch(error => {
            if (error.isTransient !== false || error.kind === "wider-audience") throw error;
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
