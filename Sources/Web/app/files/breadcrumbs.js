// The path from the drive or shared folder to the current folder.

import {element, icon, visible} from "../core/dom.js";
import {isOwn, titleOfRoot} from "../core/locations.js";
import {linkTo} from "../core/route.js";
import {setTitle} from "../core/title.js";

export class Breadcrumbs {
    element;
    names = [];
    #list = element("ol");
    #heading = element("h1", {class: "visually-hidden"});
    #dragging;

    constructor(dragging) {
        this.#dragging = dragging;
        this.element = element("nav", {class: "breadcrumbs", "aria-label": "Folder"}, this.#heading, this.#list);
    }

    get parentLink() {
        if (this.names.length > 1) return linkTo("files", ...this.names.slice(0, -1));
        return this.#isOwn ? null : linkTo("shared");
    }

    get #isOwn() {
        return isOwn(this.names[0]);
    }

    show(path) {
        this.names = path.split("/");
        const links = this.names.map((name, index) => this.#createLink(index));
        if (!this.#isOwn) links.unshift(element("a", {href: linkTo("shared")}, "Shared with me"));
        this.#list.replaceChildren(...links.map((link, index) =>
            element("li", {}, index > 0 ? icon("chevron-right") : null, link)));
        const title = this.#titleAt(this.names.length - 1);
        this.#heading.textContent = visible(title);
        setTitle(title);
        // Wait for the next frame, to avoid a forced layout.
        requestAnimationFrame(() => this.#list.lastElementChild.scrollIntoView({inline: "end", block: "nearest"}));
    }

    #createLink(index) {
        const isLast = index === this.names.length - 1;
        const folders = this.names.slice(0, index + 1);
        const title = this.#titleAt(index);
        const link = element("a",
            {href: linkTo("files", ...folders), title, "aria-current": isLast ? "page" : null}, title);
        if (!isLast) this.#dragging.acceptFilesOfDrive(link, folders.join("/"));
        return link;
    }

    #titleAt(index) {
        return index === 0 ? titleOfRoot(this.names[0]) : this.names[index];
    }
}
