// Plans uploads, prompts for conflicts, and adds the files to the queue.

import * as drive from "../api/drive.js";
import {toast, showError} from "../components/toasts.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {canRead} from "../core/roles.js";
import {promptForConflict} from "../files/actions.js";
import {UploadPlan} from "./plan.js";
import {filesOfInput} from "./sources.js";

/** Dispatches `planned` with the files' origins (see plan.js) once all of them are queued. */
export class Uploader extends EventTarget {
    #queue;

    constructor(queue) {
        super();
        this.#queue = queue;
    }

    /**
     * @param batches an iterator from sources.js
     * @param {Item} folder
     */
    async upload(batches, folder) {
        if (!this.#queue.isBusy) this.#queue.clear();
        const plan = new UploadPlan(folder);
        await this.#queue.scan(async signal => {
            const step = async work => {
                const result = await this.#whileSignedIn(work);
                signal.throwIfAborted();
                return result;
            };
            for await (const batch of batches) this.#queue.add(await step(() => plan.add(batch)));
            if (plan.conflicts.length > 0) {
                const files = plan.conflicts.map(({file}) => file);
                const choice = await step(() => promptForConflict(files, folder));
                if (choice === "replace" || choice === "keep") this.#queue.add(plan.resolve(choice));
                else toast(`Skipped ${format.items(files)}`);
            }
            plan.finish();
            this.dispatchEvent(new CustomEvent("planned", {detail: plan.origins}));
            for (const path of plan.emptyFolders) await step(() => drive.ensureFolder(path));
            if (plan.unchangedCount > 0) toast(`Skipped ${format.count(plan.unchangedCount, "unchanged file")}`);
        });
    }

    /** Runs `work`. If the session expires, retries after the same user has signed in again. */
    async #whileSignedIn(work) {
        for (;;) {
            await this.#queue.isOpen;
            try {
                return await work();
            } catch (error) {
                if (!this.#queue.isSuspended) throw error;
            }
        }
    }

    /** Prompts for a group of files from `unsentGroups`. */
    chooseUnsent({folder, root}) {
        this.#openFilePicker(root !== null, async files => {
            try {
                // The folder may have been renamed. Uploaders can't look it up.
                await this.upload(files, canRead(folder) ? await drive.get(folder.id) : folder);
            } catch (error) {
                showError(error, `Couldn’t upload to “${folder.title}”`);
            }
        });
    }

    /** Prompts for the files of interrupted uploads. */
    chooseAgain() {
        const input = element("input", {type: "file", multiple: true});
        input.addEventListener("change", () => {
            const others = this.#queue.resumeWith([...input.files ?? []]);
            if (others.length > 0) toast(`No interrupted upload matches ${format.items(others)}`);
        });
        input.click();
    }

    /**
     * Opens the browser's file picker.
     *
     * @param {Item} folder
     */
    choose(folder, {isFolder = false} = {}) {
        this.#openFilePicker(isFolder, files => this.upload(files, folder));
    }

    #openFilePicker(isFolder, onFiles) {
        const input = element("input", {type: "file", multiple: true, webkitdirectory: isFolder});
        input.addEventListener("change", () => onFiles(filesOfInput(input)));
        input.click();
    }
}
