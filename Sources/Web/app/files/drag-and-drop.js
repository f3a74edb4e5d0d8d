// Drag and drop: list items onto folders, and local files onto the app.

import * as drive from "../api/drive.js";
import {toast, showError} from "../components/toasts.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {filesOfTransfer} from "../uploads/sources.js";

const ownType = "application/x-holdfast-files";

/**
 * Options: `move(files, folder)`; `upload(source, folder)`; `selected()`, which returns the selected files; and
 * `folder()`, which returns the current folder, or null if it is read-only.
 */
export class DragAndDrop {
    #options;
    #dragged = [];

    constructor(options) {
        this.#options = options;
    }

    /**
     * Makes a row draggable, and a drop target if it is a folder.
     *
     * @param {Item} file
     */
    decorate(row, file) {
        if (!this.#options.folder()) return;
        row.draggable = true;
        row.addEventListener("dragstart", event => this.#begin(event, file));
        row.addEventListener("dragend", () => { this.#dragged = []; });
        if (file.kind === "folder") this.#accept(row, () => file, true);
    }

    /**
     * Makes a breadcrumb a drop target for list items.
     *
     * @param {HTMLElement} link
     */
    acceptFilesOfDrive(link, path) {
        this.#accept(link, () => drive.find(path), false);
    }

    /** Uploads local files that are dropped anywhere else to the current folder. */
    acceptFiles(view) {
        let hovered = null;
        const hover = target => {
            hovered = target;
            view.classList.toggle("dropping", target !== null && this.#options.folder() !== null);
        };
        const drop = event => {
            // Wait until the event has bubbled as far as it can, because a folder's row may take it.
            if (event.currentTarget !== view && event.currentTarget.parentNode) return;
            hover(null);
            if (event.defaultPrevented || !hasFiles(event)) return;
            // Otherwise the browser navigates to the file.
            event.preventDefault();
            const folder = this.#options.folder();
            if (folder) this.#options.upload(filesOfTransfer(event.dataTransfer), folder);
            else toast("You don’t have permission to upload here", {kind: "problem"});
        };
        const leave = event => { if (event.target === hovered) hover(null); };
        const enter = event => {
            if (!hasFiles(event)) return;
            event.preventDefault();
            hover(event.target);
            // A redraw can remove the hovered element. It still gets the next event, which misses the view.
            for (let node = event.target; view.contains(node); node = node.parentNode) {
                node.addEventListener("drop", drop);
                node.addEventListener("dragleave", leave);
            }
        };
        view.addEventListener("dragenter", enter);
        view.addEventListener("dragover", enter);
        view.addEventListener("drop", drop);
    }

    /** @param {Item} file */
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

    /** @param {HTMLElement} target */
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
            // `dataTransfer` is only readable before the first await.
            const source = hasFiles(event) ? filesOfTransfer(event.dataTransfer) : null;
            try {
                const folder = await findFolder();
                if (source) this.#options.upload(source, folder);
                else this.#options.move(files, folder);
            } catch (error) {
                showError(error);
            }
        });
    }
}

function hasFiles(event) {
    return event.dataTransfer.types.includes("Files");
}
