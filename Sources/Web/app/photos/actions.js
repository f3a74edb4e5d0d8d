// Choosing the timeline's folders, and uploading, downloading, sharing and deleting photos.

import {send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {save} from "../api/edges.js";
import {createLink, rules as readRules} from "../api/sharing.js";
import {confirmAction, openDialog, showConfirmDialog, showFormDialog} from "../components/dialog.js";
import {checkbox, createForm, field, select} from "../components/form.js";
import {showError, toast} from "../components/toasts.js";
import {button, element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName, locationOf, ownDrivePath, rootOf} from "../core/locations.js";
import {canEdit, canRead} from "../core/roles.js";
import {FileActions} from "../files/actions.js";
import {iconOf} from "../files/file-types.js";
import {pickFolder} from "../files/folder-picker.js";
import {foldName, uniqueName} from "../files/names.js";
import {describeRules, passwordField} from "../sharing/links.js";
import {filesOfInput} from "../uploads/sources.js";
import {dayOf} from "./dates.js";
import {DeletedPhotos} from "./library.js";
import {copyWithLocation, copyWithoutLocation, recordOriginal, sharedFolderName} from "./shared-copies.js";

/** Keeps the URL within the 8 KB that proxies accept. */
const maxFilesOfArchive = 500;
/** Browsers drop downloads that start at the same time. */
const downloadIntervalMilliseconds = 2_000;
const maxListedFiles = 100;

export class PhotoActions extends FileActions {
    #deleted = new DeletedPhotos();
    #closeOffers = [];

    /** @param {Photo[]} photos */
    async remove(photos) {
        const files = filesOf(photos);
        if (photos.some(({companions}) => companions) && !await confirmPairs(photos, files)) return false;
        // The timeline refreshes while a large deletion is still running.
        this.#deleted.add(files);
        const isRemoved = await super.remove(files);
        if (!isRemoved) this.#deleted.forget(files);
        return isRemoved;
    }

    /** @param {Item[]} files */
    restore(files) {
        this.#deleted.forget(files);
        this.#closeOffers.splice(0).forEach(close => close());
        return super.restore(files);
    }

    /**
     * Says which of these files are copies of deleted photos, and offers to delete those that the user may.
     *
     * @param {Photo[]} files
     */
    reportCopies(files) {
        const copies = this.#deleted.takeCopies(files);
        if (copies.length === 0) return;
        const editable = copies.filter(canEdit);
        const places = [...new Set(copies.map(locationOf))];
        const where = places.length > 3 ? format.count(places.length, "folder") : places.join(", ");
        const text = editable.length === 1 ? "Delete copy" : `Delete ${editable.length} copies`;
        this.#closeOffers.push(toast(`${copies.length === 1 ? "A copy is" : `${copies.length} copies are`} still in ${where}`,
            {action: editable.length > 0 && {text, run: () => this.remove(editable)}}));
    }
}

/**
 * Adds the raw files, and the videos of Live Photos. One may have been selected before it was paired.
 *
 * @param {Photo[]} photos
 */
function filesOf(photos) {
    return [...new Map(photos.flatMap(photo => [photo, ...photo.companions ?? []]).map(file => [file.id, file])).values()];
}

/** @param {Photo[]} photos @param {Item[]} files */
function confirmPairs(photos, files) {
    const pairs = photos.filter(({companions}) => companions);
    const rows = pairs.slice(0, maxListedFiles).map(photo =>
        element("li", {}, filesOf([photo]).map(({name}) => `“${name}”`).join(" and ")));
    return confirmAction(`Move ${format.count(files.length, "file")} to trash?`, [
        element("p", {}, "These files belong together, and are deleted together:"),
        element("ul", {class: "plain-list photo-pairs"}, rows),
        pairs.length > rows.length && element("p", {class: "hint"}, `And ${format.number(pairs.length - rows.length)} more.`),
    ], "Move to trash");
}

/** @returns folders with `included` */
export async function loadFolders(options) {
    return (await send("GET", "me/photo-folders", options)).folders;
}

/** @param {{id: string, included?: boolean}[]} folders */
function saveFolders(folders) {
    const ids = isIncluded => folders.filter(({included}) => included === isIncluded).map(({id}) => id);
    return send("PUT", "me/photo-folders", {body: {included: ids(true), excluded: ids(false)}});
}

/** @returns whether the user has saved a choice */
export async function chooseFolders() {
    const folders = new Map();
    const list = element("ul", {class: "plain-list"});
    /** @param {Item & {included?: boolean}} folder */
    const addRow = folder => {
        const name = folderName(folder);
        const row = element("li", {}, icon(iconOf(folder)),
            element("div", {}, element("strong", {}, name), element("small", {}, locationOf(folder))),
            select([{key: "show", title: "Show"}, {key: "hide", title: "Hide"}], folder.included ? "show" : "hide",
                {"aria-label": name, onchange: ({target}) => { folder.included = target.value === "show"; }}),
            iconButton("close", `Remove ${name}`, () => {
                folders.delete(folder.id);
                row.remove();
                add.focus();
            }));
        folders.set(folder.id, folder);
        list.append(row);
    };
    const add = button("Add folder", async () => {
        const folder = await pickFolder({title: "Add a folder", action: "Add", start: {path: ""}, excluded: [], allows: canRead});
        if (folder && !folders.has(folder.id)) addRow({...folder, included: true});
    }, {icon: "plus"});
    (await loadFolders()).forEach(addRow);
    const hint = "Photos shows these folders and everything in them. To leave out a subfolder, add it and choose Hide.";
    const opened = openDialog({title: "Choose folders", kind: "photo-folders", content: createForm({
        content: [element("p", {class: "hint"}, hint), list, add], action: "Save",
        buttons: [button("Cancel", () => opened.close(false))],
        send: () => saveFolders([...folders.values()]).then(() => opened.close(true)),
    })});
    return opened.finished;
}

/** The first of the user's own folders that the timeline shows, or else "Photos", which it shows from then on. */
async function uploadFolder() {
    const [own, folders] = [ownDrivePath(), await loadFolders()];
    const chosen = folders.find(({included, path}) => included && path.startsWith(`${own}/`));
    if (chosen) return chosen;
    const folder = await drive.ensureFolder(`${own}/Photos`);
    const others = folders.filter(({id}) => id !== folder.id);
    if (others.length < folders.length || !folders.some(({included, path}) => included && path === own)) {
        await saveFolders([...others, {...folder, included: true}]);
    }
    return folder;
}

/**
 * @param {import("../uploads/uploader.js").Uploader} uploader
 * @param {() => Promise<void>} reloadFolders
 * @param {ReturnType<typeof filesOfInput> | null} dropped the files, or null to ask for them
 */
export function uploadPhotos(uploader, reloadFolders, dropped = null) {
    const upload = async source => Promise.all([uploader.upload(source, await uploadFolder()), reloadFolders()]);
    if (dropped) return void upload(dropped).catch(showError);
    const input = element("input", {type: "file", multiple: true, accept: "image/*,video/*",
        onchange: () => upload(filesOfInput(input)).catch(showError)});
    input.click();
}

/** Downloads a zip archive for each drive or shared folder. */
export function downloadPhotos(photos, actions) {
    const files = filesOf(photos);
    let count = 0;
    for (const root of new Set(files.map(({path}) => rootOf(path)))) {
        const left = files.filter(({path}) => rootOf(path) === root);
        while (left.length > 0) {
            const part = left.splice(0, maxFilesOfArchive);
            setTimeout(() => part.length === 1 ? actions.download(part) : save(archiveURL(part), "Photos.zip"),
                count++ * downloadIntervalMilliseconds);
        }
    }
}

/** @param {Item[]} files */
function archiveURL(files) {
    const folder = files[0].path.split("/");
    while (!files.every(({path}) => path.startsWith(`${folder.join("/")}/`))) folder.pop();
    return `/v1/archive/${folder.map(encodeURIComponent).join("/")}?only=${files.map(({id}) => id.split(":")[1]).join()}`;
}

/**
 * Copies photos into a new folder with a link. Returns the folder, or null if cancelled.
 *
 * @param {Photo[]} photos
 * @param {FileActions} actions
 */
export async function copyForSharing(photos, actions) {
    const rules = await readRules();
    if (!rules.allow_links) throw new Error(describeRules(rules));
    const hint = `Copies go into a new folder in “${sharedFolderName}”. Anyone with its link can view them.`;
    const chosen = await showFormDialog({
        title: `Share ${format.count(photos.length, "photo")}`, action: "Create link",
        content: [field("Folder name", "name", {value: dayOf(photos[0]), required: true, maxlength: 255, hint}),
            rules.require_password && passwordField(rules), checkbox("Include where they were taken", "location")],
        save: async values => ({values, folder: await drive.createFolder(await sharedFolder(), values.name.trim())}),
    });
    if (!chosen) return null;
    const {folder, values} = chosen;
    const [originals, left] = [new Map(), /** @type {Item[]} */ ([])];
    /** @param {Item[]} files */
    const copyAll = (files, copy) => actions.each(files, "Copying", async file => {
        const name = originals.has(foldName(file.name)) ? uniqueName(file.name, new Set(originals.keys())) : file.name;
        originals.set(foldName(name), file.id);
        if (await copy(file, folder, name)) return;
        originals.delete(foldName(name));
        left.push(file);
    });
    await copyAll(filesOf(photos), values.location ? copyWithLocation : copyWithoutLocation);
    if (left.length > 0 && await confirmLocations(left)) await copyAll(left, copyWithLocation);
    // A copy whose response was lost exists too, and must not outlive its photo.
    const copies = await drive.childrenOf(folder);
    if (copies.length === 0) return drive.remove(folder).then(() => null);
    const tied = copies.map(copy => ({...copy, original: originals.get(foldName(copy.name))}));
    if ((await actions.each(tied, "Sharing", recordOriginal)).length < tied.length) return null;
    await createLink(folder, {role: "viewer", password: values.password});
    return folder;
}

/** @param {Item[]} files those whose location can't be removed */
function confirmLocations(files) {
    const [names, more] = [files.slice(0, maxListedFiles), files.length - maxListedFiles];
    return showConfirmDialog(`Also share ${format.count(files.length, "file")}?`, [
        element("p", {}, "The location can’t be removed from the following, which may show where you were:"),
        element("ul", {class: "plain-list photo-pairs"}, names.map(({name}) => element("li", {}, name))),
        more > 0 && element("p", {class: "hint"}, `And ${format.number(more)} more.`),
    ], [{text: "Include", outcome: true}, {text: "Leave out", outcome: false, kind: "primary"}]);
}

/** It starts out hidden from the timeline, where a copy would appear beside its photo. `sharedCopiesOf` finds it there. */
async function sharedFolder() {
    const [folder, chosen] = await Promise.all([drive.ensureFolder(`${ownDrivePath()}/${sharedFolderName}`), loadFolders()]);
    if (!chosen.some(({id}) => id === folder.id)) await saveFolders([...chosen, {...folder, included: false}]);
    return folder;
}
