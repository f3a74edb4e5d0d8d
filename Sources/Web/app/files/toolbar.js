// The open folder's buttons, and the faces of those who have access to it.

import {grantsOn} from "../api/sharing.js";
import {openMenu} from "../components/menu.js";
import {button, element} from "../core/dom.js";
import {isOwn, ownDrivePath} from "../core/locations.js";
import {displayName, faceOf, loadNames} from "../core/display-names.js";
import {canEdit, canLink, canShare} from "../core/roles.js";
import {linkTo, navigate} from "../core/route.js";
import {openFileRequest} from "../sharing/dialog.js";
import {favoriteMenuItem} from "./favorites.js";

const maxFaces = 3;

/** Options: `actions`, `list`, `details`, `share(folder)`, `upload(options)` and `createFolder()`. */
export class Toolbar {
    element;
    /** Belongs beside the folder's name. */
    sharing;
    #options;
    /** @type {Item | null} */
    #folder = null;
    #faces = element("span", {class: "faces", role: "img", hidden: true});
    #editButtons;
    #shareButtons;

    constructor(options) {
        const {list, details, share, upload, createFolder} = this.#options = options;
        const menuButton = (text, icon, kind, entries) => button(text,
            event => openMenu(entries(), event.currentTarget, text), {icon, kind, "aria-haspopup": "menu"});
        this.#editButtons = [
            menuButton("Upload", "upload", "primary", () => [
                {text: "Upload files", icon: "file", run: () => upload()},
                {text: "Upload folder", icon: "folder", run: () => upload({isFolder: true})},
            ]),
            button("New folder", createFolder, {icon: "folder-plus", kind: "desktop"}),
        ];
        this.#shareButtons = [["Share folder", "desktop"], ["Share", "phone"]].map(([text, kind]) =>
            button(text, () => share(this.#folder), {icon: "share", kind, "aria-label": "Share folder"}));
        this.sharing = element("div", {class: "tools"}, this.#faces, this.#shareButtons[0],
            menuButton("View", "list", "quiet phone", () => list.menuItems));
        this.element = element("div", {class: "toolbar"}, this.#editButtons, this.#shareButtons[1],
            menuButton("More", "more", "plain", () => this.#moreItems()), element("span", {class: "spacer desktop"}),
            menuButton("View", "list", "quiet desktop", () => list.menuItems), details.toggle);
        this.show(null);
    }

    /**
     * Shows what the user may do with a folder, or nothing for null.
     *
     * @param {Item | null} folder
     */
    show(folder) {
        const isOther = folder?.id !== this.#folder?.id;
        this.#folder = folder;
        this.element.hidden = this.sharing.hidden = !folder;
        if (!folder) return;
        for (const control of this.#editButtons) control.hidden = !canEdit(folder);
        for (const control of this.#shareButtons) control.hidden = !this.#isShareable;
        if (isOther) this.#showFaces([]);
    }

    /** A failure keeps the faces as they are: the details panel and the share dialog report it. */
    async loadFaces() {
        const folder = this.#folder;
        if (!folder || folder.path === ownDrivePath()) return;
        const grants = canShare(folder) ? await grantsOn(folder).catch(() => null) : [];
        if (!grants) return;
        const isPrivate = grants.length === 0 && isOwn(folder.path);
        const names = isPrivate ? [] : [...new Set([folder.owner, ...grants.map(({username}) => username)])];
        await loadNames(names);
        if (this.#folder === folder) this.#showFaces(names);
    }

    #showFaces(names) {
        this.#faces.hidden = names.length === 0;
        this.#faces.title = this.#faces.ariaLabel = names.map(name => displayName(name)).join(", ");
        this.#faces.replaceChildren(...names.slice(0, maxFaces).map(name => faceOf(name)),
            names.length > maxFaces ? element("span", {class: "avatar soft"}, `+${names.length - maxFaces}`) : "");
        this.#options.list.isShared = names.length > 0 || this.#folder !== null && !isOwn(this.#folder.path);
    }

    /** One click must not expose all of the user's files. */
    get #isShareable() {
        return this.#folder !== null && canLink(this.#folder) && this.#folder.path !== ownDrivePath();
    }

    #moreItems() {
        const {actions, details, createFolder} = this.#options;
        const folder = this.#folder;
        if (!folder) return [];
        return [
            ...(canEdit(folder) ? [
                {text: "New folder", icon: "folder-plus", run: createFolder},
                {text: "New text file", icon: "text", run: () => actions.createFile(folder, "txt")},
                {text: "New Markdown file", icon: "document", run: () => actions.createFile(folder, "md")}, null,
            ] : []),
            this.#isShareable && {text: "Request files", icon: "request", run: () => openFileRequest(folder)},
            {text: "Download this folder", icon: "download", run: () => actions.download([folder])},
            /[/:]/.test(folder.path) && favoriteMenuItem([folder]),
            {text: "Folder details", icon: "panel", run: () => details.open(folder)},
            !/[/:]/.test(folder.path) && canShare(folder)
                && {text: "Storage", icon: "space", run: () => navigate(linkTo("storage", folder.path))},
            ...(canEdit(folder) ? [null, {text: "Rewind this folder", hint: "Undo all changes since a time you choose",
                icon: "rewind", run: () => actions.showRewind(folder)}] : []),
        ].filter(entry => entry !== false);
    }
}
