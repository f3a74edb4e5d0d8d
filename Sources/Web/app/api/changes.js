// Reports changes in the user's drive or in a shared folder to the views.
//
// The tab that holds a Web Lock is the leader: it reads changes and broadcasts them to the other tabs. When it closes,
// the next tab takes over from the same cursor. The leader reads after each notification, and falls back to long
// polling while the WebSocket is closed, or doesn't report the folder.

import {Problem, sleep, send} from "./client.js";

const pageSize = 1_000;
const longPollSeconds = 50;
const maxBackoffMilliseconds = 3_000;
/** The timeout of requests that aren't long polls. It doubles after each failure, for slow networks. */
const responseTimeoutMilliseconds = {min: 4_000, max: 30_000};
/** The delay before retrying a request that failed while the server is reachable. */
const retryDelayMilliseconds = 3_000;

/**
 * Dispatches `changes` with the API's `{reset, changes}`, `role` when the user's role may have changed, and
 * `connection` with whether the server is reachable.
 */
export class ChangeFeed extends EventTarget {
    isConnected = true;
    /** Resolves once no later change can be missed. List folders only after that. */
    ready;
    #name;
    #folder;
    #notifications;
    /** The ID of the drive or folder in notifications. */
    #id;
    #isReported;
    #channel;
    /** @type {string | null} */
    #cursor = null;
    /** @type {API.Role | null} The user's role in the folder, or null until the server has reported it. */
    #role = null;
    /** @type {string | null} */
    #lockState = null;
    /** Whether changes may have happened before the next cursor that this tab gets. */
    #mayHaveMissed = false;
    #lifetime = new AbortController();

    /**
     * @param {Me} user
     * @param {Item | null} folder a shared folder; defaults to the user's drive
     * @param isReported returns whether the WebSocket reports the folder, which it doesn't before its share is accepted
     */
    constructor(user, notifications, folder = null, isReported = () => true) {
        super();
        this.#isReported = isReported;
        this.#notifications = notifications;
        this.#id = folder?.id ?? user.drive.id;
        this.#folder = folder?.id;
        this.#name = ["holdfast-changes", user.username, folder?.id].filter(Boolean).join("-");
        this.#channel = new BroadcastChannel(this.#name);
        this.#channel.onmessage = ({data}) => this.#receive(data);
    }

    /** Starts the feed and returns `ready`. */
    start() {
        this.ready = new Promise(resolve => {
            navigator.locks.request(this.#name, {ifAvailable: true}, lock => {
                if (lock) return this.#lead(resolve);
                this.#mayHaveMissed = true;
                resolve(undefined);
                return null;
            }).then(() => this.#waitForLock());
        });
        return this.ready;
    }

    stop() {
        this.#lifetime.abort();
        this.#channel.close();
    }

    /** Waits for the retry delay, and then until the server is reachable. */
    async waitForConnection() {
        await sleep(retryDelayMilliseconds);
        while (!this.isConnected) {
            await new Promise(resolve => this.addEventListener("connection", resolve, {once: true}));
        }
    }

    /** Publishes changes that this tab has just made to all views and tabs. */
    publish(...changes) {
        this.#broadcast({reset: false, changes});
    }

    #waitForLock() {
        if (this.#lifetime.signal.aborted) return;
        const options = {signal: this.#lifetime.signal};
        navigator.locks.request(this.#name, options, () => this.#lead(() => {})).catch(() => {});
    }

    /** Reads changes until the tab closes or the feed is stopped. */
    async #lead(onReady) {
        let failures = 0;
        /** The first request after a failure or a closed socket doesn't wait, so that it detects an outage quickly. */
        let mayWait = false;
        /** Whether the folder was deleted or unshared. Both can be undone. */
        let isGone = false;
        const {signal} = this.#lifetime;
        while (!signal.aborted) {
            const isReported = this.#isReported();
            const count = this.#notifications.countFor(isReported ? this.#id : "account");
            const mustPoll = this.#notifications.state === "closed" || !isReported;
            try {
                const waits = mustPoll && mayWait;
                const hasMore = await (waits ? this.#longPoll(signal) : this.#next(signal, 0, failures));
                failures = 0;
                isGone = false;
                mayWait = mustPoll && !(waits && hasMore);
                this.#setConnected(true);
                onReady();
                if (!mustPoll && !hasMore) await this.#notifications.next(this.#id, count, signal);
            } catch (error) {
                if (signal.aborted || error.status === 401) break;
                if (this.#folder && error.status === 404) {
                    // A reset makes the views reload and discover the reason.
                    if (!isGone) this.#broadcast({reset: true, changes: []});
                    isGone = true;
                    this.#cursor = null;
                    this.#mayHaveMissed = true;
                    onReady();
                    await this.#notifications.next(isReported ? this.#id : "account", count, signal);
                    continue;
                }
                if (error instanceof Problem && !error.isTransient) this.#cursor = null;
                this.#mayHaveMissed = true;
                mayWait = false;
                failures += 1;
                if ((failures > 1 && !error.isBusy) || error.kind === "no-response") this.#setConnected(false);
                await sleep(Math.min(500 * 2 ** failures, maxBackoffMilliseconds));
            }
            onReady();
        }
        onReady();
    }

    /**
     * Waits for changes, but only until the WebSocket opens or reports the account or the folder, and returns whether
     * that has happened. A new role doesn't end a long poll, so it would go unread until the poll timed out.
     */
    async #longPoll(signal) {
        const poll = new AbortController();
        const count = () => this.#notifications.countFor("account") + this.#notifications.countFor(this.#id);
        const known = count();
        this.#notifications.addEventListener("change", () => {
            if (this.#notifications.state !== "closed" && count() !== known) poll.abort();
        }, {signal: poll.signal});
        try {
            await this.#next(AbortSignal.any([signal, poll.signal]), longPollSeconds, 0);
            return false;
        } catch (error) {
            if (!poll.signal.aborted) throw error;
            return true;
        } finally {
            poll.abort();
        }
    }

    /** Reads one page, and returns whether more follow. */
    async #next(signal, waitSeconds, failures) {
        const {min, max} = responseTimeoutMilliseconds;
        const timeoutMilliseconds = waitSeconds > 0 ? null : Math.min(min * 2 ** failures, max);
        if (this.#cursor === null) {
            const query = {folder: this.#folder, locks: true};
            const {cursor, role, lock_state} = await send("GET", "changes", {query, signal, timeoutMilliseconds});
            this.#cursor = cursor;
            this.#broadcast({reset: this.#mayHaveMissed, changes: [], cursor, role, lock_state});
            return;
        }
        const query = {folder: this.#folder, since: this.#cursor, wait: waitSeconds, limit: pageSize, locks: true};
        const {cursor, ...message} =
            await send("GET", "changes", {query, signal, waitSeconds, timeoutMilliseconds, isPaged: true});
        // The feed has no entry for the shared folder itself, which its owner may have renamed.
        if (this.#folder && cursor !== this.#cursor && message.changes.length === 0) message.reset = true;
        // Nor has it one for a lock.
        if (this.#lockState && message.lock_state !== this.#lockState) message.reset = true;
        this.#cursor = cursor;
        this.#broadcast({...message, cursor});
        return message.has_more;
    }

    #setConnected(isConnected) {
        if (this.isConnected !== isConnected) this.#broadcast({isConnected});
    }

    #broadcast(message) {
        if (this.#lifetime.signal.aborted) return;
        this.#channel.postMessage(message);
        this.#receive(message);
    }

    #receive({reset, changes, cursor, role, lock_state: lockState, isConnected}) {
        this.#lockState = lockState ?? this.#lockState;
        if (cursor) this.#cursor = cursor;
        // A tab that didn't start the feed may hear of the role for the first time because it has changed.
        const isBaseline = this.#role === null && !(this.#folder && this.#mayHaveMissed);
        const hasRoleChanged = role && role !== this.#role && !isBaseline;
        this.#role = role ?? this.#role;
        if (hasRoleChanged) this.dispatchEvent(new Event("role"));
        if (isConnected !== undefined) {
            this.isConnected = isConnected;
            this.dispatchEvent(new CustomEvent("connection", {detail: isConnected}));
        } else if (reset || changes.length > 0) {
            this.dispatchEvent(new CustomEvent("changes", {detail: {reset, changes}}));
        }
    }
}
