// The items that others have shared with the user.

import {drives} from "../api/drive.js";
import {hideShare, sharedWithMe} from "../api/sharing.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {selectionBar} from "../components/selection-bar.js";
import {tabs} from "../components/tabs.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {isOwn, cacheSharedName} from "../core/locations.js";
import {canRead, canShare, titleOfRole} from "../core/roles.js";
import {navigate, linkTo, linkToPath} from "../core/route.js";
import {downloadAttributes} from "../files/downloads.js";
import {FileActions} from "../files/actions.js";
import {DriveViewer} from "../files/drive-viewer.js";
import {iconOf, viewerOf} from "../files/file-types.js";
import {openShareDialog} from "../sharing/dialog.js";
import {Poller} from "../sharing/poller.js";

export class SharedWithMeView {
    element;
    #user;
    #uploader;
    #actions;
    #grid;
    #viewer;
    #poller;
    #bar = element("div", {class: "bar"});
    #message = element("div", {class: "message"});
    #showHidden;
    /** Files, merged with the properties of their shares. */
    #entries = [];
    #isShowingHidden = false;
    /** The path of the file in the route, if any. */
    #path = null;

    constructor({user, feed, notifications, uploader}) {
        this.#uploader = uploader;
        this.#user = user;
        this.#actions = new FileActions(feed);
        this.#grid = this.#createGrid();
        this.#viewer = new DriveViewer({
            user, actions: this.#actions,
            onShow: file => navigate(linkTo("shared", file.path), {replace: true}),
            onClose: () => navigate(linkTo("shared"), {replace: true}),
        });
        this.#poller = new Poller(
            {notifications, read: readShares, onRead: shares => this.#update(shares)});
        this.#showHidden = button("Show hidden", () => {
            this.#isShowingHidden = !this.#isShowingHidden;
            this.#show();
        }, {icon: "hidden", hidden: true, "aria-label": "Show hidden"});
        this.element = element("div", {class: "view shared"},
            element("header", {class: "top"}, tabs("shared"),
                element("div", {class: "tools"}, this.#showHidden), this.#bar),
            this.#grid.element, this.#message);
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
        this.#entries = shares.map(({file, ...share}) => ({...file, ...share}));
        this.#entries.forEach(cacheSharedName);
        this.#show();
        this.#view();
    }

    #show() {
        const shown = this.#entries.filter(({hidden}) => this.#isShowingHidden || !hidden);
        this.#grid.show(shown);
        this.#showHidden.hidden = !this.#entries.some(({hidden}) => hidden);
        this.#showHidden.setAttribute("aria-pressed", this.#isShowingHidden);
        this.#message.replaceChildren(...(shown.length > 0 ? [] : [icon("share"),
            element("h2", {}, "Nothing has been shared with you yet"),
            element("p", {}, "Files and folders that others share with you appear here.")]));
    }

    /** Previews the file in the route. */
    #view() {
        const files = this.#entries.filter(file => file.kind !== "folder" && viewerOf(file) !== null);
        const file = files.find(({path}) => path === this.#path);
        if (file) this.#viewer.show(file, files);
        else this.#viewer.hide();
    }

    #createGrid() {
        return new Grid({
            label: "Shared with me",
            columns: [
                {key: "name", title: "Name", cell: file => element("div", {class: "names"}, createLink(file),
                    element("small", {}, `${file.shared_by} · ${titleOfRole(file.role).toLowerCase()}`))},
                {key: "user", title: "Shared by", cell: file => element("span", {}, file.shared_by)},
                {key: "modified", title: "Shared", cell: file => element("span",
                    {title: file.shared_at && format.fullDate(file.shared_at)},
                    file.shared_at ? format.date(file.shared_at) : "")},
                {key: "size", title: "Size", cell: file => canRead(file) ? format.size(file.size) : ""},
                {key: "role", title: "Access", cell: file => element("span", {}, titleOfRole(file.role))},
            ],
            preview: file => icon(iconOf(file)),
            onSelect: files => this.#showBar(files),
            onMenu: (files, place) => openMenu(this.#menuItems(files), place),
        });
    }

    #showBar(files) {
        this.element.classList.toggle("has-selection", files.length > 0);
        this.#bar.replaceChildren(...selectionBar(files, this.#menuItems(files),
            {clear: () => this.#grid.clearSelection()}));
    }

    #menuItems(files) {
        const isHidden = files.every(({hidden}) => hidden);
        return [
            files.length === 1 && canShare(files[0])
                && {text: "Share", icon: "share", run: () => openShareDialog(files[0], this.#user)},
            files.length === 1 && !canRead(files[0])
                && {text: "Upload files", icon: "upload", run: () => this.#uploader.choose(files[0])},
            files.every(canRead)
                && {text: "Download", icon: "download", run: () => this.#actions.download(files)},
            files.every(canRead)
                && {text: "Copy", icon: "copy", run: () => this.#actions.chooseAndCopy(files)},
            // Team drives can't be hidden.
            !files.some(({isDrive}) => isDrive) && (isHidden
                ? {text: "Unhide", icon: "shown", run: () => this.#hide(files, false)}
                : {text: "Hide", icon: "hidden", run: () => this.#hide(files, true)}),
        ].filter(Boolean);
    }

    async #hide(files, isHidden) {
        try {
            await Promise.all(files.map(file => hideShare(file, isHidden)));
            const action = {text: "Undo", run: () => this.#hide(files, !isHidden)};
            toast(`${format.items(files)} ${isHidden ? "hidden" : "unhidden"}`, {action});
        } catch (error) {
            showError(error, `Couldn’t ${isHidden ? "hide" : "unhide"} ${format.items(files)}`);
        }
        this.#grid.clearSelection();
        await this.#poller.refresh();
    }
}

/** Returns the user's shares and team drives. */
async function readShares(options) {
    const [shares, known] = await Promise.all([sharedWithMe(options), drives(options)]);
    const shared = new Set(shares.map(({file}) => file.id));
    const others = known.filter(({id, name}) => !isOwn(name) && !shared.has(id));
    return [...shares, ...others.map(({id, name, role, file_bytes: size}) => ({
        file: {id, name, role, size, kind: "folder", path: name, parent_id: null},
        isDrive: true, hidden: false, shared_by: "Team", shared_at: null,
    }))];
}

function createLink(file) {
    if (!canRead(file)) return element("span", {}, file.name);
    const attributes = {tabindex: -1, draggable: "false", title: file.name};
    if (file.kind === "folder") attributes.href = linkToPath(file.path);
    else if (viewerOf(file) !== null) attributes.href = linkTo("shared", file.path);
    else Object.assign(attributes, downloadAttributes(file));
    return element("a", attributes, file.name);
}
