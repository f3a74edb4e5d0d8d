// What other users share with the user.

import {downloadURL} from "../core/api.js";
import {button, element, icon} from "../core/dom.js";
import {drives} from "../core/drive.js";
import * as format from "../core/format.js";
import {isOwn, rememberShared} from "../core/places.js";
import {mayRead, mayShare, titleOfRole} from "../core/roles.js";
import {go, linkTo, linkToPath} from "../core/route.js";
import {hideShare, sharedWithMe} from "../core/sharing.js";
import {FileActions} from "../files/actions.js";
import {iconOf, viewerOf} from "../files/kinds.js";
import {Viewer} from "../files/viewer.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {notify, report} from "../parts/notices.js";
import {selectionBar} from "../parts/selection-bar.js";
import {makeTabs} from "../parts/tabs.js";
import {Refresher} from "../sharing/refresher.js";

export class SharedWithMeView {
    element;
    #user;
    #uploader;
    #actions;
    #grid;
    #viewer;
    #refresher;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #showHidden;
    /** Entries of the list: the files, with what the API says of their shares. */
    #entries = [];
    #isShowingHidden = false;
    /** The path of a file that the URL names. */
    #path = null;

    constructor({user, feed, notifications, uploader}) {
        this.#uploader = uploader;
        this.#user = user;
        this.#actions = new FileActions(feed);
        this.#grid = this.#makeGrid();
        this.#viewer = new Viewer({
            onShow: file => go(linkTo("shared", file.path), {replace: true}),
            onClose: () => go(linkTo("shared"), {replace: true}),
        });
        this.#refresher = new Refresher(
            {notifications, read: readShares, onRead: shares => this.#take(shares)});
        this.#showHidden = button("Show hidden", () => {
            this.#isShowingHidden = !this.#isShowingHidden;
            this.#show();
        }, {icon: "hidden", hidden: true, "aria-label": "Show hidden"});
        this.element = element("div", {class: "view shared"},
            element("header", {class: "top"}, makeTabs("shared"),
                element("div", {class: "tools"}, this.#showHidden), this.#bar),
            this.#grid.element, this.#message);
    }

    async open([path = null]) {
        this.#path = path;
        this.#view();
        await this.#refresher.refresh();
    }

    close() {
        this.#refresher.stop();
        this.#viewer.hide();
    }

    #take(shares) {
        this.#entries = shares.map(({file, ...share}) => ({...file, ...share}));
        this.#entries.forEach(rememberShared);
        this.#show();
        this.#view();
    }

    #show() {
        const shown = this.#entries.filter(({hidden}) => this.#isShowingHidden || !hidden);
        this.#grid.show(shown);
        this.#showHidden.hidden = !this.#entries.some(({hidden}) => hidden);
        this.#showHidden.setAttribute("aria-pressed", this.#isShowingHidden);
        this.#message.replaceChildren(...(shown.length > 0 ? [] : [icon("share"),
            element("h2", {}, "Nothing is shared with you"),
            element("p", {}, "Files and folders appear here when somebody shares them with you.")]));
    }

    /** Shows the file that the URL names. */
    #view() {
        const files = this.#entries.filter(file => file.kind !== "folder" && viewerOf(file) !== null);
        const file = files.find(({path}) => path === this.#path);
        if (file) this.#viewer.show(file, files);
        else this.#viewer.hide();
    }

    #makeGrid() {
        return new Grid({
            label: "Files that are shared with you",
            columns: [
                {key: "name", title: "Name", cell: file => element("div", {class: "names"}, makeLink(file),
                    element("small", {}, `${file.shared_by} · ${titleOfRole(file.role).toLowerCase()}`))},
                {key: "user", title: "Shared by", cell: file => element("span", {}, file.shared_by)},
                {key: "modified", title: "Since", cell: file => element("span",
                    {title: file.shared_at && format.fullDate(file.shared_at)},
                    file.shared_at ? format.date(file.shared_at) : "")},
                {key: "size", title: "Size", cell: file => mayRead(file) ? format.size(file.size) : ""},
                {key: "role", title: "You", cell: file => element("span", {}, titleOfRole(file.role))},
            ],
            picture: file => icon(iconOf(file)),
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#entriesFor(files), place),
        });
    }

    #showBar(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, this.#entriesFor(files),
            {clear: () => this.#grid.clearSelection()}));
    }

    #entriesFor(files) {
        const isHidden = files.every(({hidden}) => hidden);
        return [
            files.length === 1 && mayShare(files[0])
                && {text: "Share", icon: "share", run: () => this.#share(files[0])},
            files.length === 1 && !mayRead(files[0])
                && {text: "Send files", icon: "upload", run: () => this.#uploader.choose(files[0])},
            files.every(mayRead)
                && {text: "Download", icon: "download", run: () => this.#actions.download(files)},
            files.every(mayRead)
                && {text: "Copy", icon: "copy", run: () => this.#actions.chooseAndCopy(files)},
            // A team's own drive stays in the list.
            !files.some(({isDrive}) => isDrive) && (isHidden
                ? {text: "Show in the list", icon: "shown", run: () => this.#hide(files, false)}
                : {text: "Hide", icon: "hidden", run: () => this.#hide(files, true)}),
        ].filter(Boolean);
    }

    async #share(file) {
        const {openSharing} = await import("../sharing/dialog.js");
        await openSharing(file, this.#user);
    }

    async #hide(files, isHidden) {
        try {
            await Promise.all(files.map(file => hideShare(file, isHidden)));
            const action = {text: "Undo", run: () => this.#hide(files, !isHidden)};
            notify(`${format.items(files)} ${isHidden ? "hidden" : "shown again"}`, {action});
        } catch (error) {
            report(error, "The list stays as it is");
        }
        this.#grid.clearSelection();
        await this.#refresher.refresh();
    }
}

/** What users share, and the drives of the user's teams. */
async function readShares(options) {
    const [shares, known] = await Promise.all([sharedWithMe(options), drives(options)]);
    const shared = new Set(shares.map(({file}) => file.id));
    const others = known.filter(({id, name}) => !isOwn(name) && !shared.has(id));
    return [...shares, ...others.map(({id, name, role, file_bytes: size}) => ({
        file: {id, name, role, size, kind: "folder", path: name, parent_id: null},
        isDrive: true, hidden: false, shared_by: "Team", shared_at: null,
    }))];
}

function makeLink(file) {
    if (!mayRead(file)) return element("span", {}, file.name);
    const attributes = {tabindex: -1, draggable: "false", title: file.name};
    if (file.kind === "folder") attributes.href = linkToPath(file.path);
    else if (viewerOf(file) !== null) attributes.href = linkTo("shared", file.path);
    else Object.assign(attributes, {href: downloadURL(file), download: file.name});
    return element("a", attributes, file.name);
}
