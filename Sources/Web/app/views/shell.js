// The layout around all views: navigation, search, the account menu and the upload panel.

import {ChangeFeed} from "../api/changes.js";
import {ClusterWatch} from "../api/cluster.js";
import {discoverEdges} from "../api/edges.js";
import {Notifications} from "../api/notifications.js";
import {currentUser} from "../api/session.js";
import {avatar} from "../components/avatar.js";
import {healthBanner} from "../components/health-banner.js";
import {showShortcuts} from "../components/keyboard-shortcuts.js";
import {showOfflineToast} from "../components/offline-toast.js";
import {SearchBox} from "../components/search-box.js";
import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {setOwnDrive} from "../core/locations.js";
import {remember} from "../core/display-names.js";
import {currentRoute, linkTo} from "../core/route.js";
import {setTitle} from "../core/title.js";
import {loadFavorites} from "../files/favorites.js";
import {showRunningJobs} from "../files/jobs.js";
import {Received} from "../sharing/received.js";
import {interruptedUploads} from "../uploads/interrupted.js";
import {UploadPanel} from "../uploads/panel.js";
import {UploadQueue} from "../uploads/queue.js";
import {unsentGroups} from "../uploads/unsent.js";
import {Uploader} from "../uploads/uploader.js";
import {loadLibraries} from "../vendor/load.js";
import {FilesView} from "./files.js";
import {Navigation} from "./navigation.js";

/**
 * All views. The first is the default. The navigation lists those with an icon, and marks the `section` of others.
 * A `View` that is a string names an export of deferred.js.
 *
 * A view is constructed with `{user, feed, notifications, received, navigation, search, uploader, refresh, cluster,
 * showUser}`. `SearchBox.attach` describes how it, or its `searchTarget`, can use the search box. It has
 * an `element` and `open(names)`, which receives the rest of the route. `open` is called once the feed is
 * ready, unless the view sets `awaitsFeed`, and again after `refresh()`. The optional `fail(error)` handles errors of
 * `open`, the optional `showUsage(drive)` receives changes of the storage usage, and the optional `close()` cleans up.
 */
const views = [
    {name: "files", title: "My files", icon: "folder", View: FilesView},
    {name: "photos", title: "Photos", icon: "image", View: "PhotosView"},
    {name: "recent", title: "Recents", icon: "clock", View: "RecentView"},
    {name: "favorites", title: "Starred", icon: "star", View: "FavoritesView"},
    {name: "activity", title: "Activity", section: "recent", View: "ActivityView"},
    {name: "search", title: "Search", View: "SearchView"},
    {name: "shared", title: "Shared", icon: "users", View: "SharedWithMeView"},
    {name: "shared-by-me", title: "Shared by me", section: "shared", View: "SharedByMeView"},
    {name: "my-links", title: "My links", section: "shared", View: "OwnLinksView"},
    {name: "requests", title: "File requests", icon: "request", View: "FileRequestsView"},
    {name: "trash", title: "Trash", icon: "trash", View: "TrashView"},
    {name: "notifications", title: "Notifications", View: "NotificationsView"},
    {name: "users", title: "Users", isForAdministrators: true, View: "UsersView"},
    {name: "teams", title: "Teams", isForAdministrators: true, View: "TeamsView"},
    {name: "links", title: "Links", isForAdministrators: true, View: "AllLinksView"},
    {name: "usage", title: "Usage", isForAdministrators: true, View: "UsageView"},
    {name: "quarantine", title: "Quarantine", isForAdministrators: true, View: "FindingsView"},
    {name: "settings", title: "Server settings", isForAdministrators: true, View: "SettingsView"},
    {name: "cluster", title: "Status", isForAdministrators: true, View: "ClusterView"},
    {name: "setup", title: "Setup", isForAdministrators: true, View: "SetupView"},
    {name: "account", title: "Settings", View: "AccountView"},
    {name: "storage", title: "Storage", View: "StorageView"},
    {name: "buckets", title: "Buckets", View: "BucketsView"},
];

const usageDelayMilliseconds = 3_000;

export class Shell {
    element;
    #context;
    #queue;
    #panel;
    #main = element("main", {onkeydown: event => {
        if (event.key !== "?" || !event.target.matches("[role=grid]")) return;
        event.preventDefault();
        showShortcuts();
    }});
    /** @type {AbortController | null} Closes the offline toast, or is null while connected. */
    #offlineToast = null;
    #usage = element("a", {class: "gauge", href: linkTo("storage")});
    #account = element("button", {type: "button", class: "account-button", "aria-label": "Account",
        "aria-haspopup": "menu", onclick: () => this.#openAccountMenu().catch(showError)});
    /** @type {number | null} */
    #usageTimer = null;
    /** @type {{entry: object, view: View} | null} */
    #current = null;
    /** @type {object | null} The most recently requested route. */
    #wanted = null;
    #lifetime = new AbortController();

    /**
     * @param {Me} user
     * @param queue the user's uploads from an expired session in this tab
     */
    constructor(user, queue = null) {
        this.#queue = queue ?? new UploadQueue(user.username);
        setOwnDrive(user.drive.name);
        const notifications = new Notifications(user);
        const feed = new ChangeFeed(user, notifications);
        const refresh = () => this.showRoute();
        const uploader = new Uploader(this.#queue);
        const {signal} = this.#lifetime;
        const received = new Received(notifications, signal);
        this.#context = {user, feed, notifications, received, uploader, refresh, cluster: new ClusterWatch(),
            search: new SearchBox(signal), showUser: changed => this.showUser(changed)};
        this.#context.navigation = new Navigation(this.#views.filter(view => view.icon), received);
        const warnings = element("div");
        this.#main.append(healthBanner(this.#context.cluster), warnings);
        received.addEventListener("change", () => loadDeferred().then(
            ({showMassChanges}) => showMassChanges(warnings, received, user), () => {}), {signal});
        this.#panel = new UploadPanel(this.#queue, uploader, signal);
        this.element = element("div", {class: "shell"}, this.#createSidebar(),
            element("header", {}, element("span", {class: "logo phone"}, icon("holdfast")),
                this.#context.search.element, this.#context.navigation.bell, this.#account),
            this.#main, this.#panel.element);
        this.showUser(user);
        addEventListener("hashchange", () => this.showRoute(), {signal});
        feed.addEventListener("changes", () => this.#scheduleUsageRefresh(), {signal});
        feed.addEventListener("connection", event => this.#showConnection(/** @type {CustomEvent} */ (event).detail), {signal});
    }

    /** Shows the view first, and then starts background work. */
    async start() {
        if (this.#queue.isSuspended) this.#queue.reopen();
        this.#context.feed.start();
        if (this.#context.user.administrator) this.#context.cluster.run(this.#lifetime.signal);
        await this.showRoute();
        if (this.#lifetime.signal.aborted) return;
        this.#context.received.start();
        unsentGroups(this.#queue.username).then(groups => this.#panel.showUnsent(groups), showError);
        interruptedUploads().then(uploads => this.#queue.addInterrupted(uploads), showError);
        showRunningJobs().catch(() => {});
        loadFavorites().catch(() => {});
        discoverEdges().catch(() => {});
        // Load them now, because this edge may be down by the time they are needed.
        loadDeferred().catch(() => {});
        loadLibraries().catch(() => {});
    }

    get isUploading() {
        return this.#queue.isBusy;
    }

    /** Returns the upload queue, suspended until the next session. */
    close() {
        this.#lifetime.abort();
        this.#wanted = null;
        this.#offlineToast?.abort();
        clearTimeout(this.#usageTimer);
        this.#queue.suspend();
        this.#context.feed.stop();
        this.#context.notifications.stop();
        this.#current?.view.close?.();
        return this.#queue;
    }

    /** Shows the current route. After a transient error, retries when the server is reachable. */
    async showRoute() {
        if (this.#lifetime.signal.aborted) return;
        const route = this.#wanted = this.#route;
        const {entry, names} = route;
        // The file browser marks the drive or shared folder that it has opened.
        if (this.#current?.entry !== entry) this.#context.navigation.mark(entry.section ?? entry.name);
        for (let failures = 0; this.#wanted === route; failures += 1) {
            try {
                const View = typeof entry.View === "string" ? (await loadDeferred())[entry.View] : entry.View;
                if (this.#wanted !== route) return;
                const {view} = this.#current?.entry === entry ? this.#current : this.#enter(entry, View);
                if (!view.awaitsFeed) await this.#context.feed.ready;
                if (this.#wanted === route) await view.open(names);
                return;
            } catch (error) {
                if (this.#wanted !== route) return;
                const view = this.#current?.entry === entry ? this.#current.view : null;
                if (view?.fail) view.fail(error);
                else if (failures === 0) showError(error, `Couldn’t load “${entry.title}”`);
                if (!error.isTransient) return;
            }
            await this.#context.feed.waitForConnection();
        }
    }

    #enter(entry, View) {
        this.#current?.view.close?.();
        this.#current?.view.element.remove();
        this.#current = {entry, view: new View(this.#context)};
        this.#main.append(this.#current.view.element);
        this.#context.search.attach(this.#current.view.searchTarget ?? this.#current.view);
        setTitle(entry.title);
        return this.#current;
    }

    /** The current route as an entry of `views` and the remaining segments. */
    get #route() {
        const [name, ...names] = currentRoute();
        return {entry: this.#views.find(view => view.name === name) ?? this.#views[0], names};
    }

    get #views() {
        return views.filter(view => !view.isForAdministrators || this.#context.user.administrator);
    }

    #createSidebar() {
        const {cluster, navigation} = this.#context;
        const setup = element("a", {class: "gauge", href: linkTo("setup"), hidden: true});
        cluster.addEventListener("setup", () => {
            setup.hidden = cluster.stepsLeft === 0;
            setup.replaceChildren(element("b", {}, "Finish setting up"), `${format.count(cluster.stepsLeft, "step")} left`);
        });
        return element("aside", {class: "sidebar"},
            element("a", {class: "logo", href: linkTo("files")}, icon("holdfast"), "Holdfast"),
            navigation.element, setup, this.#usage);
    }

    /**
     * Updates the user's face, and the storage bar, which only a quota gives a meaning.
     *
     * @param {Me} user
     */
    showUser(user) {
        this.#context.user = user;
        remember([user]);
        this.#account.replaceChildren(avatar(user.username, user.display_name), icon("chevron-down"));
        const {file_bytes: files, upload_bytes: uploads, bucket_bytes: buckets, quota_bytes: quota} = user.drive;
        const used = Number(files) + Number(uploads) + Number(buckets);
        this.#usage.hidden = quota === null;
        this.#usage.replaceChildren(`${format.size(used)}${quota === null ? "" : ` of ${format.size(quota)}`} used`,
            element("progress", {max: quota, value: used, class: quota !== null && used > quota * 0.9 && "full",
                "aria-hidden": "true"}));
    }

    async #openAccountMenu() {
        (await loadDeferred()).openAccountMenu(this.#context.user, this.#usage.textContent, this.#account);
    }

    #scheduleUsageRefresh() {
        this.#usageTimer ??= setTimeout(async () => {
            this.#usageTimer = null;
            try {
                const user = await currentUser();
                if (!user) return;
                this.showUser(user);
                this.#current?.view.showUsage?.(user.drive);
            } catch (error) {
                if (!error.isTransient) showError(error);
            }
        }, usageDelayMilliseconds);
    }

    #showConnection(isConnected) {
        this.#offlineToast?.abort();
        this.#offlineToast = isConnected ? null : new AbortController();
        if (this.#offlineToast) showOfflineToast(this.#offlineToast.signal).catch(showError);
    }
}
