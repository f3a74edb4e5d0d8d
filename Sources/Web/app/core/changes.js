// Tells the views what changes in the user's drive or in a shared folder, from wherever it was changed.
//
// One tab reads the changes and tells the others: the one that holds the lock. When it closes, the next tab gets
// the lock and goes on from the same cursor. Notifications say when there is something to read. Without them the
// tab asks, and the server answers when something has changed.

import {Problem, pause, send} from "./api.js";

const usualWaitSeconds = 50;
const longestPauseMilliseconds = 3_000;
/** How long a question may take that the server answers at once. Slow lines get more time after each failure. */
const answerLimitMilliseconds = {least: 4_000, most: 30_000};
/** A request that failed although others are answered is sent again after this time. */
const repeatPauseMilliseconds = 3_000;

/**
 * Dispatches `changes` with `{reset, changes}`, as the API describes them, `role` when the user may do more or less
 * than before, and `connection` with whether the server answers.
 */
export class ChangeFeed extends EventTarget {
    isConnected = true;
    /** Ends when no later change can be missed: list folders afterwards. */
    ready;
    #name;
    #folder;
    #notifications;
    /** What notifications call the drive or folder. */
    #id;
    #channel;
    #cursor = null;
    /** What the user may do in the folder; null until the server has said it. */
    #role = null;
    /** Whether changes may have come before the cursor that this tab takes next. */
    #mayHaveMissed = false;
    #ending = new AbortController();

    /** @param folder one that somebody shares; by default the user's drive */
    constructor(user, notifications, folder = null) {
        super();
        this.#notifications = notifications;
        this.#id = folder?.id ?? user.drive.id;
        this.#folder = folder?.id;
        this.#name = ["holdfast-changes", user.username, folder?.id].filter(Boolean).join("-");
        this.#channel = new BroadcastChannel(this.#name);
        this.#channel.onmessage = ({data}) => this.#hear(data);
    }

    /** Returns when it is ready. */
    start() {
        this.ready = new Promise(resolve => {
            navigator.locks.request(this.#name, {ifAvailable: true}, lock => {
                if (lock) return this.#lead(resolve);
                this.#mayHaveMissed = true;
                resolve();
                return null;
            }).then(() => this.#awaitTurn());
        });
        return this.ready;
    }

    stop() {
        this.#ending.abort();
        this.#channel.close();
    }

    /** Returns after a few seconds, or when the server answers again if that takes longer. */
    async awaitAnswer() {
        await pause(repeatPauseMilliseconds);
        while (!this.isConnected) {
            await new Promise(resolve => this.addEventListener("connection", resolve, {once: true}));
        }
    }

    /** Tells all views and tabs of a change that this tab has just made. */
    report(...changes) {
        this.#tell({reset: false, changes});
    }

    #awaitTurn() {
        if (this.#ending.signal.aborted) return;
        const options = {signal: this.#ending.signal};
        navigator.locks.request(this.#name, options, () => this.#lead(() => {})).catch(() => {});
    }

    /** Waits for changes until the tab closes or the session ends. */
    async #lead(onReady) {
        let failures = 0;
        /** The first question after a failure, or without a socket, shows as soon as possible whether the server is there. */
        let mayWait = false;
        /** Whether the folder was deleted, or is no longer shared. Both may be undone. */
        let isGone = false;
        const {signal} = this.#ending;
        while (!signal.aborted) {
            const count = this.#notifications.countFor(this.#id);
            const hasToAsk = this.#notifications.state === "closed";
            try {
                await this.#next(signal, hasToAsk && mayWait ? usualWaitSeconds : 0, failures);
                failures = 0;
                isGone = false;
                mayWait = hasToAsk;
                this.#connect(true);
                onReady();
                if (!hasToAsk) await this.#notifications.next(this.#id, count, signal);
            } catch (error) {
                if (signal.aborted || error.status === 401) break;
                if (this.#folder && error.status === 404) {
                    // The views find out why.
                    if (!isGone) this.#tell({reset: true, changes: []});
                    isGone = true;
                    this.#cursor = null;
                    this.#mayHaveMissed = true;
                    onReady();
                    await this.#notifications.next(this.#id, count, signal);
                    continue;
                }
                if (error instanceof Problem && !error.isPassing) this.#cursor = null;
                this.#mayHaveMissed = true;
                mayWait = false;
                failures += 1;
                if (failures > 1 || error.kind === "silence") this.#connect(false);
                await pause(Math.min(500 * 2 ** failures, longestPauseMilliseconds));
            }
            onReady();
        }
        onReady();
    }

    async #next(signal, waitSeconds, failures) {
        const {least, most} = answerLimitMilliseconds;
        const limitMilliseconds = waitSeconds > 0 ? null : Math.min(least * 2 ** failures, most);
        if (this.#cursor === null) {
            const query = {folder: this.#folder};
            const {cursor, role} = await send("GET", "changes", {query, signal, limitMilliseconds});
            this.#cursor = cursor;
            this.#tell({reset: this.#mayHaveMissed, changes: [], cursor, role});
            return;
        }
        const query = {folder: this.#folder, since: this.#cursor, wait: waitSeconds};
        const {cursor, ...news} = await send("GET", "changes", {query, signal, waitSeconds, limitMilliseconds});
        // The feed has no entry for the shared folder itself, which its owner may have renamed.
        if (this.#folder && cursor !== this.#cursor && news.changes.length === 0) news.reset = true;
        this.#cursor = cursor;
        this.#tell({...news, cursor});
    }

    #connect(isConnected) {
        if (this.isConnected !== isConnected) this.#tell({isConnected});
    }

    #tell(news) {
        if (this.#ending.signal.aborted) return;
        this.#channel.postMessage(news);
        this.#hear(news);
    }

    #hear({reset, changes, cursor, role, isConnected}) {
        if (cursor) this.#cursor = cursor;
        const isOtherRole = role && this.#role !== null && role !== this.#role;
        this.#role = role ?? this.#role;
        if (isOtherRole) this.dispatchEvent(new Event("role"));
        if (isConnected !== undefined) {
            this.isConnected = isConnected;
            this.dispatchEvent(new CustomEvent("connection", {detail: isConnected}));
        } else if (reset || changes.length > 0) {
            this.dispatchEvent(new CustomEvent("changes", {detail: {reset, changes}}));
        }
    }
}
