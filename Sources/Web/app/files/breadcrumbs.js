// The way from the drive, or from what others share, to the folder that is shown.

import {element, icon, visible} from "../core/dom.js";
import {isOwn, titleOfTop} from "../core/places.js";
import {linkTo} from "../core/route.js";
import {showPlaceInTitle} from "../core/title.js";

export class Breadcrumbs {
    element;
    names = [];
    #list = element("ol");
    #heading = element("h1", {class: "unseen"});
    #dragging;

    constructor(dragging) {
        this.#dragging = dragging;
        this.element = element("nav", {class: "crumbs", "aria-label": "Folder"}, this.#heading, this.#list);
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
        const links = this.names.map((name, index) => this.#makeLink(index));
        if (!this.#isOwn) links.unshift(element("a", {href: linkTo("shared")}, "Shared with me"));
        this.#list.replaceChildren(...links.map((link, index) =>
            element("li", {}, index > 0 ? icon("chevron-right") : null, link)));
        const title = this.#titleAt(this.names.length - 1);
        this.#heading.textContent = visible(title);
        showPlaceInTitle(title);
        // Until the next frame the place of the last one is unknown, and asking for it costs time.
        requestAnimationFrame(() => this.#list.lastElementChild.scrollIntoView({inline: "end", block: "nearest"}));
    }

    #makeLink(index) {
        const isLast = index === this.names.length - 1;
        const folders = this.names.slice(0, index + 1);
        const title = this.#titleAt(index);
        const link = element("a",
            {href: linkTo("files", ...folders), title, "aria-current": isLast ? "page" : null}, title);
        if (!isLast) this.#dragging.acceptFilesOfDrive(link, folders.join("/"));
        return link;
    }

    #titleAt(index) {
        return index === 0 ? titleOfTop(this.names[0]) : this.names[index];
    }
}
