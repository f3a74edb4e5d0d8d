// The items that others have shared with the user.

import {openMenu} from "../components/menu.js";
import {SearchableList} from "../components/searchable-list.js";
import {selectionBar} from "../components/selection-bar.js";
import {tabs} from "../components/tabs.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {displayName, fullName, nameOf, faceAndName} from "../core/display-names.js";
import {canLink, canRead, titleOfRole} from "../core/roles.js";
import {navigate, linkTo, linkToFile, linkToPath} from "../core/route.js";
import {downloadAttributes} from "../files/downloads.js";
import {FileActions} from "../files/actions.js";
import {DriveViewer} from "../files/drive-viewer.js";
import {iconOf, viewerOf} from "../files/file-types.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {openShareDialog} from "../sharing/dialog.js";
import {Poller} from "../sharing/poller.js";
import {readShares} from "../sharing/received.js";

export class SharedWithMeView {
    element;
    searchTarget;
    #user;
    #uploader;
    #received;
    #actions;
    #grid;
    #viewer;
    #poller;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #showDeclined;
    /** Files, merged with the properties of their shares. */
    #entries = [];
    #isShowingDeclined = false;
    /** @type {string | null} The path of the file in the route, if any. */
    #path = null;

    /** @param {Context} context */
    constructor({user, feed, notifications, uploader, received}) {
        this.#received = received;
        this.#uploader = uploader;
        this.#user = user;
        this.#actions = new FileActions(feed);
        this.searchTarget = this.#createList();
        this.#grid = this.searchTarget.grid;
        this.#viewer = new DriveViewer({
            user, actions: this.#actions,
            onShow: file => navigate(linkTo("shared", file.path), {replace: true}),
            onClose: () => navigate(linkTo("shared"), {replace: true}),
        });
        this.#poller = new Poller(
            {notifications, read: options => readShares(options, true), onRead: shares => this.#update(shares)});
        this.#showDeclined = button("Show declined", () => {
            this.#isShowingDeclined = !this.#isShowingDeclined;
            this.#show();
        }, {icon: "hidden", hidden: true, "aria-label": "Show declined"});
        this.element = element("div", {class: "view shared"},
            element("header", {class: "top"}, tabs("shared"),
                element("div", {class: "tools"}, this.#showDeclined), this.#bar),
            this.searchTarget.status, this.#grid.element, this.#message);
    }

    async open([path = null]) {
        this.#path = path;
        this.#view();
        await this.#poller.refresh();
    }

    close() {
        this.#poller.stop();
        this.#viewer.hide();
    }

    #update(shares) {
        this.#entries = shares;
        this.#show();
        this.#view();
    }

    #show() {
        const shown = this.#entries.filter(({state}) => this.#isShowingDeclined || state !== "declined");
        this.searchTarget.show(shown);
        this.#showDeclined.hidden = !this.#entries.some(({state}) => state === "declined");
        this.#showDeclined.setAttribute("aria-pressed", this.#isShowingDeclined);
        this.#message.replaceChildren(...(shown.length > 0 ? [] : [icon("share"),
            element("h2", {}, "Nothing has been shared with you yet"),
            element("p", {}, "Files and folders that others share with you appear here.")]));
    }

    /** Previews the file in the route. */
    #view() {
        const file = this.#entries.filter(viewerOf).find(({path}) => path === this.#path);
        if (!file) return this.#viewer.hide();
        this.#viewer.show(file, this.searchTarget.shown.filter(viewerOf));
        // That route leads back here, but works for the file's owner too.
        if (location.hash === linkTo("shared", file.path)) history.replaceState(null, "", linkToFile(file));
    }

    /** @returns {SearchableList<Share>} */
    #createList() {
        return new SearchableList({
            label: "Shared with me", searchLabel: "Search shared items",
            textOf: file => `${file.name} ${fullName(file.shared_by)}`,
            columns: [
                {key: "name", title: "Name", sorts: true, cell: file => [
                    element("div", {class: "names"}, createLink(file),
                        element("small", {}, nameOf(...senderOf(file)), ` · ${titleOfRole(file.role)}`)),
                    file.state !== "accepted"
                        && element("span", {class: "tag"}, file.state === "pending" ? "Pending" : "Declined"),
                ]},
                {key: "user", title: "Shared by", sorts: file => displayName(file.shared_by),
                    cell: file => faceAndName(...senderOf(file))},
                {key: "modified", title: "Shared", sorts: file => file.shared_at ?? "", cell: file => element("span",
                    {title: file.shared_at && format.fullDate(file.shared_at)},
                    file.shared_at ? format.date(file.shared_at) : "")},
                {key: "size", title: "Size", sorts: file => Number(file.size ?? 0),
                    cell: file => canRead(file) ? format.size(file.size) : ""},
                {key: "role", title: "Access", cell: file => element("span", {}, titleOfRole(file.role))},
            ],
            // Anybody can offer a share, and so could put an image here.
            preview: file => file.kind === "folder" ? icon("type-shared")
                : file.state === "accepted" ? thumbnailOf(file) : icon(iconOf(file)),
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
        });
    }

    /** @param {Share[]} files */
    #showBar(files) {
        this.#bar.replaceChildren(...selectionBar(files, this.#menuItems(files),
            {clear: () => this.#grid.clearSelection()}));
    }

    /** @param {Share[]} files */
    #menuItems(files) {
        // Team drives need no answer.
        const allows = answer => !files.some(({isDrive}) => isDrive) && files.some(({state}) => state !== answer);
        return [
            allows("accepted") && {text: "Accept", icon: "check", run: () => this.#answer(files, "accepted")},
            files.length === 1 && canLink(files[0])
                && {text: "Share", icon: "share", run: () => openShareDialog(files[0], this.#user)},
            files.length === 1 && !canRead(files[0])
                && {text: "Upload files", icon: "upload", run: () => this.#uploader.choose(files[0])},
            files.every(canRead)
                && {text: "Download", icon: "download", run: () => this.#actions.download(files)},
            files.every(canRead)
                && {text: "Copy", icon: "copy", run: () => this.#actions.chooseAndCopy(files)},
            allows("declined") && {text: "Decline", icon: "block", run: () => this.#answer(files, "declined")},
        ].filter(Boolean);
    }

    /** @param {Share[]} files */
    async #answer(files, state) {
        await this.#received.answer(files, state);
        this.#grid.clearSelection();
        await this.#poller.refresh();
    }
}

/**
 * A stranger may have a familiar display name, so a new share leads with the username, which isn't cut off.
 *
 * @param {Share} share
 * @returns {[string, (() => string)?]}
 */
function senderOf({shared_by: name, state}) {
    return state === "accepted" ? [name] : [name, () => [...new Set([name, displayName(name)])].join(" · ")];
}

/** @param {Share} file */
function createLink(file) {
    if (!canRead(file)) return element("span", {}, file.name);
    const attributes = {tabindex: -1, draggable: "false", title: file.name};
    if (file.kind === "folder") attributes.href = linkToPath(file.path);
    else if (viewerOf(file) !== null) attributes.href = linkTo("shared", file.path);
    else Object.assign(attributes, downloadAttributes(file));
    return element("a", attributes, file.name);
}
