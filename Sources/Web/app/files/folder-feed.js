// Combines the change feeds of the user's drive and of the shared folder that is open.

import {ChangeFeed} from "../api/changes.js";
import {sleep} from "../api/client.js";
import * as drive from "../api/drive.js";
import {isOwn, cacheSharedName, rootOf} from "../core/locations.js";

const maxTeamWaitMilliseconds = 1_000;

/** Dispatches `changes` and `role` like `ChangeFeed`, and `name` when the shared folder may have been renamed. */
export class FolderFeed extends EventTarget {
    #user;
    #notifications;
    #received;
    #root = null;
    /** @type {ChangeFeed | null} */
    #shared = null;

    /** @param {Context} context */
    constructor({feed, notifications, received, user}, signal) {
        super();
        this.#user = user;
        this.#notifications = notifications;
        this.#received = received;
        this.#relay(feed, signal);
        signal.addEventListener("abort", () => this.#shared?.stop());
    }

    /** Subscribes to a path's changes. Await it before listing the folder, so that no change is missed. */
    async follow(path) {
        const root = rootOf(path);
        if (root === this.#root) return;
        this.#shared?.stop();
        this.#shared = null;
        this.#root = null;
        if (!isOwn(path)) {
            // The list of drives has the team's name, and says whether it allows links.
            const team = !root.includes(":")
                && Promise.race([this.#received.refresh().catch(() => {}), sleep(maxTeamWaitMilliseconds)]);
            const file = await drive.find(root);
            cacheSharedName(file);
            if (file.kind === "folder") await Promise.all([this.#listenTo(file), team]);
        }
        this.#root = root;
    }

    /** @param {Item} folder */
    async #listenTo(folder) {
        const isAccepted = () => this.#received.shares.some(({id, state}) => id === folder.id && state === "accepted");
        const feed = new ChangeFeed(this.#user, this.#notifications, folder, isAccepted);
        this.#shared?.stop();
        this.#shared = feed;
        this.#relay(feed);
        feed.addEventListener("changes", event => {
            if (/** @type {CustomEvent} */ (event).detail.reset) this.#readName(folder);
        });
        await feed.start();
    }

    /** @param {Item} file */
    async #readName({id}) {
        // The view reports why the folder can't be read.
        const folder = await drive.get(id).catch(() => null);
        if (folder === null) return;
        cacheSharedName(folder);
        this.dispatchEvent(new Event("name"));
    }

    #relay(feed, signal) {
        feed.addEventListener("changes", ({detail}) =>
            this.dispatchEvent(new CustomEvent("changes", {detail})), {signal});
        feed.addEventListener("role", () => this.dispatchEvent(new Event("role")), {signal});
    }
}
