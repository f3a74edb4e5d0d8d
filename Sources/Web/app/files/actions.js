// What users do with files: each action says what it did, and can be undone where that makes sense.

import * as drive from "../core/drive.js";
import {downloadURL, pause} from "../core/api.js";
import {mostTogether} from "../core/batch.js";
import {element} from "../core/dom.js";
import {save} from "../core/edges.js";
import * as format from "../core/format.js";
import {folderName, placeOf} from "../core/places.js";
import {ask, askName} from "../parts/dialog.js";
import {notify, report} from "../parts/notices.js";
import {folded, freeName} from "./names.js";

/** Browsers open six connections to a host. The others are for the list, and for what has changed. */
const requestsAtOnce = 4;
/** Fewer files need no progress. */
const longCount = 5;
/** Whoever starts with more files may not look when it is over, so the result stays in sight. */
const veryLongCount = 100;
const progressMilliseconds = 2_000;
/** Half a minute, in which the cluster replaces a node that has died. */
const mostAttempts = 10;
const longestPauseMilliseconds = 4_000;
const maxListedLinks = 100;

/** What was deleted on this page: `{drive, since, until}`, with times as the server has them. Nobody needs a warning. */
export const deletionsHere = [];

export class FileActions {
    #feed;

    constructor(feed) {
        this.#feed = feed;
    }

    async createFolder(parent) {
        return askName({
            title: "New folder", label: "Name", name: "New folder", action: "Create",
            save: async name => {
                const folder = await drive.createFolder(parent, name);
                this.#feed.report({kind: "changed", file: folder});
                return folder;
            },
        });
    }

    /** @returns whether the file has the name now */
    async rename(file, name) {
        if (name === file.name) return true;
        try {
            this.#changed(await drive.rename(file, name));
            return true;
        } catch (error) {
            report(error, `“${file.name}” keeps its name`);
            return false;
        }
    }

    async remove(files) {
        // No time is later than "9", until the first and the last are known.
        const deletion = {drive: drive.driveOf(files[0]), since: "9", until: "9"};
        deletionsHere.push(deletion);
        let last = "";
        const removed = await this.#each(files, "Deleting", async file => {
            let time = null;
            try {
                time = await repeating(() => drive.remove(file), isGone);
            } catch (error) {
                // Somebody else was faster, and may take it back themselves.
                if (!isGone(error)) throw error;
            }
            this.#left(file);
            if (time === null) return false;
            if (time < deletion.since) deletion.since = time;
            if (time > last) last = time;
            return true;
        }, mostTogether);
        deletion.until = last;
        if (removed.length === 0) return;
        notify(`${format.items(removed)} moved to the trash`,
            {action: {text: "Undo", run: () => this.restore(removed)}, stays: removed.length > veryLongCount});
    }

    /** Brings files back from the trash. If a name is taken by now, the file gets another. */
    async restore(files) {
        const restored = [];
        const restore = async file => {
            restored.push(await repeating(() => drive.restore(file)));
        };
        // A folder takes back what was deleted from it before, so the latest one comes first, and files come last.
        const folders = files.filter(file => file.kind === "folder" && file.deleted_at)
            .sort((one, two) => one.deleted_at < two.deleted_at ? 1 : -1);
        await this.#each(folders, "Restoring", restore, 1);
        await this.#each(files.filter(file => !folders.includes(file)), "Restoring", restore, mostTogether);
        this.#feed.report(...restored.map(file => ({kind: "changed", file})));
        if (restored.length === 1) notify(`“${restored[0].name}” restored to ${placeOf(restored[0])}`);
        else if (restored.length > 1) notify(`${format.items(restored)} restored`);
    }

    /** Nobody can undo this. */
    async deleteForGood(files) {
        const deleted = await this.#each(files, "Deleting",
            file => repeating(() => drive.deleteForGood(file), isGone), mostTogether);
        if (deleted.length > 0) notify(`${format.items(deleted)} deleted for good`);
    }

    async chooseAndMove(files) {
        const title = `Move ${format.items(files)} to`;
        const {chooseFolder} = await import("./folder-chooser.js");
        const folder = await chooseFolder({title, action: "Move here", start: files[0], without: files});
        if (folder) await this.move(files, folder);
    }

    async move(files, folder) {
        const moving = files.filter(file => file.parent_id !== folder.id && file.id !== folder.id);
        if (!await this.#mayRevokeLinks(moving.filter(file => !drive.areInDriveOf(folder, [file])), folder)) return;
        // Another drive gives them other ids.
        const placedIDs = new Map();
        const replaced = new Map();
        const moved = await this.#place(moving, folder, "Moving", async (file, options) => {
            // A file that replaces another is gone, so a repeated request doesn't find it.
            const placed = await transferred(file, folder, () => drive.move(file, folder, options),
                error => options.replace && isGone(error)) ?? await drive.get(options.replaced.id);
            placedIDs.set(file, placed.id);
            if (options.replaced) replaced.set(file, options.replaced);
            this.#left(file);
            this.#changed(placed);
        });
        if (moved.length === 0) return;
        const undo = async () => {
            await this.#moveBack(moved.filter(file => !replaced.has(file)), placedIDs);
            await this.#each([...replaced.keys()], "Moving back", file => this.#undoReplace(file, replaced.get(file)));
        };
        notify(`${format.items(moved)} moved to “${folderName(folder)}”`, {action: {text: "Undo", run: undo}});
    }

    /** A move to another drive revokes links. If these files have any, lists them and asks first. */
    async #mayRevokeLinks(files, folder) {
        let count = 0;
        const links = [];
        const checked = await this.#each(files, "Preparing to move", async file => {
            const found = await drive.nestedLinksOf(file);
            count += found.count;
            links.push(...found.links);
        });
        if (checked.length < files.length) return false;
        return count === 0 || await askAboutLinks(count, links.slice(0, maxListedLinks), folder) === "move";
    }

    /** Brings back a file that was moved over another, and gives the other one its former content. */
    async #undoReplace(file, replaced) {
        // Only a file with history, shares or links of its own went to the trash.
        this.#changed(await drive.restore(file).catch(error => {
            if (!isGone(error)) throw error;
            return finished(drive.copy(replaced, {id: file.parent_id}, {name: file.name}));
        }));
        this.#changed(await drive.restoreVersion(replaced, {version_id: replaced.version_id}));
    }

    async #moveBack(files, placedIDs) {
        const areNear = files.every(file => drive.areInDriveOf({id: file.parent_id}, [{id: placedIDs.get(file)}]));
        await this.#each(files, "Moving back", async file => {
            const id = placedIDs.get(file);
            const moved = {...file, id};
            const back = {id: file.parent_id};
            const move = options => transferred(moved, back, () => drive.move(moved, back, options));
            const placed = await move({}).catch(error => {
                if (error.kind !== "name-taken") throw error;
                return move({name: freeName(file.name, new Set([folded(file.name)]))});
            });
            this.#feed.report({kind: "left", id, parent_id: null}, {kind: "changed", file: placed});
        }, areNear ? mostTogether : requestsAtOnce);
    }

    async chooseAndCopy(files) {
        const title = `Copy ${format.items(files)} to`;
        const {chooseFolder} = await import("./folder-chooser.js");
        const folder = await chooseFolder({title, action: "Copy here", start: files[0], without: []});
        if (folder) await this.copy(files, folder);
    }

    async copy(files, folder) {
        const copied = await this.#place(files, folder, "Copying", async (file, options) => {
            const copy = () => drive.copy(file, folder, options);
            const made = await transferred(file, folder, copy, ({kind}) => kind === "name-taken");
            if (made) this.#changed(made);
        });
        if (copied.length > 0) notify(`${format.items(copied)} copied to “${folderName(folder)}”`);
    }

    async showVersions(file) {
        const {showVersions} = await import("./versions.js");
        await showVersions(file, this.#feed);
    }

    /** Folders come as zip archives. */
    download(files) {
        // Browsers drop downloads that begin in the same moment.
        files.forEach((file, index) => setTimeout(() => {
            save(downloadURL(file), file.kind === "folder" ? `${folderName(file)}.zip` : file.name);
        }, index * 300));
    }

    /**
     * Puts files into a folder. Names that are taken there are asked about once, for all of them. Copies
     * beside the files get names of their own.
     *
     * @returns the files that were put there
     */
    async #place(files, folder, verb, run) {
        const taken = files.filter(file => file.parent_id === folder.id);
        const areBeside = taken.length > 0;
        const others = files.filter(file => file.parent_id !== folder.id);
        const atOnce = drive.areInDriveOf(folder, files) ? mostTogether : requestsAtOnce;
        const placed = await this.#each(others, verb, async file => {
            try {
                await run(file, {});
            } catch (error) {
                if (error.kind !== "name-taken") throw error;
                taken.push(file);
                return false;
            }
            return true;
        }, atOnce);
        if (taken.length === 0) return placed;
        const answer = areBeside ? "keep" : await askAboutTaken(taken, folder);
        if (answer === null || answer === "skip") return placed;
        const children = await drive.childrenOf(folder);
        const names = new Set(children.map(child => folded(child.name)));
        const renamed = await this.#each(taken, verb, async file => {
            if (answer === "replace" && file.kind !== "folder") {
                const replaced = children.find(child => folded(child.name) === folded(file.name));
                return run(file, {replace: true, replaced});
            }
            const name = freeName(file.name, names);
            names.add(folded(name));
            return run(file, {name});
        }, atOnce);
        return [...placed, ...renamed];
    }

    /**
     * Runs something for each file, several at once, and returns those for which it worked. It shows how far it is, and
     * what is left if somebody stops it.
     */
    async #each(files, verb, run, atOnce = requestsAtOnce) {
        const finished = [];
        const failed = [];
        let waiting = [...files];
        const stopShowing = files.length > longCount ? this.#showProgress(files, verb, finished, () => {
            const left = waiting;
            waiting = [];
            notify(`Stopped. ${share(left, files)} stay as they are`, {stays: true});
        }) : null;
        const work = async () => {
            for (let file = waiting.shift(); file; file = waiting.shift()) {
                try {
                    if (await run(file) !== false) finished.push(file);
                } catch (error) {
                    failed.push({file, error});
                    // Nobody is signed in any more.
                    if (error.status === 401) failed.push(...waiting.splice(0).map(other => ({file: other, error})));
                }
            }
        };
        await Promise.all(Array.from({length: atOnce}, work));
        stopShowing?.();
        if (failed.length > 0) {
            report(failed[0].error, `${verb} ${share(failed.map(({file}) => file), files)} failed`);
        }
        return finished;
    }

    /** Returns a function that ends the notice. */
    #showProgress(files, verb, finished, stop) {
        const notice = notify(`${verb} ${format.items(files)}…`, {kind: "busy", action: {text: "Stop", run: stop}});
        const timer = setInterval(() => {
            notice.say(`${verb} ${format.items(files)}… ${Math.floor(finished.length / files.length * 100)} %`);
        }, progressMilliseconds);
        return () => {
            clearInterval(timer);
            notice();
        };
    }

    #changed(file) {
        this.#feed.report({kind: "changed", file});
    }

    #left(file) {
        this.#feed.report({kind: "left", id: file.id, name: file.name, parent_id: file.parent_id});
    }
}

/** "“a.txt”", "7 items", or "5 of 10,000 items". */
function share(some, files) {
    const isPart = some.length < files.length && files.length > longCount;
    return isPart ? `${format.count(some.length, "of", "of")} ${format.items(files)}` : format.items(some);
}

/** What was deleted before, by a request whose answer was lost. */
function isGone({status}) {
    return status === 404;
}

/**
 * Repeats a request while the server doesn't answer.
 *
 * @param isDone tells by the error of a repeated request that an earlier one has worked
 * @returns the answer; undefined if it was lost
 */
async function repeating(ask, isDone = () => false) {
    for (let attempts = 1; ; attempts += 1) {
        try {
            return await ask();
        } catch (error) {
            if (attempts > 1 && isDone(error)) return undefined;
            if (!error.isPassing || attempts === mostAttempts) throw error;
        }
        await pause(Math.min(250 * 2 ** attempts, longestPauseMilliseconds));
    }
}

/**
 * Moves or copies a file, and returns it as it is then. Within a drive a request may be repeated, as with `repeating`. Jobs
 * go on by themselves.
 */
function transferred(file, folder, send, isDone) {
    return drive.areInDriveOf(folder, [file]) ? repeating(() => finished(send()), isDone) : finished(send());
}

/** The file that an operation leaves. It may answer with a job, which then goes on. */
async function finished(operation) {
    const answer = await operation;
    if (answer.total_items === undefined) return answer;
    const {finish} = await import("./jobs.js");
    return finish(answer);
}

/**
 * @param links those of the `count` links that the user may see
 * @returns "move", or null
 */
function askAboutLinks(count, links, folder) {
    const rows = links.map(link => element("li", {}, element("div", {},
        element("strong", {}, link.file.name),
        element("small", {}, [link.label, `created by ${link.created_by}`, `in ${placeOf(link.file)}`]
            .filter(Boolean).join(" · ")))));
    const unlisted = count - links.length;
    return ask(`${format.count(count, "link")} will stop working`, [
        element("p", {}, `“${folderName(folder)}” is in another drive. Moving there revokes links permanently, `
            + "and shares stay behind."),
        rows.length > 0 && element("ul", {class: "plain-list"}, rows),
        rows.length > 0 && unlisted > 0 && element("p", {class: "hint"}, `And ${format.number(unlisted)} more.`),
    ], [
        {text: "Cancel", outcome: null},
        {text: "Move and revoke links", outcome: "move", kind: "primary danger"},
    ]);
}

/** @returns "replace", "keep", "skip", or null */
export function askAboutTaken(files, folder) {
    const isOne = files.length === 1;
    const title = isOne ? `“${files[0].name}” is already there`
        : `${format.count(files.length, "name")} are already taken`;
    const examples = files.slice(0, 3).map(({name}) => `“${name}”`).join(", ") + (files.length > 3 ? " and more" : "");
    const text = `“${folderName(folder)}” has ${isOne ? "this name" : examples} already. `
        + "What you replace can be restored for 30 days. Folders are never replaced.";
    return ask(title, element("p", {}, text), [
        {text: "Skip", outcome: "skip"},
        {text: "Keep both", outcome: "keep"},
        {text: "Replace", outcome: "replace", kind: "primary"},
    ]);
}
