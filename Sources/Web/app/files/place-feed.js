// Reports the changes of the drive, and of the shared folder that somebody looks at.

import {ChangeFeed} from "../core/changes.js";
import * as drive from "../core/drive.js";
import {isOwn, rememberShared, topOf} from "../core/places.js";

/** Dispatches `changes` and `role`, as `ChangeFeed` does, and `name` when the shared folder may have another one. */
export class PlaceFeed extends EventTarget {
    #user;
    #notifications;
    #top = null;
    #shared = null;

    constructor({feed, notifications, user}, signal) {
        super();
        this.#user = user;
        this.#notifications = notifications;
        this.#relay(feed, signal);
        signal.addEventListener("abort", () => this.#shared?.stop());
    }

    /** Must have ended before the folder with this path is listed, so that no later change is missed. */
    async follow(path) {
        const top = topOf(path);
        if (top === this.#top) return;
        this.#shared?.stop();
        this.#shared = null;
        this.#top = null;
        if (!isOwn(path)) {
            const file = await drive.find(top);
            rememberShared(file);
            if (file.kind === "folder") await this.#listenTo(file);
        }
        this.#top = top;
    }

    async #listenTo(folder) {
        const feed = new ChangeFeed(this.#user, this.#notifications, folder);
        this.#shared?.stop();
        this.#shared = feed;
        this.#relay(feed);
        feed.addEventListener("changes", ({detail}) => { if (detail.reset) this.#readName(folder); });
        await feed.start();
    }

    async #readName({id}) {
        // The view finds out by itself why a folder can't be read.
        const folder = await drive.get(id).catch(() => null);
        if (folder === null) return;
        rememberShared(folder);
        this.dispatchEvent(new Event("name"));
    }

    #relay(feed, signal) {
        feed.addEventListener("changes", ({detail}) =>
            this.dispatchEvent(new CustomEvent("changes", {detail})), {signal});
        feed.addEventListener("role", () => this.dispatchEvent(new Event("role")), {signal});
    }
}
