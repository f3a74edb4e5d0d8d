// Decides under which names files are uploaded, before any bytes are sent.

import * as drive from "../core/drive.js";
import {folderName} from "../core/places.js";
import {mayRead} from "../core/roles.js";
import {folded, freeName} from "../files/names.js";
import {notify} from "../parts/notices.js";
import {isSame} from "./content.js";

/** Larger files take some seconds to compare. */
const quickBytes = 500_000_000;

/**
 * Files that are there already, with the same content, are left out: after an interruption somebody
 * drops the same folder again, and it goes on.
 */
export class UploadPlan {
    sameCount = 0;
    /** Files whose names other files have. They wait for an answer. */
    taken = [];
    emptyFolders = [];
    #target;
    #places = new Map();
    /** Files of the drive that belong to a dropped file. A second one with a similar name must not replace them. */
    #claimed = new Set();
    /** By the name of the folder that was dropped; null is for files outside of folders. */
    #origins = new Map();

    constructor(target) {
        this.#target = target;
    }

    /**
     * What was dropped, and where: `{folder, root, isWhole}`. `root` is the name of the folder that the files are in on
     * the device, and `isWhole` says whether all of its files are known.
     */
    get origins() {
        return [...this.#origins.values()];
    }

    finish() {
        for (const origin of this.origins) origin.isWhole = true;
    }

    /** Takes a batch of `sources.js`, and returns what the queue can begin with. */
    async take(batch) {
        // What can fail comes first, so that the same batch can be taken again.
        const places = new Map();
        for (const item of batch) if (item.file !== null) places.set(item, await this.#placeAt(item.folders));
        const areSame = new Map(await Promise.all([...places].map(async ([item, {files}]) =>
            [item, await this.#isThere(item.file, files.get(folded(item.file.name)))])));
        const uploads = [];
        for (const item of batch) {
            const {file, folders} = item;
            if (file === null) {
                this.emptyFolders.push([this.#target.path, ...folders].join("/"));
                continue;
            }
            const origin = this.#originOf(folders);
            const place = places.get(item);
            const other = place.files.get(folded(file.name));
            if (!other || other.isComing) {
                // Two files of a device can have names that are one name to a drive.
                const name = freeName(file.name, place.files);
                place.files.set(folded(name), {name, isComing: true});
                uploads.push({file, path: `${place.path}/${name}`, isNew: true, folderID: place.id, origin});
            } else if (areSame.get(item)) {
                this.sameCount += 1;
                this.#claimed.add(other);
            } else this.taken.push({file, place, other, origin});
        }
        return uploads;
    }

    /** @param answer for all names that are taken: "replace" or "keep" (both) */
    resolve(answer) {
        const isExact = ({file, other}) => file.name === other.name;
        const exactFirst = [...this.taken].sort((a, b) => isExact(b) - isExact(a));
        return exactFirst.map(({file, place, other, origin}) => {
            const upload = {file, folderID: place.id, origin, isAnswered: true};
            if (answer === "replace" && other.kind !== "folder" && !this.#claimed.has(other)) {
                this.#claimed.add(other);
                return {...upload, path: `${place.path}/${other.name}`, isNew: false};
            }
            const name = freeName(file.name, place.files);
            place.files.set(folded(name), other);
            return {...upload, path: `${place.path}/${name}`, isNew: true};
        });
    }

    async #isThere(file, other) {
        if (!other || other.isComing) return false;
        const isSlow = file.size > quickBytes && Number(other.size) === file.size;
        const text = `Comparing “${file.name}” with the file that is there…`;
        const notice = isSlow ? notify(text, {kind: "busy"}) : null;
        const onProgress = fraction => notice?.say(`${text} ${Math.floor(fraction * 100)} %`);
        try {
            return await isSame(file, other, {onProgress});
        } finally {
            notice?.();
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

    /** What a folder has that files go to. Only folders that exist are read, each one once. */
    async #placeAt(folders) {
        const key = folded(folders.join("/"));
        if (!this.#places.has(key)) this.#places.set(key, await this.#readPlace(folders));
        return this.#places.get(key);
    }

    async #readPlace(folders) {
        // Uploaders may not look. The server finds a free name.
        if (!mayRead(this.#target)) return {id: this.#target.id, path: this.#target.path, files: new Map()};
        const folder = folders.length === 0 ? this.#target
            : (await this.#placeAt(folders.slice(0, -1))).files.get(folded(folders.at(-1)));
        const files = new Map();
        if (folder?.kind === "folder") {
            const children = await drive.childrenOf(folder, {more: "content_hash"});
            for (const file of children) files.set(folded(file.name), file);
        }
        return {id: folder?.id ?? null, path: [this.#target.path, ...folders].join("/"), files};
    }
}
