// Replaces the plain listing on a link's page with the web app's list, tiles and viewer. The listing's HTML is the only
// source of data.

import {SearchableList} from "../components/searchable-list.js";
import {element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {iconOf, prefersIcon, thumbnailClass, viewerOf} from "../files/file-types.js";
import {pageOf, urlOf} from "../files/pdf.js";
import {scanBadge} from "../files/scan.js";
import {Viewer} from "../files/viewer.js";
import {loadLibraries} from "../vendor/load.js";
import {loadThroughCache} from "./link-cache.js";

/** Sorting takes a while, so a huge folder is shown again only after this many pages. */
const pagesPerUpdate = 10;

/** Converts a link's URL to a path that begins with its secret. */
export function pathOf(url) {
    return url.split("/").filter(Boolean).slice(1).map(decodeURIComponent).join("/");
}

const linkURL = path => `/s/${path.split("/").map(encodeURIComponent).join("/")}`;

/** Relative links and images refer to other files in the shared folder. */
export const markdownURLs = {linkURL, imageURL: path => `${linkURL(path)}?show`};

export const source = {
    contentURL: file => `${file.url}?show`,
    thumbnailURL: file => thumbnailURL(file, "large"),
    downloadAttributes: file => ({href: `${file.url}?download`, download: file.name}),
    markdownURLs,
    read: async (file, options) => (await get(source.contentURL(file), options)).blob(),
    async readEncoding(file, {name, signal}) {
        // With `thumbnail`, a link that has got a download limit answers 404, instead of sending the file and counting a download.
        const encoding = await (await get(`${file.url}?detect&thumbnail${name ? `&encoding=${name}` : ""}`, {signal})).json();
        return encoding.name === null ? null : encoding;
    },
    checkThumbnail: (file, options) => get(source.thumbnailURL(file), options),
    readPage: async (file, number, options) => pageOf(await get(`${file.url}?thumbnail&page=${number}`, options)),
    readWorkbook: async (file, options) => (await get(`${file.url}?thumbnail&page=grid`, options)).json(),
    locatePDF: async (file, name, options) => urlOf(await get(`${file.url}/${name}?thumbnail&page=named`, options)),
};

/** Opens the editor, which is a separate bundle, and calls back once it is closed. */
export async function edit({url, name}, onClose) {
    const {editAtLink} = await loadLibraries("link-editor.js");
    // The URL of a link to a single file ends with the secret.
    const path = [...pathOf(url).split("/").slice(0, -1), name].join("/");
    if (await editAtLink(url, path, markdownURLs)) onClose();
}

async function get(url, options) {
    const response = await fetch(url, options);
    if (response.ok) return response;
    // A proxy answers with HTML.
    const isPlain = response.headers.get("Content-Type")?.startsWith("text/plain");
    throw Object.assign(new Error(isPlain ? await response.text() : "Couldn’t load the preview"), {status: response.status});
}

export class LinkFolder {
    #url;
    /** False if the link has a download limit, against which the viewer's requests would count. */
    #hasPreviews;
    #listing;
    #files;
    #status = element("span", {class: "hint", role: "status"});
    /** @type {SearchableList<ReturnType<typeof filesIn>[number]>} */
    #list;
    #grid;
    #viewer = new Viewer({
        source, onShow: file => location.replace(`#${file.id}`), onClose: () => this.#close(),
        actions: (file, {isEditable}) => isEditable && document.querySelector("[data-editable]")
            ? [iconButton("rename", "Edit",
                () => edit(file, () => this.#viewer.show(file, undefined, {reloads: true})))] : [],
    });
    /** Counts the loads, so that a later one ends an earlier one. */
    #loads = 0;
    #isOpenedHere = false;

    constructor(listing) {
        this.#listing = listing;
        this.#url = listing.dataset.url;
        this.#hasPreviews = "previews" in listing.dataset;
        this.#files = filesIn(listing);
        const photos = this.#files.filter(file => file.thumbnail && ["image", "video"].includes(viewerOf(file) ?? ""));
        this.#list = new SearchableList({
            searchLabel: "Search this folder", isPublic: true, order: {key: "name", isDescending: false},
            label: "Files", scrollsWithPage: true, areTiles: photos.length > this.#files.length / 2, preview,
            columns: [
                {key: "name", title: "Name", sorts: true, cell: file => this.#createName(file)},
                {key: "modified", title: "Modified", sorts: true,
                    cell: file => element("span", {title: format.fullDate(file.modified_at)}, format.date(file.modified_at))},
                {key: "size", title: "Size", sorts: true, cell: file => format.size(file.size)},
            ],
        });
        this.#grid = this.#list.grid;
        addEventListener("hashchange", () => this.#showViewer());
        if (new URLSearchParams(location.search).has("after")) this.reload();
        else if (this.#files.length > 0) this.#load(nextPage(listing), this.#files);
    }

    reload() {
        return this.#load(this.#url, []);
    }

    /** Adds the pages from `url` on to `files`. */
    async #load(url, files) {
        const load = ++this.#loads;
        try {
            for (let count = 0; url; count += 1) {
                if (files.length > 0 && count % pagesPerUpdate === 0) this.#show(files, "Loading…");
                const response = await fetch(url, {headers: {Accept: "text/html"}});
                const page = new DOMParser().parseFromString(await response.text(), "text/html");
                if (load !== this.#loads) return;
                if (files.length === 0) document.querySelector(".title")?.replaceWith(page.querySelector(".title") ?? fail());
                const listing = page.querySelector(".listing") ?? fail();
                files = files.concat(filesIn(listing));
                url = nextPage(listing);
            }
            this.#show(files, format.count(files.length, "item"), true);
        } catch {
            this.#show(this.#files, "Couldn’t load all files. Reload the page to try again.");
        }
        this.#showViewer();
    }

    #show(files, status, isComplete = false) {
        if (!this.#grid.element.isConnected) this.#mount();
        this.#files = files;
        this.#status.textContent = status;
        this.#list.show(files, {isComplete});
    }

    #mount() {
        const toggle = iconButton("tiles", "Grid view", () => {
            this.#grid.showTiles(!this.#grid.areTiles);
            toggle.setAttribute("aria-pressed", this.#grid.areTiles);
        }, {"aria-pressed": String(this.#grid.areTiles)});
        this.#listing.closest(".link-page").classList.add("has-grid");
        // The form would otherwise be out of sight below a long list.
        this.#listing.before(...document.querySelectorAll(".upload-form"));
        const {searchLabel} = this.#list;
        const search = element("input", {type: "search", placeholder: searchLabel, "aria-label": searchLabel,
            oninput: () => this.#list.find(search.value)});
        this.#listing.replaceChildren(element("div", {class: "listing-bar"}, this.#status, search, toggle),
            this.#list.status, this.#grid.element);
    }

    #createName(file) {
        const opensViewer = this.#hasPreviews && !file.scan && viewerOf(file) !== null;
        return element("div", {class: "names"},
            element("a", {
                href: opensViewer ? `#${file.id}` : file.url, tabindex: -1, draggable: "false", title: file.name,
                onclick: () => { this.#isOpenedHere = true; },
            }, file.name),
            scanBadge(file.scan)
                ?? element("small", {}, element("span", {class: "when"}, `${format.date(file.modified_at)} · `), format.size(file.size)),
            file.kind === "file" && !file.scan && element("a", {
                class: "icon-button", tabindex: -1, "aria-label": `Download ${file.name}`, ...source.downloadAttributes(file),
            }, icon("download")));
    }

    /** The URL's fragment names the file in the viewer, so that Back closes it and a reload keeps it. */
    #showViewer() {
        const files = this.#hasPreviews ? this.#list.shown.filter(viewerOf) : [];
        const file = files.find(({id}) => `#${id}` === location.hash);
        if (!file) return this.#viewer.hide();
        this.#grid.reveal(file);
        this.#viewer.show(file, files);
    }

    #close() {
        if (this.#isOpenedHere) return history.back();
        history.replaceState(null, "", this.#url);
        this.#viewer.hide();
    }
}

/** @returns {never} */
function fail() {
    throw new Error("the link no longer opens this folder");
}

function nextPage(listing) {
    return listing.querySelector("a[rel=next]")?.getAttribute("href");
}

function filesIn(listing) {
    return [...listing.querySelectorAll("li")].map(row => {
        const url = row.querySelector("a").getAttribute("href");
        const id = url.split("/").pop();
        return {
            id, url, name: decodeURIComponent(id), path: pathOf(url), kind: "type" in row.dataset ? "file" : "folder",
            size: Number(row.dataset.size), mime_type: row.dataset.type, modified_at: row.querySelector("time").dateTime,
            thumbnail: row.querySelector("img")?.getAttribute("src"),
            scan: row.dataset.blocked ? {verdict: row.dataset.blocked, readable: false} : undefined,
        };
    });
}

function thumbnailURL(file, size) {
    return file.thumbnail?.replace(/small$/, size) ?? `${file.url}?thumbnail&size=${size}`;
}

/** The icon stays until the thumbnail has loaded. */
function preview(file, size) {
    const node = element("span", {class: "thumbnail"}, icon(iconOf(file)));
    if (!file.thumbnail || prefersIcon(file, size)) return node;
    const image = element("img", {class: thumbnailClass(file), alt: "", loading: "lazy", draggable: "false",
        onload: () => node.replaceWith(image)});
    node.append(loadThroughCache(image, thumbnailURL(file, size)));
    return node;
}
