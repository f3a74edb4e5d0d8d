// The part of the upload panel that lists files which a closed tab had yet to send.

import {button, element, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {forgetGroup} from "./unsent.js";

export class UnsentList {
    element;
    #rows = element("ul");
    #groups = [];
    #uploader;
    #onChange;

    constructor(uploader, signal, onChange) {
        this.#uploader = uploader;
        this.#onChange = onChange;
        this.element = element("div", {class: "unsent", hidden: true}, this.#rows,
            element("p", {}, "Choose them again. Those that have arrived are left out."));
        uploader.addEventListener("planned", ({detail: origins}) => this.#leaveOut(origins), {signal});
    }

    get fileCount() {
        return this.#groups.reduce((sum, {count}) => sum + count, 0);
    }

    /** @param groups what `unsentGroups` returns */
    show(groups) {
        this.#groups = groups;
        this.element.hidden = groups.length === 0;
        this.#rows.replaceChildren(...groups.map(group => this.#makeRow(group)));
        this.#onChange();
    }

    /** Files that were chosen again are in the queue now. */
    #leaveOut(origins) {
        const isChosen = ({folder, root}) =>
            origins.some(origin => origin.folder.id === folder.id && origin.root === root);
        if (this.#groups.some(isChosen)) this.#forget(this.#groups.filter(isChosen));
    }

    #forget(groups) {
        for (const group of groups) forgetGroup(group);
        this.show(this.#groups.filter(group => !groups.includes(group)));
    }

    #makeRow(group) {
        const what = describe(group);
        const isFolder = group.root !== null;
        return element("li", {},
            element("span", {}, `${what} ${group.count === 1 ? "was" : "were"} not sent to “${group.folder.title}”`),
            button(isFolder ? "Choose folder" : "Choose files", () => this.#uploader.chooseUnsent(group)),
            iconButton("close", `Forget ${what}`, () => this.#forget([group])));
    }
}

/** "564 files of “summer”", or "“a.txt” and 3 more files". */
function describe({root, name, count, isWhole}) {
    const least = isWhole ? "" : "At least ";
    if (root !== null) return `${least}${format.count(count, "file")} of “${root}”`;
    return count === 1 ? `“${name}”` : `“${name}” and ${format.count(count - 1, "more file")}`;
}
