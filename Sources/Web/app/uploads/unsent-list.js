// The part of the upload panel that lists the files that a closed tab didn't upload.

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
            element("p", {}, "Choose them again to resume. Files that were already uploaded are skipped."));
        uploader.addEventListener("planned", ({detail: origins}) => this.#leaveOut(origins), {signal});
    }

    get fileCount() {
        return this.#groups.reduce((sum, {count}) => sum + count, 0);
    }

    /** @param groups what `unsentGroups` returns */
    show(groups) {
        this.#groups = groups;
        this.element.hidden = groups.length === 0;
        this.#rows.replaceChildren(...groups.map(group => this.#createRow(group)));
        this.#onChange();
    }

    /** Removes the groups that have been queued again. */
    #leaveOut(origins) {
        const isChosen = ({folder, root}) =>
            origins.some(origin => origin.folder.id === folder.id && origin.root === root);
        if (this.#groups.some(isChosen)) this.#forget(this.#groups.filter(isChosen));
    }

    #forget(groups) {
        for (const group of groups) forgetGroup(group);
        this.show(this.#groups.filter(group => !groups.includes(group)));
    }

    #createRow(group) {
        const what = describe(group);
        const isFolder = group.root !== null;
        return element("li", {},
            element("span", {}, `${what} not uploaded to “${group.folder.title}”`),
            button(isFolder ? "Choose folder" : "Choose files", () => this.#uploader.chooseUnsent(group)),
            iconButton("close", `Dismiss ${what}`, () => this.#forget([group])));
    }
}

/** For example "564 files in “summer”" or "“a.txt” and 3 more files". */
function describe({root, name, count, isWhole}) {
    const prefix = isWhole ? "" : "At least ";
    if (root !== null) return `${prefix}${format.count(count, "file")} in “${root}”`;
    return count === 1 ? `“${name}”` : `“${name}” and ${format.count(count - 1, "more file")}`;
}
