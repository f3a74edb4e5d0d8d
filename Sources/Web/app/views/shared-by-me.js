// What the user shares with others, and their file requests.

import {sharedByMe} from "../api/sharing.js";
import {openMenu} from "../components/menu.js";
import {SearchableList} from "../components/searchable-list.js";
import {tabs} from "../components/tabs.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName, locationOf, ownDrivePath} from "../core/locations.js";
import {faceOf, fullName, nameOf} from "../core/display-names.js";
import {linkToPath, navigate} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {pickFolder} from "../files/folder-picker.js";
import {ListViewer} from "../files/list-viewer.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {openFileRequest, openShareDialog} from "../sharing/dialog.js";
import {summaryOf} from "../sharing/links.js";
import {Poller} from "../sharing/poller.js";

const maxNames = 3;

/** Lists `rowsOf({grants, links})`. A row's menu has one `action`, and opens its item. */
class SharesView {
    element;
    /** @type {SearchableList<Item & {file?: Item}>} */
    searchTarget;
    #poller;

    constructor(notifications, {header, rowsOf, action, empty: [symbol, heading, text], ...options}) {
        const order = {key: "name", isDescending: false};
        const list = this.searchTarget = new SearchableList({order,
            .../** @type {SearchableListOptions<Item & {file?: Item}>} */ (options), onMenu: ([row], place) => openMenu([
            {...action, run: () => action.run(row).then(() => this.open())},
            {text: row.file ? "Open folder" : "Open", icon: "folder", run: () => navigate(linkToPath((row.file ?? row).path))},
        ], place)});
        const message = element("div", {class: "message", hidden: true},
            icon(symbol), element("h2", {}, heading), element("p", {}, text));
        this.#poller = new Poller({notifications, read: given => sharedByMe(given).then(rowsOf), onRead: rows => {
            list.show(rows);
            message.hidden = rows.length > 0;
        }});
        this.element = element("div", {class: "view shared-by-me"},
            element("header", {class: "top"}, header), list.status, list.grid.element, message);
    }

    open() {
        return this.#poller.refresh();
    }

    close() {
        this.#poller.stop();
    }
}

export class SharedByMeView extends SharesView {
    /** @type {ListViewer} */
    #viewer;
    #lifetime = new AbortController();

    /** @param {Context} context */
    constructor({user, feed, notifications}) {
        super(notifications, {
            label: "Shared by me", header: tabs("shared-by-me"), rowsOf: filesOf,
            searchLabel: "Search shared items", textOf: file => [file.name, ...file.users.map(fullName)].join(" "),
            onShow: () => this.#viewer.update(),
            empty: ["share", "You haven’t shared anything yet", "Select a file or folder and click “Share”."],
            columns: [
                {key: "name", title: "Name", sorts: true, cell: file => names(linkTo(file), describe(file))},
                {key: "place", title: "Location", sorts: locationOf, cell: file => element("span", {}, locationOf(file))},
                {key: "users", title: "Shared with", cell: file => element("span", {class: "named-face"},
                    element("span", {class: "faces"}, file.users.slice(0, maxNames).map(name => faceOf(name, "small")),
                        file.links > 0 && element("span", {class: "avatar small soft"}, icon("link"))),
                    element("span", {}, describe(file)))},
            ],
            /** @param {Item} file */
            preview: file => file.kind === "folder" ? icon("type-shared") : thumbnailOf(file),
            action: {text: "Share", icon: "share", run: file => openShareDialog(file, user)},
        });
        this.#viewer = new ListViewer(this.searchTarget, {user, actions: new FileActions(feed), signal: this.#lifetime.signal});
    }

    close() {
        super.close();
        this.#lifetime.abort();
    }
}

export class FileRequestsView extends SharesView {
    /** @param {Context} context */
    constructor({notifications}) {
        /** @param {Item} folder @param {Link} [link] */
        const show = (folder, link) => openFileRequest(folder, link).then(() => this.open()).catch(showError);
        const create = async () => {
            const folder = await pickFolder({title: "Where should the files go?", action: "Next",
                start: {path: `${ownDrivePath()}/`}, excluded: []});
            if (folder) await show(folder);
        };
        super(notifications, {
            label: "File requests", searchLabel: "Search file requests",
            textOf: link => `${link.name} ${folderName(link.file)}`,
            header: [element("h1", {}, "File requests"),
                element("div", {class: "tools"}, button("New", create, {icon: "plus", kind: "primary"}))],
            rowsOf: ({links}) => links.filter(({role}) => role === "uploader")
                .map(link => ({...link, name: link.label || folderName(link.file)})),
            empty: ["request", "Collect files from anyone",
                "Send a link, and their files arrive in your folder. They need no account, and see nothing of yours."],
            columns: [
                {key: "name", title: "Title", sorts: true, cell: link => names(element("button", {class: "choice", tabindex: -1,
                    onclick: () => show(link.file, link)}, link.name), summaryOf(link))},
                {key: "place", title: "Folder", sorts: ({file}) => folderName(file),
                    cell: ({file}) => element("span", {}, linkTo(file))},
                {key: "users", title: "Link", cell: link => element("span", {}, summaryOf(link))},
            ],
            preview: () => element("span", {class: "avatar soft team"}, icon("request")),
            action: {text: "Link and settings", icon: "link", run: link => openFileRequest(link.file, link)},
        });
    }
}

function names(title, detail) {
    return element("div", {class: "names"}, title, element("small", {}, detail));
}

/** @param {Item} file */
function linkTo(file) {
    return element("a", {href: linkToPath(file.path), tabindex: -1}, folderName(file));
}

/**
 * Groups grants and links by file.
 *
 * @param {Reply<"shares/by-me">} shared
 */
function filesOf({grants, links}) {
    const files = new Map();
    /** @param {Item} file */
    const entryOf = file => {
        if (!files.has(file.id)) files.set(file.id, {...file, users: [], links: 0});
        return files.get(file.id);
    };
    for (const {through, username} of grants) entryOf(through).users.push(username);
    for (const {file} of links) entryOf(file).links += 1;
    return [...files.values()];
}

function describe({users, links}) {
    return [...users.slice(0, maxNames).map(name => nameOf(name)),
        users.length > maxNames && `${users.length - maxNames} more`, links > 0 && format.count(links, "link"),
    ].filter(Boolean).flatMap(part => [", ", part]).slice(1);
}
