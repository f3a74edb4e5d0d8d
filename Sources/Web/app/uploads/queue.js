// The tab's upload queue: scheduling, retries and progress.

import {backOff, Problem, scaled, sleep} from "../api/client.js";
import * as drive from "../api/drive.js";
import {toast} from "../components/toasts.js";
import {rootOf} from "../core/locations.js";
import {multipartThresholdBytes, openUpload, sendParts} from "./parts.js";
import {hasPartsOf, isSame} from "./compare.js";
import {discardUpload, matchesFile, hasNameAndSize, withUploadLock, rememberFile} from "./interrupted.js";
import {isReadableFile} from "./readable.js";
import {Semaphore} from "./semaphore.js";
import {SpeedMeter} from "./speed-meter.js";
import {sendFile} from "./transfer.js";
import {UnsentRecord} from "./unsent.js";

/** Browsers open six connections per host. Two remain for listings and thumbnails. */
const maxConnections = 4;
const maxConcurrentUploads = 3;
/** Applies to server errors. While the server is unreachable or busy, uploads retry indefinitely. */
const maxAttempts = 15;
/** No response, or a proxy's report that the edge is down. */
const unreachableStatuses = [0, 502, 503, 504];
const maxBackoffSeconds = 10;

/** The fixed overhead of a file, expressed in bytes, so that estimates hold for many small files. */
const costOfFileBytes = 100_000;

/**
 * An upload is `{id, file, path, name, size, isNew, state, sentBytes, problem, attempts, serverID, folderID, origin,
 * isUnchecked, compared}`. `serverID` is the API's ID of a resumable upload, and `origin` comes from plan.js.
 * `isUnchecked` means that another tab started the upload, possibly with other content; `compared` is the progress of
 * verifying that, from 0 to 1. The states are:
 * - `interrupted`: known only to the server, until the user chooses the file again
 * - `waiting`: for a free permit, or for the queue to resume
 * - `sending`
 * - `retrying`: backing off after a transient error
 * - `done`, `failed` or `cancelled`: `retry` returns the last two to `waiting`
 */
export class UploadQueue extends EventTarget {
    uploads = [];
    counts = {interrupted: 0, waiting: 0, sending: 0, retrying: 0, done: 0, failed: 0, cancelled: 0};
    speed = new SpeedMeter();
    isPaused = false;
    /** @type {string | null} Why some chosen files never reached the queue, or null. */
    scanProblem = null;
    username;
    /** Resolves while this user is signed in. */
    isOpen = Promise.resolve();
    /**
     * Settles `isOpen` while the queue is suspended, and is null otherwise.
     *
     * @type {{resolve(): void, reject(error: Error): void} | null}
     */
    #opening = null;
    #record;
    #semaphore = new Semaphore(maxConnections);
    /** An AbortController for each running `scan`. */
    #scans = new Set();
    #waiting = [];
    #running = new Set();
    /** For each drive that is over its quota, the `{size, problem}` of the smallest rejected file. */
    #fullDrives = new Map();
    #totalCost = 0;
    #finishedCost = 0;
    #lastID = 0;

    constructor(username) {
        super();
        this.username = username;
        this.#record = new UnsentRecord(username, () => this.#unsent);
    }

    get isBusy() {
        return this.isScanning || this.counts.waiting + this.counts.sending + this.counts.retrying > 0;
    }

    get isScanning() {
        return this.#scans.size > 0;
    }

    /** Runs `work(signal)`, which finds files and adds them. The queue is busy until it ends or is cancelled. */
    async scan(work) {
        const scan = new AbortController();
        this.#scans.add(scan);
        this.#changed();
        try {
            await work(scan.signal);
        } catch (error) {
            if (!scan.signal.aborted) this.scanProblem = `Couldn’t upload all files. ${error.message}`;
        }
        this.#scans.delete(scan);
        this.#changed();
    }

    /** The progress of verifying resumed uploads, from 0 to 1, or null if none is being verified. */
    get compared() {
        const comparing = [...this.#running].filter(({state, isUnchecked}) => state === "sending" && isUnchecked);
        return comparing.length === 0 ? null : Math.min(...comparing.map(({compared}) => compared));
    }

    /** From 0 to 1. */
    get progress() {
        return this.#totalCost === 0 ? 0 : this.#doneCost / this.#totalCost;
    }

    /** Null while there is no estimate. */
    get secondsLeft() {
        return this.speed.secondsFor(this.#totalCost - this.#doneCost);
    }

    /**
     * @param files `{file, path, isNew, folderID, origin, isResolved}`. `isResolved` means that the user chose the name
     * in a conflict, so an interrupted upload under another name must not be resumed.
     */
    add(files) {
        for (const {file, path, isNew, folderID, origin, isResolved} of files) {
            const name = path.split("/").at(-1);
            const known = this.#interrupted.find(upload =>
                upload.folderID === folderID && matchesFile(upload, file) && (!isResolved || upload.name === name));
            if (known) Object.assign(known, {path, isNew});
            this.#begin(known ?? this.#register({path, name, isNew, folderID, origin}), file);
        }
        this.#start();
    }

    /** Adds the interrupted uploads that the API has listed. */
    addInterrupted(uploads) {
        const known = new Set(this.uploads.map(({serverID}) => serverID));
        for (const {id, name, size, parent_id: folderID, received, ...upload} of uploads) {
            if (known.has(id)) continue;
            const sentBytes = Math.min(Number(size), received * Number(upload.chunk_size));
            this.#register({
                name, folderID, serverID: id, size: Number(size), sentBytes, state: "interrupted",
                modifiedAt: upload.modified_at, isUnchecked: true, isNew: true, destination: upload.destination,
                // Used only if the folder was deleted.
                path: `${folderID.split(":")[0]}/${name}`,
            });
        }
        this.#changed();
    }

    /** Resumes interrupted uploads, and returns the files that match none. */
    resumeWith(files) {
        const others = files.filter(file => {
            const known = this.#interrupted.find(upload => matchesFile(upload, file))
                ?? this.#interrupted.find(upload => hasNameAndSize(upload, file));
            if (known) this.#begin(known, file);
            return !known;
        });
        this.#start();
        return others;
    }

    /** Cancels an upload and discards its parts on the server. */
    cancel(upload) {
        if (["done", "failed", "cancelled"].includes(upload.state)) return;
        if (upload.state === "interrupted") this.#totalCost += costOf(upload);
        this.#end(upload, "cancelled");
        upload.controller?.abort();
        this.#discard(upload);
    }

    cancelAll() {
        if (this.isScanning) this.scanProblem = "Cancelled before all files were found";
        for (const scan of this.#scans) scan.abort();
        this.#scans.clear();
        this.#changed();
        for (const upload of this.uploads) if (upload.state !== "interrupted") this.cancel(upload);
    }

    get isSuspended() {
        return this.#opening !== null;
    }

    /** Suspends the queue until the same user signs in again in this tab. */
    suspend() {
        this.isOpen = new Promise((resolve, reject) => { this.#opening = {resolve, reject}; });
        this.isOpen.catch(() => {});
        this.#interrupt();
    }

    reopen() {
        this.#opening?.resolve();
        this.#opening = null;
        this.#start();
    }

    /** Abandons a suspended queue. The server keeps the parts of large files, and the browser a record of the rest. */
    stop() {
        this.#record.close();
        this.#opening?.reject(new DOMException("", "AbortError"));
        // Without their IDs, `cancelAll` leaves the parts on the server.
        for (const upload of this.uploads) upload.serverID = null;
        this.cancelAll();
    }

    pause() {
        this.isPaused = true;
        this.#interrupt();
    }

    #interrupt() {
        const stopped = [...this.#running].filter(({state}) => state === "sending" || state === "retrying");
        for (const upload of stopped) {
            this.#setState(upload, "waiting");
            upload.controller.abort();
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
        this.#enqueue(upload);
        this.#start();
    }

    retryFailed() {
        for (const upload of this.uploads) if (upload.state === "failed") this.retry(upload);
    }

    /** Removes finished, failed and cancelled uploads. */
    clear() {
        const ended = ["done", "failed", "cancelled"];
        this.uploads = this.uploads.filter(({state}) => !ended.includes(state));
        for (const state of ended) this.counts[state] = 0;
        this.#totalCost = this.uploads.filter(({state}) => state !== "interrupted")
            .reduce((sum, upload) => sum + costOf(upload), 0);
        this.#finishedCost = 0;
        this.scanProblem = null;
        this.#fullDrives.clear();
        this.#changed();
    }

    get #interrupted() {
        return this.counts.interrupted === 0 ? []
            : this.uploads.filter(({state}) => state === "interrupted");
    }

    /** The pending files that the server doesn't know about, grouped by dropped folder. */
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
            state === "sending" || (serverID !== null && ["waiting", "retrying"].includes(state)));
        return begun.reduce((sum, {sentBytes}) => sum + sentBytes, this.#finishedCost);
    }

    #register(known) {
        const upload = {
            id: `upload-${this.#lastID += 1}`, file: null, path: null, size: 0, isNew: false, folderID: null,
            origin: null, isUnchecked: false, state: "waiting", sentBytes: 0, problem: null, attempts: 0,
            controller: null, serverID: null, receivedBytes: 0, compared: 0, ...known,
        };
        this.uploads.push(upload);
        this.counts[upload.state] += 1;
        return upload;
    }

    #begin(upload, file) {
        upload.file = file;
        upload.size = file.size;
        this.#totalCost += costOf(upload);
        this.#enqueue(upload);
    }

    #enqueue(upload) {
        upload.attempts = 0;
        upload.problem = null;
        this.#setState(upload, "waiting");
        this.#waiting.push(upload);
    }

    #start() {
        while (!this.isPaused && !this.isSuspended && this.#running.size < scaled(maxConcurrentUploads)
            && this.#waiting.length > 0) {
            const upload = this.#waiting.shift();
            // It was cancelled while it waited.
            if (upload.state !== "waiting") continue;
            const full = this.#fullDrives.get(driveOf(upload));
            // An upload that the server has already opened has reserved its quota.
            if (full && upload.serverID === null && upload.size >= full.size) {
                this.#fail(upload, full.problem);
                continue;
            }
            const controller = upload.controller = new AbortController();
            this.#running.add(upload);
            this.#run(upload, controller.signal).finally(() => {
                // It may already be running again after a pause.
                if (upload.controller === controller) this.#running.delete(upload);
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
                // A file that was changed or deleted can fail like a lost connection, which would
                // be retried forever.
                const isReadable = await isReadableFile(upload.file);
                if (signal.aborted) return;
                const mustWait = error.isBusy || unreachableStatuses.includes(error.status);
                const isFinal = !error.isTransient || (!mustWait && upload.attempts >= maxAttempts);
                if (isFinal || !isReadable) {
                    this.#fail(upload, isReadable ? error : new Problem(0, {detail: unreadable}));
                    return;
                }
                await this.#backOff(upload, error, signal);
            }
        }
    }

    /** After a quota error, files of that size or larger fail without being sent. */
    #fail(upload, problem) {
        const destination = driveOf(upload);
        const {size} = this.#fullDrives.get(destination) ?? {size: Infinity};
        if (problem.status === 507 && upload.size < size) {
            this.#fullDrives.set(destination, {size: upload.size, problem});
        }
        upload.problem = problem;
        this.#end(upload, "failed");
    }

    async #send(upload, signal) {
        upload.attempts += 1;
        this.#setState(upload, "sending");
        if (upload.serverID !== null || upload.size > multipartThresholdBytes) return this.#sendParts(upload, signal);
        upload.sentBytes = 0;
        const {file, path, isNew, attempts} = upload;
        const onProgress = bytes => this.#progressed(upload, bytes);
        try {
            await this.#semaphore.run(() => sendFile(file, path, {isNew, attempts, signal, onProgress}), signal);
        } catch (error) {
            // An earlier attempt may have succeeded although its response was lost.
            if (error.status !== 412 || !await isStored(upload)) throw error;
        }
    }

    async #sendParts(upload, signal) {
        if (upload.isUnchecked) await this.#check(upload, signal);
        const {file, path, isNew} = upload;
        if (upload.serverID === null) {
            upload.serverID = (await openUpload(file, path, isNew)).id;
            // It may have been cancelled in the meantime.
            if (upload.state === "cancelled") return this.#discard(upload);
        }
        rememberFile(upload.serverID, file);
        const options = {
            path, semaphore: this.#semaphore, signal,
            onStart: bytes => {
                // Only attempts without progress count towards `maxAttempts`.
                if (bytes > upload.receivedBytes) upload.attempts = 1;
                upload.receivedBytes = upload.sentBytes = bytes;
            },
            onProgress: bytes => this.#progressed(upload, bytes),
        };
        try {
            await withUploadLock(upload.serverID, signal, () => sendParts(file, upload.serverID, options));
        } catch (error) {
            // The next attempt creates a new upload.
            if (error.kind === "upload-completed") upload.serverID = null;
            throw error;
        }
    }

    /** Starts over if the chosen file differs from the parts on the server. */
    async #check(upload, signal) {
        const {file, serverID, folderID, name} = upload;
        const onProgress = fraction => {
            upload.compared = fraction;
            this.#changed();
        };
        onProgress(0);
        if (serverID === null || !matchesFile(upload, file)
            || !await hasPartsOf(file, serverID, {signal, onProgress})) {
            // The old upload has reserved quota that the new one may need.
            await this.#discard(upload);
            upload.path = `${folderID}/${name}`;
            if (serverID !== null) toast(`“${name}” has changed, so the upload is starting over`);
        }
        upload.isUnchecked = false;
    }

    /** If this fails, the upload reappears as interrupted on the next visit. */
    async #discard(upload) {
        const id = upload.serverID;
        upload.serverID = null;
        if (id !== null) await discardUpload(id).catch(() => {});
    }

    /** Exponential backoff, cut short when the browser comes online. */
    async #backOff(upload, error, signal) {
        upload.problem = error;
        this.#setState(upload, "retrying");
        const seconds = error.retryAfterSeconds ?? Math.min(2 ** (upload.attempts - 1), maxBackoffSeconds);
        const isOnline = new Promise(resolve => addEventListener("online", resolve, {once: true}));
        const isCancelled = new Promise(resolve => signal.addEventListener("abort", resolve, {once: true}));
        const pause = error.isBusy ? backOff(error, upload.attempts - 1) : sleep(seconds * 1000);
        await Promise.race([pause, isOnline, isCancelled]);
        upload.problem = null;
    }

    #progressed(upload, bytes) {
        const sent = Math.min(bytes, upload.size);
        this.speed.add(sent - upload.sentBytes, sent - upload.sentBytes);
        upload.sentBytes = sent;
        this.#changed();
    }

    #end(upload, state) {
        this.#finishedCost += costOf(upload);
        if (state === "done") {
            const rest = upload.size - upload.sentBytes;
            this.speed.add(rest, rest + costOfFileBytes);
        }
        this.#setState(upload, state);
    }

    #setState(upload, state) {
        this.counts[upload.state] -= 1;
        this.counts[state] += 1;
        upload.state = state;
        this.#changed();
    }

    #changed() {
        this.#record.writeSoon();
        this.dispatchEvent(new Event("change"));
    }
}

function costOf(upload) {
    return upload.size + costOfFileBytes;
}

/** A path begins with a drive's name, or with a shared folder's ID, which begins with the drive's name. */
function driveOf({path}) {
    return rootOf(path).split(":")[0];
}

const unreadable = "The file was changed or deleted on this device. Choose it again";

async function isStored({file, path}) {
    const stored = await drive.find(path);
    return isSame(file, stored, {name: path.split("/").at(-1)});
}
