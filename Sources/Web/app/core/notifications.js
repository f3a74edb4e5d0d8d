// Hears from the server at once when something changes, over one WebSocket for all tabs of the browser.
//
// The tab that holds the lock has the socket, and tells the others. When it closes, the next tab gets the lock.

import {pause} from "./api.js";
import {checkEdge, currentEdge, edgeEvents} from "./edges.js";

const longestPauseMilliseconds = 30_000;
/** A connection may end without a sign, so everybody looks again after this time. */
const careMilliseconds = 60_000;

/** Dispatches `change` when something has changed, or may have. */
export class Notifications extends EventTarget {
    /** "connecting", "open" or "closed". While it is closed, others have to ask for changes. */
    state = "connecting";
    #name;
    #channel;
    /** How often something was heard: about each drive or shared folder, by its id, and about all. */
    #counts = new Map();
    #countOfAll = 0;
    #isLeading = false;
    /** Ends the socket; null while there is none. */
    #hangUp = null;
    #ending = new AbortController();

    constructor({username}) {
        super();
        this.#name = `holdfast-notifications-${username}`;
        this.#channel = new BroadcastChannel(this.#name);
        this.#channel.onmessage = ({data}) => this.#hear(data);
        this.#channel.postMessage({asks: true});
        const {signal} = this.#ending;
        // Another socket shows whether the server is still there, and until then everybody asks.
        edgeEvents.addEventListener("doubt", () => this.#tell({isInDoubt: true}), {signal});
        navigator.locks.request(this.#name, {signal}, () => this.#lead(signal)).catch(() => {});
    }

    stop() {
        this.#ending.abort();
        this.#channel.close();
    }

    /** Another number after each change of a drive or shared folder. */
    countFor(id) {
        return this.#countOfAll + (this.#counts.get(id) ?? 0);
    }

    /** Returns when the count is another one, when the state changes, or after some time. */
    async next(id, count, signal) {
        const end = performance.now() + careMilliseconds;
        while (this.countFor(id) === count && performance.now() < end && !signal.aborted) {
            const waiting = new AbortController();
            await new Promise(resolve => {
                this.addEventListener("change", resolve, {signal: waiting.signal});
                signal.addEventListener("abort", resolve, {signal: waiting.signal});
                const timer = setTimeout(resolve, end - performance.now());
                waiting.signal.addEventListener("abort", () => clearTimeout(timer));
            });
            waiting.abort();
        }
    }

    async #lead(signal) {
        this.#isLeading = true;
        for (let failures = 0; !signal.aborted; failures += 1) {
            const edge = currentEdge();
            if (await this.#listen(edge, signal)) failures = 0;
            if (signal.aborted) return;
            this.#tell({state: "closed"});
            if (!await checkEdge(edge)) await pause(Math.min(1000 * 2 ** failures, longestPauseMilliseconds));
        }
    }

    /** Returns when the socket has closed, with whether it was ever open. */
    #listen(edge, signal) {
        return new Promise(resolve => {
            const socket = new WebSocket(`${edge.origin.replace(/^http/, "ws")}/v1/notifications`);
            let wasOpen = false;
            const hangUp = () => {
                if (this.#hangUp === hangUp) this.#hangUp = null;
                socket.close();
                // It says so only when the server has answered.
                resolve(wasOpen);
            };
            edge.left.addEventListener("abort", hangUp);
            socket.onopen = () => {
                wasOpen = true;
                this.#hangUp = hangUp;
                this.#tell({state: "open"});
            };
            socket.onmessage = ({data}) => this.#tell({id: JSON.parse(data).id});
            socket.onclose = () => resolve(wasOpen);
            signal.addEventListener("abort", () => socket.close());
        });
    }

    #tell(news) {
        if (this.#ending.signal.aborted) return;
        this.#channel.postMessage(news);
        this.#hear(news);
    }

    #hear({state, id, asks, isInDoubt}) {
        if (isInDoubt) return this.#hangUp?.();
        if (asks) {
            if (this.#isLeading) this.#channel.postMessage({state: this.state});
            return;
        }
        // What happened while there was no socket is unknown.
        if (state) this.#countOfAll += 1;
        else this.#counts.set(id, (this.#counts.get(id) ?? 0) + 1);
        this.state = state ?? this.state;
        this.dispatchEvent(new Event("change"));
    }
}
