// The viewer for signed-in users: it reads through the files API, and can edit, star, share and delete.

import {readCached} from "../api/cached-content.js";
import {contentURL, readContent} from "../api/client.js";
import {checkEdge, currentEdge, edgeURL} from "../api/edges.js";
import {queryString} from "../api/queries.js";
import {chooseEncoding, readEncoding} from "../api/text-file.js";
import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";
import {iconButton} from "../core/dom.js";
import {canEdit, canShare} from "../core/roles.js";
import {linkToPath} from "../core/route.js";
import {openShareDialog} from "../sharing/dialog.js";
import {downloadAttributes} from "./downloads.js";
import {favoriteButton} from "./favorites.js";
import {pageOf, urlOf} from "./pdf.js";
import {thumbnailPath} from "./thumbnails.js";
import {Viewer} from "./viewer.js";

/**
 * Files have `isOlder` if they are previous versions. The version also bypasses the browser's cache after a change.
 *
 * @param {Item} file
 */
function pathOf(file) {
    return contentURL(file.path) + queryString({[file.isOlder ? "version_id" : "version"]: file.version_id});
}

/** @type {(file: Item, page: number | string) => string} */
const pagePath = ({id, version_id}, page) => `/v1/files/${id}/pages/${page}${queryString({version_id})}`;

export const source = {
    /** @param {Item} file */
    contentURL: file => edgeURL(pathOf(file)),
    /** @param {Item} file */
    thumbnailURL: file => edgeURL(thumbnailPath(file, "large")),
    downloadAttributes,
    markdownURLs: {linkURL: linkToPath, imageURL: path => edgeURL(contentURL(path))},
    /** @param {Item} file */
    read: (file, options) => readContent(pathOf(file), response => response.blob(), options),
    /** @param {Item} file */
    readPage: (file, number, options) => readContent(pagePath(file, number), pageOf, options),
    /** @param {Item} file */
    readWorkbook: (file, options) => readContent(pagePath(file, "grid"), response => response.json(), options),
    /** @param {Item} file */
    locatePDF: (file, name, options) => readContent(pagePath(file, name), urlOf, options),
    checkThumbnail: (file, options) => readContent(thumbnailPath(file, "large"), response => response.blob(), options),
    readCached,
    readEncoding,
    /** @param {Item} file */
    chooseEncoding: async (file, name) => canEdit(file) && !file.isOlder
        && chooseEncoding(file, name).catch(error => showError(error, "Couldn’t remember the encoding")),
    async failOver(url) {
        await checkEdge(currentEdge());
        return new URL(url).origin !== currentEdge().origin && !url.startsWith("blob:");
    },
};

/** Options: `onShow` and `onClose`, as for `Viewer`. With `user` and `actions`, it offers changes. `share` replaces the dialog. */
export class DriveViewer extends Viewer {
    /** @param {{user?: Me, actions?: import("./actions.js").FileActions, share?(file: Item): void, [option: string]: unknown}} options */
    constructor({user, actions, share, ...options}) {
        /** @param {Item} file */
        const edit = async file => {
            const saved = await (await loadDeferred()).editFile(file, actions?.feed);
            // The editor may have corrected the encoding without a new version.
            if (saved.id === file.id && this.isOpen) this.show({...file, ...saved}, undefined, {reloads: true});
        };
        /** @param {Item} file */
        const remove = async file => { if (await actions?.remove([file])) this.leave(file); };
        super({...options, source, actions: (file, {isEditable}) => !user || !actions ? [] : [
            isEditable && canEdit(file) && iconButton("rename", "Edit",
                () => edit(file).catch(error => showError(error, `Couldn’t edit “${file.name}”`))),
            favoriteButton(file),
            canShare(file) && iconButton("share", "Share", () => share ? share(file) : openShareDialog(file, user)),
            // Only the owner can delete a file that is shared by itself.
            canEdit(file) && file.parent_id !== null && iconButton("trash", "Delete", () => remove(file)),
        ].filter(Boolean)});
    }
}
