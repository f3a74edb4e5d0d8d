// What is beside the name of the folder: a field to find files, and buttons. While files are selected, it
// has their actions.

import {button, element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {openMenu} from "../parts/menu.js";
import {selectionBar} from "../parts/selection-bar.js";

/**
 * Options: `find(text)`; `leaveField()`, when somebody goes on from the field to the list;
 * `openOrders(place)`; `areTiles` and `showTiles(areTiles)`; `createFolder()`; `uploadFiles()`;
 * `uploadFolder()`; `download()`; `clearSelection()`.
 */
export class Toolbar {
    tools;
    bar = element("div", {class: "bar"});
    #options;
    #field;
    #makers;

    constructor(options) {
        this.#options = options;
        this.#field = element("input", {
            type: "search", placeholder: "Find files", "aria-label": "Find in this folder",
            oninput: () => options.find(this.#field.value), onkeydown: event => this.#press(event),
        });
        this.#makers = [
            iconButton("folder-plus", "New folder", options.createFolder, {class: "icon-button create"}),
            button("Upload", event => this.#openAdd(event.currentTarget),
                {icon: "plus", kind: "primary add", "aria-haspopup": "menu"}),
        ];
        this.tools = element("div", {class: "tools"},
            element("label", {class: "search"}, icon("search"), this.#field),
            iconButton("sort", "Sort", event => options.openOrders(event.currentTarget),
                {class: "icon-button sort"}),
            iconButton("tiles", "Show as tiles", event => this.#switchTiles(event.currentTarget),
                {"aria-pressed": options.areTiles}),
            iconButton("download", "Download this folder", options.download, {class: "icon-button whole-folder"}),
            this.#makers);
    }

    get text() {
        return this.#field.value;
    }

    /** Shows or hides the buttons that put something into the folder. */
    offerChanges(isAllowed) {
        for (const maker of this.#makers) maker.hidden = !isAllowed;
    }

    startFinding() {
        this.#options.clearSelection();
        this.#field.focus();
        this.#field.select();
    }

    clearField() {
        if (this.#field.value === "") return;
        this.#field.value = "";
        this.#options.find("");
    }

    /** @param entries the actions, as in a menu */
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
        const {uploadFiles, uploadFolder, createFolder} = this.#options;
        openMenu([
            {text: "Upload files", icon: "file", run: uploadFiles},
            {text: "Upload a folder", icon: "folder", run: uploadFolder},
            {text: "New folder", icon: "folder-plus", run: createFolder},
        ], place, "Add");
    }

    #press(event) {
        if (!["Escape", "ArrowDown", "Enter"].includes(event.key)) return;
        event.preventDefault();
        if (event.key === "Escape") this.clearField();
        this.#options.leaveField();
    }
}
