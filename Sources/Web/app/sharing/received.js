// What others have shared with the user, and the user's notifications. Both follow the notification socket.

import {drives} from "../api/drive.js";
import {answerShare, inbox, sharedWithMe} from "../api/sharing.js";
import {showError, toast} from "../components/toasts.js";
import * as format from "../core/format.js";
import {cacheSharedName, isOwn} from "../core/locations.js";

/** Notifications arrive in bursts. */
const debounceMilliseconds = 200;

/** Dispatches `change`. Both lists are empty until `start`. */
export class Received extends EventTarget {
    /** The shared items and team drives: files, merged with the properties of their shares. */
    shares = [];
    notifications = [];
    isLoaded = false;
    #socket;
    #signal;
    /** The socket's count when the lists were requested. */
    #count = null;
    #loads = 0;
    #timer = null;

    constructor(socket, signal) {
        super();
        this.#socket = socket;
        this.#signal = signal;
    }

    start() {
        const check = () => {
            if (this.#socket.countFor("account") === this.#count) return;
            this.#timer ??= setTimeout(() => {
                this.#timer = null;
                // After an error, the next message or reconnection tries again.
                this.refresh().catch(() => {});
            }, debounceMilliseconds);
        };
        this.#socket.addEventListener("change", check, {signal: this.#signal});
        check();
    }

    async refresh() {
        const count = this.#socket.countFor("account");
        const number = this.#loads += 1;
        const options = {signal: this.#signal};
        const [shares, {notifications}] = await Promise.all([readShares(options), inbox(options)]);
        if (number !== this.#loads) return;
        this.#count = count;
        Object.assign(this, {shares, notifications, isLoaded: true});
        this.dispatchEvent(new Event("change"));
    }

    /** @param state "accepted" or "declined" */
    async answer(files, state) {
        const isAccepted = state === "accepted";
        try {
            await Promise.all(files.map(({id}) => answerShare(id, state)));
            toast(`${isAccepted ? "Accepted" : "Declined"} ${format.items(files)}`);
            await this.refresh();
        } catch (error) {
            showError(error, `Couldn’t ${isAccepted ? "accept" : "decline"} ${format.items(files)}`);
        }
    }
}

/** Returns the user's shares and team drives, each item once. */
export async function readShares(options) {
    const [shares, known] = await Promise.all([sharedWithMe(options), drives(options)]);
    const items = new Map(shares.map(({file, ...share}) => [file.id, {...file, ...share}]));
    for (const {id, name, role, file_bytes: size} of known) {
        if (isOwn(name) || items.has(id)) continue;
        items.set(id, {id, name, role, size, kind: "folder", path: name, parent_id: null,
            isDrive: true, state: "accepted", shared_by: "Team", shared_at: null});
    }
    items.forEach(cacheSharedName);
    return [...items.values()];
}
