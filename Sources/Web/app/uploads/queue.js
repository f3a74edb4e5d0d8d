// The uploads of this tab: which ones wait, run, failed and are done, and how long they will take.

import {pause, Problem} from "../core/api.js";
import * as drive from "../core/drive.js";
import {topOf} from "../core/places.js";
import {notify} from "../parts/notices.js";
import {largeBytes, openUpload, sendChunks} from "./chunks.js";
import {hasChunksOf, isSame} from "./content.js";
import {Pace} from "./pace.js";
import {canRead} from "./readable.js";
import {sendFile} from "./transfer.js";
import {Turns} from "./turns.js";
import {discardUpload, fits, hasNameAndSize, holding, rememberFile} from "./unfinished.js";
import {UnsentNote} from "./unsent.js";

/** Browsers open six connections to a host. The others are for the list and a picture. */
const connectionsAtOnce = 4;
const uploadsAtOnce = 3;
/** After so many errors of the server. While nothing answers, uploads wait. */
const mostAttempts = 15;
/** The edge is away, or a proxy before it says so. */
const awayStatuses = [0, 502, 503, 504];
const longestPauseSeconds = 10;

/** Time that a file takes besides its bytes, as bytes, so that many small files have an honest estimate. */
const costOfFileBytes = 100_000;

/**
 * An upload is `{id, file, path, name, size, isNew, state, sentBytes, problem, attempts, serverID, folderID, origin,
 * isUnchecked, compared}`. `serverID` names it in the API if it goes in chunks. `origin` is what plan.js says of the
 * drop. `isUnchecked`: another page began the upload, perhaps with other bytes. `compared` says from 0 to 1 how many of
 * those the page has compared with the file. Its state is
 * - `interrupted`, until somebody chooses the file again: only the server knows this upload
 * - `waiting`, until there is a connection for it, or until the queue goes on
 * - `sending`
 * - `pausing`, until it is tried again, because the server did not answer
 * - `done`, `failed` or `cancelled`: `retry` leads from the last two to `waiting`
 */
export class UploadQueue extends EventTarget {
    uploads = [];
    counts = {interrupted: 0, waiting: 0, sending: 0, pausing: 0, done: 0, failed: 0, cancelled: 0};
    pace = new Pace();
    isPaused = false;
    /** Whose uploads these are. */
    username;
    /** Resolves while this user is signed in. */
    isOpen = Promise.resolve();
    /** Ends the time in which nobody is signed in; null while somebody is. */
    #opening = null;
    #note;
    #turns = new Turns(connectionsAtOnce);
    #waiting = [];
    #running = new Set();
    /** For each drive that has refused a file for want of room, the smallest such file's `{size, problem}`. */
    #fullDrives = new Map();
    #totalCost = 0;
    #finishedCost = 0;
    #lastID = 0;

    constructor(username) {
        super();
        this.username = username;
        this.#note = new UnsentNote(username, () => this.#unsent);
    }

    get isBusy() {
        return this.counts.waiting + this.counts.sending + this.counts.pausing > 0;
    }

    /** From 0 to 1 while uploads compare their files with what the server has. Otherwise null. */
    get compared() {
        const comparing = [...this.#running].filter(({state, isUnchecked}) => state === "sending" && isUnchecked);
        return comparing.length === 0 ? null : Math.min(...comparing.map(({compared}) => compared));
    }

    /** From 0 to 1. */
    get progress() {
        return this.#totalCost === 0 ? 0 : this.#doneCost / this.#totalCost;
    }

    /** Null while it is unknown. */
    get secondsLeft() {
        return this.pace.secondsFor(this.#totalCost - this.#doneCost);
    }

    /**
     * @param files `{file, path, isNew, folderID, origin, isAnswered}`. `path` has the file's new name at its end.
     * `isAnswered`: the user has chosen that name in a conflict, so an upload to another name must not continue.
     */
    add(files) {
        for (const {file, path, isNew, folderID, origin, isAnswered} of files) {
            const name = path.split("/").at(-1);
            const known = this.#interrupted.find(upload =>
                upload.folderID === folderID && fits(upload, file) && (!isAnswered || upload.name === name));
            if (known) Object.assign(known, {path, isNew});
            this.#begin(known ?? this.#enroll({path, name, isNew, folderID, origin}), file);
        }
        this.#start();
    }

    /** Shows uploads that the server knows, as the API describes them. */
    addInterrupted(uploads) {
        const known = new Set(this.uploads.map(({serverID}) => serverID));
        for (const {id, name, size, parent_id: folderID, received, ...upload} of uploads) {
            if (known.has(id)) continue;
            const sentBytes = Math.min(Number(size), received * Number(upload.chunk_size));
            this.#enroll({
                name, folderID, serverID: id, size: Number(size), sentBytes, state: "interrupted",
                modifiedAt: upload.modified_at, isUnchecked: true, isNew: true, place: upload.place,
                // Only for a file whose folder was deleted.
                path: `${folderID.split(":")[0]}/${name}`,
            });
        }
        this.#changed();
    }

    /** Goes on with interrupted uploads, and returns the files that belong to none of them. */
    continueWith(files) {
        const others = files.filter(file => {
            const known = this.#interrupted.find(upload => fits(upload, file))
                ?? this.#interrupted.find(upload => hasNameAndSize(upload, file));
            if (known) this.#begin(known, file);
            return !known;
        });
        this.#start();
        return others;
    }

    /** The server forgets what it has of the file. */
    cancel(upload) {
        if (["done", "failed", "cancelled"].includes(upload.state)) return;
        if (upload.state === "interrupted") this.#totalCost += costOf(upload);
        this.#end(upload, "cancelled");
        upload.ending?.abort();
        this.#discard(upload);
    }

    cancelAll() {
        for (const upload of this.uploads) if (upload.state !== "interrupted") this.cancel(upload);
    }

    get isSuspended() {
        return this.#opening !== null;
    }

    /** Waits until the same user signs in again in this tab. */
    suspend() {
        this.isOpen = new Promise((resolve, reject) => { this.#opening = {resolve, reject}; });
        this.isOpen.catch(() => {});
        this.#interrupt();
    }

    reopen() {
        this.#opening.resolve();
        this.#opening = null;
        this.#start();
    }

    /** Ends a suspended queue. The server keeps what it has of large files, and the browser a note of the others. */
    stop() {
        this.#note.close();
        this.#opening.reject(new DOMException("", "AbortError"));
        for (const upload of this.uploads) upload.serverID = null;
        this.cancelAll();
    }

    pause() {
        this.isPaused = true;
        this.#interrupt();
    }

    #interrupt() {
        const stopped = [...this.#running].filter(({state}) => state === "sending" || state === "pausing");
        for (const upload of stopped) {
            this.#enter(upload, "waiting");
            upload.ending.abort();
        }
        this.#waiting.unshift(...stopped);
        this.#running.clear();
        this.#changed();
    }

    resume() {
        this.isPaused = false;
        this.#start();
    }

    retry(upload) {
        if (upload.state !== "failed" && upload.state !== "cancelled") return;
        if (upload.file === null) return;
        this.#finishedCost -= costOf(upload);
        this.#fullDrives.delete(driveOf(upload));
        upload.sentBytes = 0;
        this.#wait(upload);
        this.#start();
    }

    retryFailed() {
        for (const upload of this.uploads) if (upload.state === "failed") this.retry(upload);
    }

    /** Forgets what has ended. */
    clear() {
        const ended = ["done", "failed", "cancelled"];
        this.uploads = this.uploads.filter(({state}) => !ended.includes(state));
        for (const state of ended) this.counts[state] = 0;
        this.#totalCost = this.uploads.filter(({state}) => state !== "interrupted")
            .reduce((sum, upload) => sum + costOf(upload), 0);
        this.#finishedCost = 0;
        this.#fullDrives.clear();
        this.#changed();
    }

    get #interrupted() {
        return this.counts.interrupted === 0 ? []
            : this.uploads.filter(({state}) => state === "interrupted");
    }

    /** What only this tab knows of: files that no upload of the server has, by the folder that was dropped. */
    get #unsent() {
        const groups = new Map();
        for (const {name, state, serverID, origin} of this.uploads) {
            if (origin === null || serverID !== null || state === "done" || state === "cancelled") continue;
            const group = groups.get(origin) ?? {...origin, name, count: 0};
            group.count += 1;
            groups.set(origin, group);
        }
        return [...groups.values()];
    }

    get #doneCost() {
        const begun = [...this.#running, ...this.#waiting].filter(({state, serverID}) =>
            state === "sending" || (serverID !== null && ["waiting", "pausing"].includes(state)));
        return begun.reduce((sum, {sentBytes}) => sum + sentBytes, this.#finishedCost);
    }

    #enroll(known) {
        const upload = {
            id: `upload-${this.#lastID += 1}`, file: null, path: null, size: 0, isNew: false, folderID: null,
            origin: null, isUnchecked: false, state: "waiting", sentBytes: 0, problem: null, attempts: 0, ending: null,
            serverID: null, receivedBytes: 0, compared: 0, ...known,
        };
        this.uploads.push(upload);
        this.counts[upload.state] += 1;
        return upload;
    }

    #begin(upload, file) {
        upload.file = file;
        upload.size = file.size;
        this.#totalCost += costOf(upload);
        this.#wait(upload);
    }

    #wait(upload) {
        upload.attempts = 0;
        upload.problem = null;
        this.#enter(upload, "waiting");
        this.#waiting.push(upload);
    }

    #start() {
        while (!this.isPaused && !this.isSuspended && this.#running.size < uploadsAtOnce && this.#waiting.length > 0) {
            const upload = this.#waiting.shift();
            if (upload.state !== "waiting") continue;
            const full = this.#fullDrives.get(driveOf(upload));
            if (full && upload.serverID === null && upload.size >= full.size) {
                this.#fail(upload, full.problem);
                continue;
            }
            const ending = upload.ending = new AbortController();
            this.#running.add(upload);
            this.#run(upload, ending.signal).finally(() => {
                // After a pause it may run again already.
                if (upload.ending === ending) this.#running.delete(upload);
                this.#start();
            });
        }
        this.#changed();
    }

    async #run(upload, signal) {
        while (!signal.aborted) {
            try {
                await this.#send(upload, signal);
                if (!signal.aborted) this.#end(upload, "done");
                return;
            } catch (error) {
                const isReadable = await canRead(upload.file);
                if (signal.aborted) return;
                const isAway = awayStatuses.includes(error.status);
                const isFinal = !error.isPassing || (!isAway && upload.attempts >= mostAttempts);
                if (isFinal || !isReadable) {
                    this.#fail(upload, isReadable ? error : new Problem(0, {detail: unreadable}));
                    return;
                }
                await this.#rest(upload, error, signal);
            }
        }
    }

    /** A drive that has no room for a file has none for those that are as large: they fail without being sent. */
    #fail(upload, problem) {
        const place = driveOf(upload);
        const {size} = this.#fullDrives.get(place) ?? {size: Infinity};
        if (problem.status === 507 && upload.size < size) this.#fullDrives.set(place, {size: upload.size, problem});
        upload.problem = problem;
        this.#end(upload, "failed");
    }

    async #send(upload, signal) {
        upload.attempts += 1;
        this.#enter(upload, "sending");
        if (upload.serverID !== null || upload.size > largeBytes) return this.#sendChunks(upload, signal);
        upload.sentBytes = 0;
        const {file, path, isNew, attempts} = upload;
        const onProgress = bytes => this.#progressed(upload, bytes);
        try {
            await this.#turns.run(() => sendFile(file, path, {isNew, attempts, signal, onProgress}), signal);
        } catch (error) {
            // The server may have stored the file although its answer was lost.
            if (error.status !== 412 || !await isStored(upload)) throw error;
        }
    }

    async #sendChunks(upload, signal) {
        if (upload.isUnchecked) await this.#check(upload, signal);
        const {file, path, isNew} = upload;
        if (upload.serverID === null) {
            upload.serverID = (await openUpload(file, path, isNew)).id;
            // Somebody may have cancelled it meanwhile.
            if (upload.state === "cancelled") return this.#discard(upload);
        }
        rememberFile(upload.serverID, file);
        const options = {
            path, turns: this.#turns, signal,
            onStart: bytes => {
                if (bytes > upload.receivedBytes) upload.attempts = 1;
                upload.receivedBytes = upload.sentBytes = bytes;
            },
            onProgress: bytes => this.#progressed(upload, bytes),
        };
        try {
            await holding(upload.serverID, signal, () => sendChunks(file, upload.serverID, options));
        } catch (error) {
            // The next attempt begins another upload.
            if (error.kind === "upload-ended") upload.serverID = null;
            throw error;
        }
    }

    /** Begins again if the file that was chosen differs from the chunks that the server has. */
    async #check(upload, signal) {
        const {file, serverID, folderID, name} = upload;
        const onProgress = fraction => {
            upload.compared = fraction;
            this.#changed();
        };
        onProgress(0);
        if (serverID === null || !fits(upload, file) || !await hasChunksOf(file, serverID, {signal, onProgress})) {
            // The old upload has reserved room that the new one may need.
            await this.#discard(upload);
            upload.path = `${folderID}/${name}`;
            if (serverID !== null) notify(`“${name}” has changed, so all of it is sent again`);
        }
        upload.isUnchecked = false;
    }

    /** What can't be discarded now is shown when the page is opened again. */
    async #discard(upload) {
        const id = upload.serverID;
        upload.serverID = null;
        if (id !== null) await discardUpload(id).catch(() => {});
    }

    /** Waits longer after each failure, and ends early when the connection is back. */
    async #rest(upload, error, signal) {
        upload.problem = error;
        this.#enter(upload, "pausing");
        const seconds = error.retryAfterSeconds ?? Math.min(2 ** (upload.attempts - 1), longestPauseSeconds);
        const isOnline = new Promise(resolve => addEventListener("online", resolve, {once: true}));
        const isCancelled = new Promise(resolve => signal.addEventListener("abort", resolve, {once: true}));
        await Promise.race([pause(seconds * 1000), isOnline, isCancelled]);
        upload.problem = null;
    }

    #progressed(upload, bytes) {
        const sent = Math.min(bytes, upload.size);
        this.pace.add(sent - upload.sentBytes, sent - upload.sentBytes);
        upload.sentBytes = sent;
        this.#changed();
    }

    #end(upload, state) {
        this.#finishedCost += costOf(upload);
        if (state === "done") {
            const rest = upload.size - upload.sentBytes;
            this.pace.add(rest, rest + costOfFileBytes);
        }
        this.#enter(upload, state);
    }

    #enter(upload, state) {
        this.counts[upload.state] -= 1;
        this.counts[state] += 1;
        upload.state = state;
        this.#changed();
    }

    #changed() {
        this.#note.writeSoon();
        this.dispatchEvent(new Event("change"));
    }
}

function costOf(upload) {
    return upload.size + costOfFileBytes;
}

/** A path begins with the name of a drive, or with the id of a shared folder, which begins with that name. */
function driveOf({path}) {
    return topOf(path).split(":")[0];
}

const unreadable = "The file was changed or deleted on this device. Choose it again";

async function isStored({file, path}) {
    const stored = await drive.find(path);
    return isSame(file, stored, {name: path.split("/").at(-1)});
}
