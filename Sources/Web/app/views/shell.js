// What surrounds every view: the ways to the others, the use of space, and the uploads.

import {ChangeFeed} from "../core/changes.js";
import {element, icon} from "../core/dom.js";
import {learnEdges} from "../core/edges.js";
import * as format from "../core/format.js";
import {Notifications} from "../core/notifications.js";
import {isOwn, rememberOwnDrive} from "../core/places.js";
import {currentRoute, linkTo} from "../core/route.js";
import {currentUser} from "../core/session.js";
import {showPlaceInTitle} from "../core/title.js";
import {explainSilence} from "../parts/dead-edge.js";
import {report} from "../parts/notices.js";
import {UploadPanel} from "../uploads/panel.js";
import {UploadQueue} from "../uploads/queue.js";
import {unfinishedUploads} from "../uploads/unfinished.js";
import {unsentGroups} from "../uploads/unsent.js";
import {Uploader} from "../uploads/uploader.js";
import {FilesView} from "./files.js";

/**
 * All views, a line each. The first is the usual one; the others are loaded when they are needed. Those
 * without an icon belong to the `section` of another.
 *
 * A view has an `element`, `open(names)` with the rest of the URL's place, and `close()`. It is made with
 * `{user, feed, notifications, uploader, refresh}`. What `open` throws is reported here, or by the view's
 * `fail(error)` if it has one. Views that read their place again call `refresh()`. A view that has `showUse(drive)`
 * hears when the use of space changes. It opens when the feed is ready, unless it `awaitsFeed` itself.
 */
const views = [
    {name: "files", title: "Files", icon: "folder", load: () => FilesView},
    {name: "recent", title: "Recent", icon: "versions", load: () => import("./found.js").then(it => it.RecentView)},
    {name: "activity", title: "Activity", section: "recent",
        load: () => import("./activity.js").then(it => it.ActivityView)},
    {name: "search", title: "Search", section: "files", load: () => import("./found.js").then(it => it.SearchView)},
    {name: "shared", title: "Shared with me", icon: "share",
        load: () => import("./shared-with-me.js").then(it => it.SharedWithMeView)},
    {name: "shared-by-me", title: "Shared by me", section: "shared",
        load: () => import("./shared-by-me.js").then(it => it.SharedByMeView)},
    {name: "trash", title: "Trash", icon: "trash", load: () => import("./trash.js").then(it => it.TrashView)},
    {name: "users", title: "Manage", icon: "users", isFor: ({administrator}) => administrator,
        load: () => import("./users.js").then(it => it.UsersView)},
    {name: "teams", title: "Teams", section: "users", isFor: ({administrator}) => administrator,
        load: () => import("./teams.js").then(it => it.TeamsView)},
    {name: "cluster", title: "Cluster", section: "users", isFor: ({administrator}) => administrator,
        load: () => import("./cluster.js").then(it => it.ClusterView)},
    {name: "account", title: "Account", icon: "user",
        load: () => import("./account.js").then(it => it.AccountView)},
];

const usePauseMilliseconds = 3_000;

export class Shell {
    element;
    #context;
    #queue;
    #panel;
    #main = element("main");
    #links = new Map();
    /** Ends what is said while no edge answers; null while one does. */
    #silence = null;
    #use = element("a", {class: "use", href: linkTo("account")});
    #useTimer = null;
    /** Whether something has left its folder since the last look. */
    #hasLost = false;
    #current = null;
    /** The place that was asked for last. */
    #wanted = null;
    #ending = new AbortController();

    /** @param queue the user's uploads, if their last session ended in this tab */
    constructor(user, queue = null) {
        this.#queue = queue ?? new UploadQueue(user.username);
        rememberOwnDrive(user.drive.name);
        const notifications = new Notifications(user);
        const feed = new ChangeFeed(user, notifications);
        const refresh = () => this.showPlace();
        const uploader = new Uploader(this.#queue);
        this.#context = {user, feed, notifications, uploader, refresh};
        const {signal} = this.#ending;
        this.#panel = new UploadPanel(this.#queue, uploader, signal);
        this.element = element("div", {class: "shell"}, this.#makeNavigation(), this.#main, this.#panel.element);
        this.showUse(user.drive);
        addEventListener("hashchange", () => this.showPlace(), {signal});
        feed.addEventListener("changes", event => this.#refreshUseSoon(event.detail), {signal});
        feed.addEventListener("connection", event => this.#showConnection(event.detail), {signal});
    }

    /** What fills the screen comes first. */
    async start() {
        if (this.#queue.isSuspended) this.#queue.reopen();
        this.#context.feed.start();
        await this.showPlace();
        if (this.#ending.signal.aborted) return;
        unsentGroups(this.#queue.username).then(groups => this.#panel.showUnsent(groups), report);
        unfinishedUploads().then(uploads => this.#queue.addInterrupted(uploads), report);
        import("../files/jobs.js").then(({showRunning}) => showRunning()).catch(() => {});
        this.#lookForDeletions();
        learnEdges().catch(() => {});
    }

    get isUploading() {
        return this.#queue.isBusy;
    }

    /** Returns the user's uploads. They wait for another session. */
    close() {
        this.#ending.abort();
        this.#wanted = null;
        this.#silence?.abort();
        clearTimeout(this.#useTimer);
        this.#queue.suspend();
        this.#context.feed.stop();
        this.#context.notifications.stop();
        this.#current?.view.close();
        return this.#queue;
    }

    /** Shows what the URL names. What fails because the server doesn't answer is done again when it does. */
    async showPlace() {
        if (this.#ending.signal.aborted) return;
        const place = this.#wanted = this.#place;
        const {known, names} = place;
        const isShared = known.name === "files" && names.length > 0 && !isOwn(names[0]);
        this.#markLink(isShared ? "shared" : known.section ?? known.name);
        for (let failures = 0; this.#wanted === place; failures += 1) {
            try {
                if (this.#current?.known !== known) await this.#enter(place);
                if (this.#wanted !== place) return;
                const {view} = this.#current;
                if (!view.awaitsFeed) await this.#context.feed.ready;
                if (this.#wanted === place) await view.open(names);
                return;
            } catch (error) {
                if (this.#wanted !== place) return;
                const view = this.#current?.known === known ? this.#current.view : null;
                if (view?.fail) view.fail(error);
                else if (failures === 0) report(error, `“${known.title}” can’t be shown`);
                if (!error.isPassing) return;
            }
            await this.#context.feed.awaitAnswer();
        }
    }

    async #enter(place) {
        const {known} = place;
        const View = await known.load();
        // Somebody may have gone on meanwhile.
        if (this.#wanted !== place) return;
        this.#current?.view.close();
        this.#current = {known, view: new View(this.#context)};
        this.#main.replaceChildren(this.#current.view.element);
        showPlaceInTitle(known.title);
    }

    #markLink(current) {
        for (const [name, link] of this.#links) {
            link.setAttribute("aria-current", name === current ? "page" : "false");
        }
    }

    /** What the URL names: a line of the table, and the rest. */
    get #place() {
        const [name, ...names] = currentRoute();
        return {known: this.#views.find(view => view.name === name) ?? this.#views[0], names};
    }

    get #views() {
        return views.filter(({isFor}) => isFor?.(this.#context.user) ?? true);
    }

    #makeNavigation() {
        const links = this.#views.filter(view => view.icon).map(({name, title, icon: picture}) => {
            // Phones have room for one word.
            const [word, ...more] = title.split(" ");
            const rest = more.length > 0 && element("span", {class: "more"}, ` ${more.join(" ")}`);
            const link = element("a", {href: linkTo(name)}, icon(picture), element("span", {}, word, rest));
            this.#links.set(name, link);
            return link;
        });
        return element("aside", {class: "side"},
            element("a", {class: "logo", href: linkTo("files")}, icon("holdfast"), "Holdfast"),
            element("nav", {"aria-label": "Views"}, links), this.#use);
    }

    showUse({file_bytes: files, upload_bytes: uploads, bucket_bytes: buckets, quota_bytes: quota}) {
        const used = Number(files) + Number(uploads) + Number(buckets);
        const limit = quota === null ? "" : ` of ${format.size(quota)}`;
        const meter = quota === null ? null : element("meter",
            {min: 0, max: quota, value: used, high: quota * 0.9, "aria-label": "Space in use"});
        this.#use.replaceChildren(element("div", {}, meter, `${format.size(used)}${limit} used`));
    }

    async #lookForDeletions() {
        if (document.hidden) return;
        try {
            const {showMassDeletions} = await import("../files/mass-deletions.js");
            await showMassDeletions();
        } catch {
            // The next change brings another look.
        }
    }

    #refreshUseSoon({reset, changes}) {
        this.#hasLost ||= reset || changes.some(({kind}) => kind === "left");
        this.#useTimer ??= setTimeout(async () => {
            this.#useTimer = null;
            if (this.#hasLost) this.#lookForDeletions();
            this.#hasLost = false;
            try {
                const user = await currentUser();
                if (!user) return;
                this.showUse(user.drive);
                this.#current?.view.showUse?.(user.drive);
            } catch (error) {
                if (!error.isPassing) report(error);
            }
        }, usePauseMilliseconds);
    }

    #showConnection(isConnected) {
        this.#silence?.abort();
        this.#silence = isConnected ? null : new AbortController();
        if (!isConnected) explainSilence(this.#silence.signal).catch(report);
    }
}
