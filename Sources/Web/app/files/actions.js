// File operations with their dialogs, progress, confirmations and undo.

import {maxPendingChanges} from "../api/batch.js";
import {sleep} from "../api/client.js";
import * as drive from "../api/drive.js";
import {confirmAction, promptForName, showConfirmDialog} from "../components/dialog.js";
import {toast, showError} from "../components/toasts.js";
import {element} from "../core/dom.js";
import {loadDeferred} from "../core/deferred.js";
import * as format from "../core/format.js";
import {folderName, locationOf} from "../core/locations.js";
import {nameOf} from "../core/display-names.js";
import {download} from "./downloads.js";
import {isPhoto} from "./file-types.js";
import {transferSelection, waitForJob} from "./jobs.js";
import {foldName, uniqueName} from "./names.js";
import {isBlocked} from "./scan.js";

/** Browsers open six connections per host. Two remain for listings and the change feed. */
const maxConcurrentRequests = 4;
/** Operations on more files show progress. */
const progressThreshold = 5;
/** After operations on more files, the result stays visible, because the user may have looked away. */
const persistentThreshold = 100;
const progressMilliseconds = 2_000;
/** About half a minute of retries, enough for the cluster to replace a failed node. */
const maxAttempts = 10;
const maxBackoffMilliseconds = 4_000;
const maxListedLinks = 100;

/** Deletions made in this tab, which need no warning: `{drive, since, until}` in server time. */
export const ownDeletions = [];

export class FileActions {
    #feed;

    constructor(feed) {
        this.#feed = feed;
    }

    get feed() {
        return this.#feed;
    }

    /** @param {Item} parent */
    async createFolder(parent) {
        return promptForName({
            title: "New folder", label: "Name", name: "New folder", action: "Create",
            save: async name => {
                const folder = await drive.createFolder(parent, name);
                this.#feed.publish({kind: "changed", file: folder});
                return folder;
            },
        });
    }

    createFile(parent, extension) {
        loadDeferred().then(({createTextFile}) => createTextFile(parent, extension, this.#feed), showError);
    }

    /**
     * @param {Item} file
     * @returns whether the file now has the name
     */
    async rename(file, name) {
        if (name === file.name) return true;
        try {
            this.#changed(await drive.rename(file, name));
            return true;
        } catch (error) {
            showError(error, `Couldn’t rename “${file.name}”`);
            return false;
        }
    }

    /**
     * @param {Item[]} files
     * @returns whether anything was deleted
     */
    async remove(files) {
        const copies = !files.some(file => file.kind === "folder" || isPhoto(file)) ? [] : await loadDeferred()
            .then(({sharedCopiesOf}) => sharedCopiesOf(files))
            .catch(error => (showError(error, "Couldn’t look for shared copies of photos"), []));
        // "9" sorts after every timestamp. It is a placeholder until the real times are known.
        const deletion = {drive: drive.driveOf(files[0]), since: "9", until: "9"};
        ownDeletions.push(deletion);
        let last = "";
        // The copies go first. Otherwise the server might delete one, and Undo would miss it.
        const removed = await this.each([...copies, ...files], "Deleting", async file => {
            let time = null;
            try {
                time = await withRetries(() => drive.remove(file), isGone);
            } catch (error) {
                // Another client deleted it first, so it isn't ours to undo.
                if (!isGone(error)) throw error;
            }
            this.#left(file);
            if (!time) return false;
            if (time < deletion.since) deletion.since = time;
            if (time > last) last = time;
            return true;
        }, maxPendingChanges);
        deletion.until = last;
        if (removed.length === 0) return false;
        const own = removed.filter(file => !copies.includes(file));
        const what = [own.length > 0 && format.items(own),
            own.length < removed.length && format.count(removed.length - own.length, "shared copy", "shared copies")];
        const undo = async () => {
            await this.restore(removed);
            // The server no longer ties a restored copy to its original.
            if (copies.length > 0) await this.each(copies, "Restoring", (await loadDeferred()).recordOriginal);
        };
        toast(`Moved ${what.filter(Boolean).join(" and ")} to trash`, {
            action: {text: "Undo", run: undo},
            isPersistent: removed.length > persistentThreshold,
        });
        return true;
    }

    /**
     * Restores files from the trash, renaming those whose names are taken.
     *
     * @param {Item[]} files
     */
    async restore(files) {
        const restored = [];
        /** @param {Item} file */
        const restore = async file => {
            restored.push(await withRetries(() => drive.restore(file)));
        };
        // Restore in reverse order of deletion, folders first, so that items return into their restored parents.
        const folders = files.filter(file => file.kind === "folder" && file.deleted_at)
            .sort((one, two) => String(one.deleted_at) < String(two.deleted_at) ? 1 : -1);
        await this.each(folders, "Restoring", restore, 1);
        await this.each(files.filter(file => !folders.includes(file)), "Restoring", restore, maxPendingChanges);
        this.#feed.publish(...restored.map(file => ({kind: "changed", file})));
        if (restored.length === 1) toast(`Restored “${restored[0].name}” to ${locationOf(restored[0])}`);
        else if (restored.length > 1) toast(`Restored ${format.items(restored)}`);
    }

    /** @param {Item[]} files */
    async deletePermanently(files) {
        const deleted = await this.each(files, "Deleting",
            file => withRetries(() => drive.deletePermanently(file), isGone), maxPendingChanges);
        if (deleted.length > 0) toast(`Permanently deleted ${format.items(deleted)}`);
    }

    /** @param {Item[]} files */
    async chooseAndMove(files) {
        const title = `Move ${format.items(files)} to`;
        const folder = await pickFolder({title, action: "Move here", start: files[0], excluded: files});
        if (folder) await this.move(files, folder);
    }

    /** @param {Item[]} files @param {Item} folder */
    async move(files, folder) {
        const moving = files.filter(file => file.parent_id !== folder.id && file.id !== folder.id);
        const crossDrive = moving.filter(file => !drive.areInDriveOf(folder, [file]));
        if (!await this.#confirmCrossDriveMove(crossDrive, folder)) return;
        // Files get new IDs in another drive.
        const newIDs = new Map();
        const replaced = new Map();
        /** @param {Item} file @param {Item} result */
        const arrived = (file, result) => {
            newIDs.set(file, result.id);
            this.#left(file);
            this.#changed(result);
        };
        const {done, rest} = await transferSelection("move", moving, folder, arrived);
        const others = await this.#transferAll(rest, folder, "Moving", async (file, options) => {
            // A file that has replaced another is gone, so a retry doesn't find it.
            const result = await transfer(file, folder, () => drive.move(file, folder, options),
                error => options.replace && isGone(error)) ?? await drive.get(options.replaced.id);
            if (options.replaced) replaced.set(file, options.replaced);
            arrived(file, result);
        });
        const moved = [...done, ...others];
        if (moved.length === 0) return;
        const undo = async () => {
            await this.#moveBack(moved.filter(file => !replaced.has(file)), newIDs);
            await this.each([...replaced.keys()], "Moving back", file => this.#undoReplace(file, replaced.get(file)));
        };
        toast(`Moved ${format.items(moved)} to “${folderName(folder)}”`, {action: {text: "Undo", run: undo}});
    }

    /**
     * A move to another drive deletes links. If these files have any, lists them and asks for confirmation.
     *
     * @param {Item[]} files
     * @param {Item} folder
     */
    async #confirmCrossDriveMove(files, folder) {
        let count = 0;
        const links = [];
        const checked = await this.each(files, "Preparing to move", async file => {
            const found = await drive.nestedLinksOf(file);
            count += found.count;
            links.push(...found.links);
        });
        if (checked.length < files.length) return false;
        return count === 0 || await confirmLinkDeletion(count, links.slice(0, maxListedLinks), folder);
    }

    /**
     * Restores a file that was moved over another, and reverts the other to its previous version.
     *
     * @param {Item} file
     */
    async #undoReplace(file, replaced) {
        // Only a file with its own history, shares or links went to the trash.
        this.#changed(await drive.restore(file).catch(error => {
            if (!isGone(error)) throw error;
            return finished(drive.copy(replaced, drive.parentOf(file), {name: file.name}));
        }));
        this.#changed(await drive.restoreVersion(replaced, {version_id: replaced.version_id}));
    }

    /** @param {Item[]} files */
    async #moveBack(files, newIDs) {
        const isSameDrive = files.every(file => drive.areInDriveOf(drive.parentOf(file), [{id: newIDs.get(file)}]));
        await this.each(files, "Moving back", async file => {
            const id = newIDs.get(file);
            const moved = {...file, id};
            const back = drive.parentOf(file);
            const move = options => transfer(moved, back, () => drive.move(moved, back, options));
            const result = await move({}).catch(error => {
                if (error.kind !== "name-taken") throw error;
                return move({name: uniqueName(file.name, new Set([foldName(file.name)]))});
            });
            this.#feed.publish({kind: "left", id, parent_id: null}, {kind: "changed", file: result});
        }, isSameDrive ? maxPendingChanges : maxConcurrentRequests);
    }

    /** @param {Item[]} files */
    async chooseAndCopy(files) {
        const title = `Copy ${format.items(files)} to`;
        const folder = await pickFolder({title, action: "Copy here", start: files[0], excluded: []});
        if (folder) await this.copy(files, folder);
    }

    /**
     * @param {Item[]} files
     * @param {Item} folder
     * @returns whether anything was copied
     */
    async copy(files, folder) {
        const {done, rest} = await transferSelection("copy", files, folder, (_, copy) => this.#changed(copy));
        const others = await this.#transferAll(rest, folder, "Copying", async (file, options) => {
            const copy = () => drive.copy(file, folder, options);
            const created = await transfer(file, folder, copy, ({kind}) => kind === "name-taken");
            if (created) this.#changed(created);
        });
        const copied = [...done, ...others];
        if (copied.length > 0) toast(`Copied ${format.items(copied)} to “${folderName(folder)}”`);
        return copied.length > 0;
    }

    /** @param {Item} file */
    showLocks(file) {
        return loadDeferred().then(({showLocks}) => showLocks(file, this.#feed), showError);
    }

    /** @param {Item} folder */
    showRewind(folder) {
        loadDeferred().then(({showRewind}) => showRewind(folder), showError);
    }

    /** @param {Item} file */
    showVersions(file) {
        return loadDeferred().then(({showVersions}) => showVersions(file, this.#feed), showError);
    }

    /**
     * Downloads files, and folders as zip archives.
     *
     * @param {Item[]} files
     */
    download(files) {
        const blocked = files.filter(isBlocked);
        if (blocked.length > 0) {
            const what = blocked.length === 1 ? `“${blocked[0].name}”` : format.count(blocked.length, "file");
            toast(`Couldn’t download ${what}, which virus scanning has blocked`, {kind: "problem"});
        }
        // Browsers drop downloads that start at the same time.
        files.filter(file => !isBlocked(file)).forEach((file, index) => setTimeout(() => {
            download(file, file.kind === "folder" ? `${folderName(file)}.zip` : file.name);
        }, index * 300));
    }

    /**
     * Moves or copies files into a folder, and prompts once for all name conflicts. Copies within the same folder get
     * unique names without a prompt.
     *
     * @param {Item[]} files
     * @param {Item} folder
     * @returns the files that were transferred
     */
    async #transferAll(files, folder, verb, run) {
        const conflicts = files.filter(file => file.parent_id === folder.id);
        const isSameFolder = conflicts.length > 0;
        const others = files.filter(file => file.parent_id !== folder.id);
        const concurrency = drive.areInDriveOf(folder, files) ? maxPendingChanges : maxConcurrentRequests;
        const result = await this.each(others, verb, async file => {
            try {
                await run(file, {});
            } catch (error) {
                if (error.kind !== "name-taken") throw error;
                conflicts.push(file);
                return false;
            }
            return true;
        }, concurrency);
        if (conflicts.length === 0) return result;
        const choice = isSameFolder ? "keep" : await promptForConflict(conflicts, folder);
        if (choice === null || choice === "skip") return result;
        const children = await drive.childrenOf(folder)
            .catch(error => showError(error, `${verb} ${describePart(conflicts, files)} failed`));
        if (!children) return result;
        const names = new Set(children.map(child => foldName(child.name)));
        const renamed = await this.each(conflicts, verb, async file => {
            if (choice === "replace" && file.kind !== "folder") {
                const replaced = children.find(child => foldName(child.name) === foldName(file.name));
                return run(file, {replace: true, replaced});
            }
            const name = uniqueName(file.name, names);
            names.add(foldName(name));
            return run(file, {name});
        }, concurrency);
        return [...result, ...renamed];
    }

    /**
     * Runs an operation on files concurrently, with progress and a Stop button. Returns those that succeeded.
     *
     * @param {Item[]} files
     */
    async each(files, verb, run, concurrency = maxConcurrentRequests) {
        const finished = [];
        const failed = [];
        let waiting = [...files];
        const stopShowing = files.length > progressThreshold ? this.#showProgress(files, verb, finished, () => {
            const skipped = waiting;
            waiting = [];
            toast(`Stopped. Skipped ${describePart(skipped, files)}`, {isPersistent: true});
        }) : null;
        const work = async () => {
            for (let file = waiting.shift(); file; file = waiting.shift()) {
                try {
                    if (await run(file) !== false) finished.push(file);
                } catch (error) {
                    failed.push({file, error});
                    // The session has expired, so the rest would fail too.
                    if (error.status === 401) failed.push(...waiting.splice(0).map(other => ({file: other, error})));
                }
            }
        };
        await Promise.all(Array.from({length: concurrency}, work));
        stopShowing?.();
        if (failed.length > 0) {
            showError(failed[0].error, `${verb} ${describePart(failed.map(({file}) => file), files)} failed`);
        }
        return finished;
    }

    /**
     * Returns a function that closes the toast.
     *
     * @param {Item[]} files
     */
    #showProgress(files, verb, finished, stop) {
        const progress = toast(`${verb} ${format.items(files)}…`, {kind: "busy", action: {text: "Stop", run: stop}});
        const timer = setInterval(() => {
            progress.setText(`${verb} ${format.items(files)}… ${Math.floor(finished.length / files.length * 100)}%`);
        }, progressMilliseconds);
        return () => {
            clearInterval(timer);
            progress();
        };
    }

    /** @param {Item} file */
    #changed(file) {
        this.#feed.publish({kind: "changed", file});
    }

    /** @param {Item} file */
    #left(file) {
        this.#feed.publish({kind: "left", id: file.id, name: file.name, parent_id: file.parent_id});
    }
}

/**
 * "“a.txt”", "7 items", or "5 of 10,000 items".
 *
 * @param {Item[]} some
 * @param {Item[]} files
 */
function describePart(some, files) {
    const isPart = some.length < files.length && files.length > progressThreshold;
    return isPart ? `${format.number(some.length)} of ${format.items(files)}` : format.items(some);
}

/** After a retry, this means that the first request succeeded but its response was lost. */
function isGone({status}) {
    return status === 404;
}

/**
 * Retries a request after transient errors.
 *
 * @template T
 * @param {() => Promise<T>} request
 * @param {(error: {status: number, kind: string}) => boolean} isDone returns whether a retry's error means that an
 * earlier attempt succeeded
 * @returns the response, or undefined if it was lost
 */
async function withRetries(request, isDone = () => false) {
    for (let attempts = 1; ; attempts += 1) {
        try {
            return await request();
        } catch (error) {
            if (attempts > 1 && isDone(error)) return undefined;
            if (!error.isTransient || attempts === maxAttempts) throw error;
        }
        await sleep(Math.min(250 * 2 ** attempts, maxBackoffMilliseconds));
    }
}

/**
 * Moves or copies a file and returns the result. Retries only within a drive, since jobs recover by themselves.
 *
 * @param {Item} file
 * @param {{id: string}} folder
 * @param {(error: {status: number, kind: string}) => boolean} [isDone]
 */
function transfer(file, folder, send, isDone) {
    return drive.areInDriveOf(folder, [file]) ? withRetries(() => finished(send()), isDone) : finished(send());
}

/** Returns the file that an operation produces, waiting for its job if it started one. */
async function finished(operation) {
    const response = await operation;
    return response.total_items === undefined ? response : waitForJob(response);
}

/**
 * @param {Reply<"files/ID/nested-links">["links"]} links those of the `count` links that the user may see
 * @param {Item} folder
 */
function confirmLinkDeletion(count, links, folder) {
    const rows = links.map(link => element("li", {}, element("div", {},
        element("strong", {}, link.file.name),
        element("small", {}, link.label && `${link.label} · `, "created by ", nameOf(link.created_by),
            ` · in ${locationOf(link.file)}`))));
    const unlisted = count - links.length;
    return confirmAction(`${format.count(count, "link")} will stop working`, [
        element("p", {}, `“${folderName(folder)}” is in another drive. Moving there permanently deletes the links, `
            + "and ends the sharing with users and teams."),
        rows.length > 0 && element("ul", {class: "plain-list"}, rows),
        rows.length > 0 && unlisted > 0 && element("p", {class: "hint"}, `And ${format.number(unlisted)} more.`),
    ], "Move and delete links");
}

/**
 * @param {Item[]} files
 * @param {Item} folder
 * @returns "replace", "keep", "skip", or null
 */
export function promptForConflict(files, folder) {
    const isOne = files.length === 1;
    const title = isOne ? `“${files[0].name}” already exists`
        : `${format.count(files.length, "item")} already exist`;
    const examples = files.slice(0, 3).map(({name}) => `“${name}”`).join(", ") + (files.length > 3 ? " and more" : "");
    const text = `“${folderName(folder)}” already contains ${isOne ? "an item with this name" : examples}. `
        + "Replaced files can be restored. Folders are never replaced.";
    return showConfirmDialog(title, element("p", {}, text), [
        {text: "Skip", outcome: "skip"},
        {text: "Keep both", outcome: "keep"},
        {text: "Replace", outcome: "replace", kind: "primary"},
    ]);
}

function pickFolder(options) {
    return loadDeferred().then(deferred => deferred.pickFolder(options), error => void showError(error));
}
