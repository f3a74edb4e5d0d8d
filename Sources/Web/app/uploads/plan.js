// Chooses the destination paths of files before they are uploaded.

import * as drive from "../api/drive.js";
import {toast} from "../components/toasts.js";
import {folderName} from "../core/locations.js";
import {canRead} from "../core/roles.js";
import {foldName, uniqueName} from "../files/names.js";
import {isSame} from "./compare.js";

/** Comparing larger files takes seconds, so it shows progress. */
const progressThresholdBytes = 500_000_000;

/** Skips files that already exist with the same content, so dropping a folder again resumes its upload. */
export class UploadPlan {
    unchangedCount = 0;
    /** Files whose names are taken. They wait for `resolve`. */
    conflicts = [];
    emptyFolders = [];
    #target;
    #destinations = new Map();
    /**
     * Stored files that already correspond to a dropped file. Another with an equivalent name must not replace them.
     */
    #claimed = new Set();
    /** Keyed by the name of the dropped folder, or null for loose files. */
    #origins = new Map();

    /** @param {Item} target */
    constructor(target) {
        this.#target = target;
    }

    /**
     * What was dropped and where: `{folder, root, isWhole}`. `root` is the name of the local folder, and `isWhole` says
     * whether all of its files have been enumerated.
     */
    get origins() {
        return [...this.#origins.values()];
    }

    finish() {
        for (const origin of this.origins) origin.isWhole = true;
    }

    /** Adds a batch from sources.js, and returns the uploads that can start now. */
    async add(batch) {
        // Do everything that can fail first, so that the batch can be retried.
        const destinations = new Map();
        for (const item of batch) {
            if (item.file !== null) destinations.set(item, await this.#destinationAt(item.folders));
        }
        const areSame = new Map(await Promise.all([...destinations].map(async ([item, {files}]) =>
            /** @type {const} */ ([item, await this.#isUploaded(item.file, files.get(foldName(item.file.name)))]))));
        const uploads = [];
        for (const item of batch) {
            const {file, folders} = item;
            if (file === null) {
                this.emptyFolders.push([this.#target.path, ...folders].join("/"));
                continue;
            }
            const origin = this.#originOf(folders);
            const destination = destinations.get(item);
            const other = destination.files.get(foldName(file.name));
            if (!other || other.isPlanned) {
                // Two local names may be equivalent in a drive.
                const name = uniqueName(file.name, destination.files);
                destination.files.set(foldName(name), {name, isPlanned: true});
                const path = `${destination.path}/${name}`;
                uploads.push({file, path, isNew: true, folderID: destination.id, origin});
            } else if (areSame.get(item)) {
                this.unchangedCount += 1;
                this.#claimed.add(other);
            } else this.conflicts.push({file, destination, other, origin});
        }
        return uploads;
    }

    /** @param choice "replace" or "keep" (both), for all conflicts */
    resolve(choice) {
        const isExact = ({file, other}) => file.name === other.name;
        const exactFirst = [...this.conflicts].sort((a, b) => Number(isExact(b)) - Number(isExact(a)));
        return exactFirst.map(({file, destination, other, origin}) => {
            const upload = {file, folderID: destination.id, origin, isResolved: true};
            if (choice === "replace" && other.kind !== "folder" && !this.#claimed.has(other)) {
                this.#claimed.add(other);
                return {...upload, path: `${destination.path}/${other.name}`, isNew: false};
            }
            const name = uniqueName(file.name, destination.files);
            destination.files.set(foldName(name), other);
            return {...upload, path: `${destination.path}/${name}`, isNew: true};
        });
    }

    async #isUploaded(file, other) {
        if (!other || other.isPlanned) return false;
        const isSlow = file.size > progressThresholdBytes && Number(other.size) === file.size;
        const text = `Comparing “${file.name}” with the existing file…`;
        const progress = isSlow ? toast(text, {kind: "busy"}) : null;
        const onProgress = fraction => progress?.setText(`${text} ${Math.floor(fraction * 100)}%`);
        try {
            return await isSame(file, other, {onProgress});
        } finally {
            progress?.();
        }
    }

    #originOf([root = null]) {
        if (!this.#origins.has(root)) {
            const {id, path, name, kind, role} = this.#target;
            const folder = {id, path, name, kind, role, title: folderName(this.#target)};
            this.#origins.set(root, {folder, root, isWhole: false});
        }
        return this.#origins.get(root);
    }

    /** Returns a destination folder with its children. Lists each existing folder once. */
    async #destinationAt(folders) {
        const key = foldName(folders.join("/"));
        if (!this.#destinations.has(key)) this.#destinations.set(key, await this.#readDestination(folders));
        return this.#destinations.get(key);
    }

    async #readDestination(folders) {
        // Uploaders can't list the folder. The server picks a unique name.
        if (!canRead(this.#target)) return {id: this.#target.id, path: this.#target.path, files: new Map()};
        const folder = folders.length === 0 ? this.#target
            : (await this.#destinationAt(folders.slice(0, -1))).files.get(foldName(folders.at(-1)));
        const files = new Map();
        if (folder?.kind === "folder") {
            const children = await drive.childrenOf(folder, {more: "content_hash"});
            for (const file of children) files.set(foldName(file.name), file);
        }
        return {id: folder?.id ?? null, path: [this.#target.path, ...folders].join("/"), files};
    }
}
