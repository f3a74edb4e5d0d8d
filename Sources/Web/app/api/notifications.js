// Receives change notifications over one WebSocket for all tabs.
//
// The tab that holds a Web Lock owns the socket and broadcasts to the others. When it closes, the next tab takes over.

import {sleep} from "./client.js";
import {checkEdge, currentEdge, edgeEvents} from "./edges.js";

const maxBackoffMilliseconds = 30_000;
/** When an edge dies, all its sockets close at once. Each client waits for a random part of this before it reacts. */
const maxJitterMilliseconds = 2_000;
/** A connection can die silently, so listeners check for changes at least this often. */
const recheckMilliseconds = 60_000;

/** Dispatches `change` when something has changed, or may have. */
export class Notifications extends EventTarget {
    /** "connecting", "open" or "closed". While it is closed, listeners must poll. */
    state = "connecting";
    #name;
    #channel;
    /** Notification counts by drive or shared folder. `#countOfAll` counts events that concern all of them. */
    #counts = new Map();
    #countOfAll = 0;
    #isLeader = false;
    /** @type {(() => void) | null} Closes the socket, or is null if none is open. */
    #disconnect = null;
    #lifetime = new AbortController();

    /** @param {Me} user */
    constructor({username}) {
        super();
        this.#name = `holdfast-notifications-${username}`;
        this.#channel = new BroadcastChannel(this.#name);
        this.#channel.onmessage = ({data}) => this.#receive(data);
        this.#channel.postMessage({isStateRequest: true});
        const {signal} = this.#lifetime;
        // Reconnecting shows whether the server is still there. Listeners poll in the meantime.
        edgeEvents.addEventListener("suspect", () => this.#broadcast({isSuspect: true}), {signal});
        navigator.locks.request(this.#name, {signal}, () => this.#lead(signal)).catch(() => {});
    }

    stop() {
        this.#lifetime.abort();
        this.#channel.close();
    }

    /** A counter that increases with each possible change of a drive or shared folder, or of the "account". */
    countFor(id) {
        return this.#countOfAll + (this.#counts.get(id) ?? 0);
    }

    /** Waits until `countFor(id)` differs from `count`, for at most `recheckMilliseconds`. */
    async next(id, count, signal) {
        const end = performance.now() + recheckMilliseconds;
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
        this.#isLeader = true;
        for (let failures = 0; !signal.aborted; failures += 1) {
            const edge = currentEdge();
            if (await this.#listen(edge, signal)) failures = 0;
            if (signal.aborted) return;
            this.#broadcast({state: "closed"});
            const backoff = Math.min(1000 * 2 ** failures, maxBackoffMilliseconds);
            if (!await checkEdge(edge)) await sleep(backoff * (1 - Math.random() / 2));
        }
    }

    /** Resolves when the socket closes, with whether it was ever open. */
    #listen(edge, signal) {
        return new Promise(resolve => {
            const socket = new WebSocket(`${edge.origin.replace(/^http/, "ws")}/v1/notifications?account=true`);
            let wasOpen = false;
            const disconnect = () => {
                if (this.#disconnect === disconnect) this.#disconnect = null;
                socket.close();
                // `onclose` would wait for the server's reply.
                resolve(wasOpen);
            };
            edge.abandoned.addEventListener("abort", disconnect);
            socket.onopen = () => {
                wasOpen = true;
                this.#disconnect = disconnect;
                this.#broadcast({state: "open"});
            };
            socket.onmessage = ({data}) => this.#broadcast({id: JSON.parse(data).id});
            socket.onclose = () =>
                setTimeout(resolve, wasOpen && !signal.aborted ? Math.random() * maxJitterMilliseconds : 0, wasOpen);
            signal.addEventListener("abort", () => socket.close());
        });
    }

    #broadcast(message) {
        if (this.#lifetime.signal.aborted) return;
        this.#channel.postMessage(message);
        this.#receive(message);
    }

    #receive({state, id, isStateRequest, isSuspect}) {
        if (isSuspect) return this.#disconnect?.();
        if (isStateRequest) {
            if (this.#isLeader) this.#channel.postMessage({state: this.state});
            return;
        }
        // Anything may have changed while the socket was down.
        if (state) this.#countOfAll += 1;
        else this.#counts.set(id, (this.#counts.get(id) ?? 0) + 1);
        this.state = state ?? this.state;
        this.dispatchEvent(new Event("change"));
    }
}
