// The path from the drive or shared folder to the current folder.

import {element, icon, visible} from "../core/dom.js";
import {titleOfRoot} from "../core/locations.js";
import {linkTo} from "../core/route.js";
import {setTitle} from "../core/title.js";

export class Breadcrumbs {
    element;
    names = [];
    #list = element("ol");
    #heading = element("h1");
    #dragging;
    #scrollToEnd = () => this.#list.scrollTo(this.#list.scrollWidth, 0);

    constructor(dragging) {
        this.#dragging = dragging;
        this.element = element("nav", {class: "breadcrumbs", "aria-label": "Folder"}, this.#list, this.#heading);
        new ResizeObserver(this.#scrollToEnd).observe(this.#list);
    }

    get parentLink() {
        if (this.names.length > 1) return linkTo("files", ...this.names.slice(0, -1));
        return this.#isInShare ? linkTo("shared") : null;
    }

    get #isInShare() {
        return this.names[0].includes(":");
    }

    show(path) {
        this.names = path.split("/");
        const links = this.names.slice(0, -1).map((_, index) => this.#createLink(index));
        if (this.#isInShare) links.unshift(element("a", {href: linkTo("shared")}, "Shared with me"));
        this.#list.replaceChildren(...links.map(link => element("li", {}, link, icon("chevron-right"))));
        const title = this.#titleAt(this.names.length - 1);
        this.#heading.textContent = this.#heading.title = visible(title);
        setTitle(title);
        // Wait for the next frame, to avoid a forced layout.
        requestAnimationFrame(this.#scrollToEnd);
    }

    #createLink(index) {
        const folders = this.names.slice(0, index + 1);
        const title = this.#titleAt(index);
        const link = element("a", {href: linkTo("files", ...folders), title}, title);
        this.#dragging.acceptFilesOfDrive(link, folders.join("/"));
        return link;
    }

    #titleAt(index) {
        return index === 0 ? titleOfRoot(this.names[0]) : this.names[index];
    }
}
