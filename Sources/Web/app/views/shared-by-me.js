// What the user shares with others from their own drive.

import {element, icon} from "../core/dom.js";
import {count} from "../core/format.js";
import {folderName, placeOf} from "../core/places.js";
import {titleOfRole} from "../core/roles.js";
import {linkToPath} from "../core/route.js";
import {sharedByMe} from "../core/sharing.js";
import {iconOf} from "../files/kinds.js";
import {sorted} from "../files/order.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {makeTabs} from "../parts/tabs.js";
import {Refresher} from "../sharing/refresher.js";

export class SharedByMeView {
    element;
    #user;
    #grid;
    #refresher;
    #message = element("div", {class: "message"});

    constructor({user, notifications}) {
        this.#user = user;
        this.#grid = this.#makeGrid();
        this.#refresher = new Refresher(
            {notifications, read: sharedByMe, onRead: shared => this.#show(filesOf(shared))});
        this.element = element("div", {class: "view shared-by-me"},
            element("header", {class: "top"}, makeTabs("shared-by-me")), this.#grid.element, this.#message);
    }

    open() {
        return this.#refresher.refresh();
    }

    close() {
        this.#refresher.stop();
    }

    #show(files) {
        this.#grid.show(files);
        this.#message.replaceChildren(...(files.length > 0 ? [] : [icon("share"),
            element("h2", {}, "You share nothing"),
            element("p", {}, "Select a file or folder of yours, and choose “Share”.")]));
    }

    #makeGrid() {
        return new Grid({
            label: "Files that you share",
            columns: [
                {key: "name", title: "Name", cell: file => element("div", {class: "names"},
                    element("a", {href: linkToPath(file.path), tabindex: -1, title: file.path},
                        folderName(file)),
                    element("small", {}, describe(file)))},
                {key: "place", title: "In", cell: file => element("span", {}, placeOf(file))},
                {key: "users", title: "Shared with", cell: file => element("span",
                    {title: describe(file)}, describe(file))},
            ],
            picture: file => icon(iconOf(file)),
            onMenu: ([file], place) => openMenu(
                [{text: "Share", icon: "share", run: () => this.#share(file)}], place),
        });
    }

    async #share(file) {
        const {openSharing} = await import("../sharing/dialog.js");
        await openSharing(file, this.#user);
        await this.#refresher.refresh();
    }
}

/** Each file once, with all its users and links. */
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
