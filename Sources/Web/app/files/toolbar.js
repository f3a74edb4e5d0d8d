// The folder's toolbar: search and buttons, or the actions for the selection.

import {send} from "../api/client.js";
import {openMenu} from "../components/menu.js";
import {selectionBar} from "../components/selection-bar.js";
import {button, element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkTo, navigate} from "../core/route.js";

/**
 * Options: `find(text)`; `leaveSearch()`, called when the focus should move to the list; `openSortMenu(anchor)`;
 * `areTiles` and `showTiles(areTiles)`; `createFolder()`; `createFile(extension)`;
 * `uploadFiles()`; `uploadFolder()`; `download()`;
 * `rewind()`; `clearSelection()`.
 */
export class Toolbar {
    tools;
    bar = element("div", {class: "bar"});
    #options;
    #field;
    #editButtons;

    constructor(options) {
        this.#options = options;
        this.#field = element("input", {
            type: "search", placeholder: "Search", "aria-label": "Search files", enterkeyhint: "search",
            oninput: () => options.find(this.#field.value), onkeydown: event => this.#handleKey(event),
        });
        // The server builds its indexes while the user types.
        this.#field.addEventListener("focus", () => send("GET", "search", {query: {limit: 1}}).catch(() => {}),
            {once: true});
        this.#editButtons = [
            iconButton("versions", "Rewind this folder", options.rewind),
            iconButton("folder-plus", "New folder", options.createFolder, {class: "icon-button create"}),
            button("Upload", event => this.#openAdd(event.currentTarget),
                {icon: "plus", kind: "primary add", "aria-haspopup": "menu"}),
        ];
        this.tools = element("div", {class: "tools"},
            element("label", {class: "search"}, icon("search"), this.#field),
            iconButton("sort", "Sort", event => options.openSortMenu(event.currentTarget),
                {class: "icon-button sort"}),
            iconButton("tiles", "Grid view", event => this.#switchTiles(event.currentTarget),
                {"aria-pressed": String(options.areTiles)}),
            iconButton("download", "Download this folder", options.download),
            this.#editButtons);
    }

    get text() {
        return this.#field.value;
    }

    /** Shows or hides the buttons that add to the folder. */
    setEditable(isAllowed) {
        for (const control of this.#editButtons) control.hidden = !isAllowed;
    }

    focusSearch() {
        this.#options.clearSelection();
        this.#field.focus();
        this.#field.select();
    }

    clearSearch() {
        if (this.#field.value === "") return;
        this.#field.value = "";
        this.#options.find("");
    }

    /** @param entries menu items */
    showSelection(files, entries) {
        const size = files.reduce((sum, file) => sum + Number(file.size), 0);
        this.bar.replaceChildren(...selectionBar(files, entries,
            {clear: this.#options.clearSelection, detail: format.size(size)}));
    }

    #switchTiles(toggle) {
        const areTiles = toggle.getAttribute("aria-pressed") !== "true";
        toggle.setAttribute("aria-pressed", areTiles);
        this.#options.showTiles(areTiles);
    }

    #openAdd(place) {
        const {uploadFiles, uploadFolder, createFolder, createFile} = this.#options;
        openMenu([
            {text: "Upload files", icon: "file", run: uploadFiles},
            {text: "Upload folder", icon: "folder", run: uploadFolder},
            {text: "New folder", icon: "folder-plus", run: createFolder},
            {text: "New text file", icon: "text", run: () => createFile("txt")},
            {text: "New Markdown file", icon: "document", run: () => createFile("md")},
        ], place, "Add");
    }

    #handleKey(event) {
        if (!["Escape", "ArrowDown", "Enter"].includes(event.key) || event.isComposing) return;
        event.preventDefault();
        if (event.key === "Enter" && this.text.trim() !== "") return navigate(linkTo("search", this.text.trim()));
        if (event.key === "Escape") this.clearSearch();
        this.#options.leaveSearch();
    }
}
