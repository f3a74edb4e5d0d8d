// Takes files from anywhere to the queue.

import * as drive from "../core/drive.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {mayRead} from "../core/roles.js";
import {askAboutTaken} from "../files/actions.js";
import {notify, report} from "../parts/notices.js";
import {UploadPlan} from "./plan.js";
import {filesOfInput} from "./sources.js";

/** Dispatches `planned` with the origins of files (see plan.js) when all of them are in the queue. */
export class Uploader extends EventTarget {
    #queue;

    constructor(queue) {
        super();
        this.#queue = queue;
    }

    /** @param batches what `sources.js` returns */
    async upload(batches, folder) {
        if (!this.#queue.isBusy) this.#queue.clear();
        const plan = new UploadPlan(folder);
        try {
            for await (const batch of batches) {
                this.#queue.add(await this.#whileSignedIn(() => plan.take(batch)));
            }
            await this.#queue.isOpen;
            if (plan.taken.length > 0) {
                const answer = await askAboutTaken(plan.taken.map(({file}) => file), folder);
                if (answer === "replace" || answer === "keep") this.#queue.add(plan.resolve(answer));
            }
            plan.finish();
            this.dispatchEvent(new CustomEvent("planned", {detail: plan.origins}));
            for (const path of plan.emptyFolders) await this.#whileSignedIn(() => drive.ensureFolder(path));
            if (plan.sameCount > 0) notify(`${format.count(plan.sameCount, "file")} already there`);
        } catch (error) {
            report(error, "Not all files can be uploaded");
        }
    }

    /** If the session ends, it is done again when the same user has signed in. */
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

    /** Asks for files that a closed tab had yet to send, as unsent.js describes them. */
    chooseUnsent({folder, root}) {
        this.#ask(root !== null, async files => {
            try {
                // Somebody may have renamed it. Uploaders can't know.
                await this.upload(files, mayRead(folder) ? await drive.get(folder.id) : folder);
            } catch (error) {
                report(error, `“${folder.title}” can’t take the files`);
            }
        });
    }

    /** Asks for the files whose uploads were interrupted. */
    chooseAgain() {
        const input = element("input", {type: "file", multiple: true});
        input.addEventListener("change", () => {
            const others = this.#queue.continueWith([...input.files]);
            if (others.length > 0) notify(`No interrupted upload has the name and size of ${format.items(others)}`);
        });
        input.click();
    }

    /** Opens the browser's dialog. */
    choose(folder, {isFolder = false} = {}) {
        this.#ask(isFolder, files => this.upload(files, folder));
    }

    #ask(isFolder, onFiles) {
        const input = element("input", {type: "file", multiple: true, webkitdirectory: isFolder});
        input.addEventListener("change", () => onFiles(filesOfInput(input)));
        input.click();
    }
}
