// Dragging: entries of the list into folders, and files of the device into the page.

import * as drive from "../core/drive.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {notify, report} from "../parts/notices.js";
import {filesOfTransfer} from "../uploads/sources.js";

const ownType = "application/x-holdfast-files";

/**
 * Options: `move(files, folder)`, `upload(source, folder)`, `selected()` returns the selected files, and
 * `folder()` the folder that is shown, or null if the user may not change it.
 */
export class DragAndDrop {
    #options;
    #dragged = [];

    constructor(options) {
        this.#options = options;
    }

    /** Makes a row draggable, and a place to drop things if it is a folder. */
    decorate(row, file) {
        if (!this.#options.folder()) return;
        row.draggable = true;
        row.addEventListener("dragstart", event => this.#begin(event, file));
        row.addEventListener("dragend", () => { this.#dragged = []; });
        if (file.kind === "folder") this.#accept(row, () => file, true);
    }

    /** Makes a link to a folder a place to drop entries of the list. */
    acceptFilesOfDrive(link, path) {
        this.#accept(link, () => drive.find(path), false);
    }

    /** Files of the device that are dropped anywhere else go to the folder that is shown. */
    acceptFiles(view) {
        let depth = 0;
        const takes = event => hasFiles(event) && this.#options.folder() !== null;
        const mark = change => {
            depth = Math.max(0, depth + change);
            view.classList.toggle("dropping", depth > 0);
        };
        view.addEventListener("dragenter", event => { if (takes(event)) mark(1); });
        view.addEventListener("dragleave", event => { if (takes(event)) mark(-1); });
        view.addEventListener("dragover", event => { if (hasFiles(event)) event.preventDefault(); });
        view.addEventListener("drop", event => {
            mark(-Infinity);
            if (event.defaultPrevented || !hasFiles(event)) return;
            // Otherwise the browser leaves the page and opens the file.
            event.preventDefault();
            const folder = this.#options.folder();
            if (folder) this.#options.upload(filesOfTransfer(event.dataTransfer), folder);
            else notify("You can’t add files here", {kind: "problem"});
        });
    }

    #begin(event, file) {
        if (event.target.closest("input")) return;
        const selected = this.#options.selected();
        this.#dragged = selected.some(({id}) => id === file.id) ? selected : [file];
        event.dataTransfer.setData(ownType, "");
        event.dataTransfer.effectAllowed = "move";
        const label = element("div", {class: "drag-label"}, format.items(this.#dragged));
        document.body.append(label);
        event.dataTransfer.setDragImage(label, -12, -12);
        setTimeout(() => label.remove());
    }

    #accept(target, findFolder, takesFiles) {
        const fits = event => event.dataTransfer.types.includes(ownType)
            ? !this.#dragged.some(({id}) => id === target.dataset.id)
            : takesFiles && hasFiles(event);
        target.addEventListener("dragover", event => {
            if (!fits(event)) return;
            event.preventDefault();
            target.classList.add("target");
        });
        target.addEventListener("dragleave", () => target.classList.remove("target"));
        target.addEventListener("drop", async event => {
            target.classList.remove("target");
            if (!fits(event)) return;
            event.preventDefault();
            const files = this.#dragged;
            // What was dropped must be read before anything is awaited.
            const source = hasFiles(event) ? filesOfTransfer(event.dataTransfer) : null;
            try {
                const folder = await findFolder();
                if (source) this.#options.upload(source, folder);
                else this.#options.move(files, folder);
            } catch (error) {
                report(error);
            }
        });
    }
}

function hasFiles(event) {
    return event.dataTransfer.types.includes("Files");
}
