// What others have shared with the user, and the user's notifications. Both follow the notification socket.

import {drives} from "../api/drive.js";
import {answerShare, inbox, sharedWithMe} from "../api/sharing.js";
import {ownTeams} from "../api/teams.js";
import {showError, toast} from "../components/toasts.js";
import * as format from "../core/format.js";
import {cacheSharedName, isOwn} from "../core/locations.js";
import {displayName, fullName, isTeam, loadNames} from "../core/display-names.js";
import {setLinkableDrives} from "../core/roles.js";
import {drivesKey} from "../core/storage.js";

/** Notifications arrive in bursts. */
const debounceMilliseconds = 200;

/** Dispatches `change`. Both lists are empty until `start`. */
export class Received extends EventTarget {
    /** @type {Share[]} The shared items and team drives: files, merged with the properties of their shares. */
    shares = [];
    /** @type {InboxEntry[]} */
    notifications = [];
    isLoaded = false;
    #socket;
    #signal;
    /** The socket's count when the lists were requested. */
    #count = null;
    #loads = 0;
    /** @type {number | null} */
    #timer = null;

    constructor(socket, signal) {
        super();
        this.#socket = socket;
        this.#signal = signal;
        JSON.parse(localStorage.getItem(drivesKey) ?? "[]").forEach(cacheSharedName);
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
        if (number !== this.#loads || this.#signal.aborted) return;
        localStorage.setItem(drivesKey,
            JSON.stringify(shares.filter(share => share.isTeam), ["path", "name", "isTeam"]));
        this.#count = count;
        Object.assign(this, {shares, notifications, isLoaded: true});
        this.dispatchEvent(new Event("change"));
    }

    /**
     * @param {Pick<Item, "id" | "name">[]} files
     * @param state "accepted" or "declined"
     */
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
export async function readShares(options, includesOlder = false) {
    const [shares, known] = await Promise.all([sharedWithMe({...options, includesOlder}), drives(options)]);
    const items = new Map(shares.map(({file, ...share}) => [file.id, /** @type {Share} */ ({...file, ...share})]));
    const others = known.filter(({name}) => !isOwn(name));
    const linkable = others.filter(({role, member_links: isAllowed}) => isAllowed && role === "editor");
    const [mine] = await Promise.all(
        [linkable.length > 0 ? ownTeams() : [], loadNames(others.map(({owner}) => owner))]);
    setLinkableDrives(linkable.filter(({owner}) => mine.some(({name}) => name === owner)).map(({name}) => name));
    for (const {id, name: path, owner, role, file_bytes: size} of others) {
        const item = items.get(id) ?? {id, role, size, kind: "folder", path, parent_id: null,
            isDrive: true, state: "accepted", shared_by: owner, shared_at: null};
        // A stranger's drive must not pass for that of one of the user's teams.
        const name = path !== owner ? path : item.isDrive ? displayName(owner) : fullName(owner);
        items.set(id, /** @type {Share} */ ({...item, name, owner, isTeam: item.isDrive ?? isTeam(owner)}));
    }
    items.forEach(cacheSharedName);
    return [...items.values()];
}
