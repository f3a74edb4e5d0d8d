// The items in the user's drive that are shared with others.

import {sharedByMe} from "../api/sharing.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {tabs} from "../components/tabs.js";
import {element, icon} from "../core/dom.js";
import {count} from "../core/format.js";
import {folderName, locationOf} from "../core/locations.js";
import {titleOfRole} from "../core/roles.js";
import {linkToPath} from "../core/route.js";
import {iconOf} from "../files/file-types.js";
import {sorted} from "../files/sorting.js";
import {openShareDialog} from "../sharing/dialog.js";
import {Poller} from "../sharing/poller.js";

export class SharedByMeView {
    element;
    #user;
    #grid;
    #poller;
    #message = element("div", {class: "message"});

    constructor({user, notifications}) {
        this.#user = user;
        this.#grid = this.#createGrid();
        this.#poller = new Poller(
            {notifications, read: sharedByMe, onRead: shared => this.#show(filesOf(shared))});
        this.element = element("div", {class: "view shared-by-me"},
            element("header", {class: "top"}, tabs("shared-by-me")), this.#grid.element, this.#message);
    }

    open() {
        return this.#poller.refresh();
    }

    close() {
        this.#poller.stop();
    }

    #show(files) {
        this.#grid.show(files);
        this.#message.replaceChildren(...(files.length > 0 ? [] : [icon("share"),
            element("h2", {}, "You haven’t shared anything yet"),
            element("p", {}, "Select a file or folder and click “Share”.")]));
    }

    #createGrid() {
        return new Grid({
            label: "Shared by me",
            columns: [
                {key: "name", title: "Name", cell: file => element("div", {class: "names"},
                    element("a", {href: linkToPath(file.path), tabindex: -1, title: file.path},
                        folderName(file)),
                    element("small", {}, describe(file)))},
                {key: "place", title: "Location", cell: file => element("span", {}, locationOf(file))},
                {key: "users", title: "Shared with", cell: file => element("span",
                    {title: describe(file)}, describe(file))},
            ],
            preview: file => icon(iconOf(file)),
            onMenu: ([file], place) => openMenu(
                [{text: "Share", icon: "share", run: () => this.#share(file)}], place),
        });
    }

    async #share(file) {
        await openShareDialog(file, this.#user);
        await this.#poller.refresh();
    }
}

/** Groups grants and links by file. */
function filesOf({grants, links}) {
    const files = new Map();
    const entryOf = file => {
        if (!files.has(file.id)) files.set(file.id, {...file, grants: [], links: []});
        return files.get(file.id);
    };
    for (const {through, ...grant} of grants) entryOf(through).grants.push(grant);
    for (const {file, ...link} of links) entryOf(file).links.push(link);
    return sorted([...files.values()], {key: "name", isDescending: false});
}

function describe({grants, links}) {
    const users = grants.map(({username, role}) => `${username} (${titleOfRole(role).toLowerCase()})`);
    return [...users, ...(links.length > 0 ? [count(links.length, "link")] : [])].join(", ");
}
