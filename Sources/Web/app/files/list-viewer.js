// The viewer of a list whose files are in many folders. It steps through that list, and closes to it.

import {DriveViewer} from "./drive-viewer.js";
import {viewerOf} from "./file-types.js";

/** The route names the list, so the history entry names the file. Back closes the viewer, and a reload keeps it. */
export class ListViewer {
    #list;
    #viewer;

    /**
     * @param {import("../components/searchable-list.js").SearchableList<Item>} list
     * @param {{user: Me, actions: import("./actions.js").FileActions, signal: AbortSignal}} options `signal` closes it
     */
    constructor(list, {user, actions, signal}) {
        this.#list = list;
        this.#viewer = new DriveViewer({user, actions, onClose: () => history.back(), onShow: file => {
            history.replaceState({viewed: file.id}, "");
            if (!this.update()) this.#viewer.show(file);
        }});
        list.grid.element.addEventListener("click", event => {
            // A click that selects the row has been handled.
            const link = !event.defaultPrevented && /** @type {Element} */ (event.target).closest(".name a");
            const id = link && link.closest("[role=row]")?.getAttribute("data-id");
            if (!this.#files.some(file => file.id === id)) return;
            event.preventDefault();
            history.pushState({viewed: id}, "");
            this.update();
        });
        addEventListener("popstate", () => this.update() || this.#viewer.hide(), {signal});
        signal.addEventListener("abort", () => this.#viewer.hide());
    }

    get #files() {
        return this.#list.shown.filter(viewerOf);
    }

    /**
     * Shows the history entry's file. One that has left the list, for example by losing its star, stays open.
     *
     * @returns {boolean} whether it is in the list
     */
    update() {
        const files = this.#files;
        const file = files.find(({id}) => id === history.state?.viewed);
        if (file) this.#viewer.show(file, files);
        return Boolean(file);
    }
}
