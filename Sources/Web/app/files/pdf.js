// Shows a PDF in the browser's own viewer, which can search and print, or else as images that the server renders.
// The server converts office files to PDF, and also renders the pages of TIFF and HEIF files.

import {button, element, icon} from "../core/dom.js";

/** The browser's viewer holds the whole file in memory. */
const maxEmbeddedBytes = 200_000_000;
/** A file can declare any number of pages. */
const maxPages = 5_000;

/**
 * @param {Pick<Item, "name" | "size">} file
 * @param {object} options
 * @param {() => Promise<Blob | null> | undefined} options.readCached may return the PDF from a cache node
 * @param {(name: string) => Promise<string>} options.locate returns a URL that ends in `name`, once it has the PDF
 * @param {(number: number) => ReturnType<typeof pageOf>} options.readPage
 * @param {AbortSignal} options.signal ends the loading
 * @returns {Promise<HTMLElement>}
 */
export async function createPDF(file, {readCached, locate, readPage, signal}) {
    // iOS reports a viewer, but shows only the first page in a frame.
    if (navigator.pdfViewerEnabled && !matchMedia("(pointer: coarse)").matches && Number(file.size) <= maxEmbeddedBytes) {
        // The viewer takes its title and the name of a download from the end of the URL. For a blob that is a UUID, and
        // only Firefox looks in the fragment instead.
        const name = encodeURIComponent(`${file.name.replace(/(.)\.[^.]*$/, "$1")}.pdf`);
        const cached = await readCached();
        // Known bug: ops/reference/known-bugs.md#titles-of-cached-pdfs
        // The type is fixed, so the content can't be treated as HTML.
        const src = cached ? `${objectURL(new Blob([cached], {type: "application/pdf"}), signal)}#filename=${name}`
            : await locate(name);
        return element("iframe", {src, title: file.name});
    }
    return createPages(file, await readPage(1), readPage, signal);
}

/**
 * Replaces the image of a file's first page with all of its pages, if it has more.
 * @param {HTMLElement} image
 * @param {{name: string}} file
 * @param {(number: number | "count") => Promise<{blob: Blob, count: number, etag: string | null}>} readPage
 * @param {AbortSignal} signal
 */
export async function showAllPages(image, file, readPage, signal) {
    try {
        if ((await readPage("count")).count > 1) image.replaceWith(await createPages(file, await readPage(1), readPage, signal));
    } catch {
        image.after(element("p", {class: "hint more-pages", role: "status"}, "This file may have more pages. Download it to see all of them."));
    }
}

export async function pageOf(response) {
    const {headers} = response;
    return {blob: await response.blob(), count: Number(headers.get("Holdfast-Page-Count")), etag: headers.get("ETag")};
}

/**
 * Returns the URL of a response without reading its body. A frame that loaded it unchecked would show errors as text.
 *
 * @param {Response} response
 */
export async function urlOf(response) {
    await response.body?.cancel();
    return response.url;
}

/**
 * Loads one page at a time: those in view, and then the next. So pages that scroll past cost nothing.
 *
 * @param {{name: string}} file
 */
async function createPages(file, first, readPage, signal) {
    const sheets = Array.from({length: Math.min(first.count, maxPages)}, () => element("div", {class: "pdf-page"}));
    const indexes = new Map(sheets.map((sheet, index) => [sheet, index]));
    const position = element("span", {class: "position"}, `1 of ${first.count}`);
    const node = element("div", {class: "pdf", tabindex: 0, role: "group", "aria-label": file.name},
        first.count > 1 && position, sheets, first.count > maxPages && noPreview("This file has more pages"));
    const put = async (index, page) => {
        if (page.etag !== first.etag) throw new Error("The file has changed. Open it again");
        const image = element("img", {src: objectURL(page.blob, signal), alt: `Page ${index + 1}`});
        await image.decode();
        sheets[index].replaceChildren(image);
        (index === 0 ? node : sheets[index]).style.setProperty("--shape", image.naturalWidth / image.naturalHeight);
    };
    const inView = new Set();
    let isLoading = false;
    const load = async () => {
        const [top, bottom] = [Math.min(...inView), Math.max(...inView)];
        const index = [Math.floor((top + bottom) / 2), ...inView, bottom + 1]
            .find(index => sheets[index]?.childElementCount === 0);
        if (isLoading || index === undefined || signal.aborted) return;
        isLoading = true;
        await readPage(index + 1).then(page => put(index, page)).catch(error => sheets[index].append(
            element("div", {class: "message"}, element("p", {}, error.message), button("Try again", () => {
                sheets[index].replaceChildren();
                load();
            }))));
        isLoading = false;
        load();
    };
    await put(0, first);
    const observer = new IntersectionObserver(entries => {
        for (const {target, isIntersecting} of entries) {
            inView[isIntersecting ? "add" : "delete"](indexes.get(/** @type {HTMLDivElement} */ (target)));
        }
        const ends = new Set([Math.min(...inView) + 1, Math.max(...inView) + 1]);
        if (inView.size > 0) position.textContent = `${[...ends].join("–")} of ${first.count}`;
        load();
    });
    for (const sheet of sheets) observer.observe(sheet);
    signal.addEventListener("abort", () => observer.disconnect());
    return node;
}

/** Returns a URL for a blob, which is revoked when the signal aborts. */
export function objectURL(blob, signal) {
    signal.throwIfAborted();
    const url = URL.createObjectURL(blob);
    signal.addEventListener("abort", () => URL.revokeObjectURL(url));
    return url;
}

/** Returns the server's explanation of an error, if it sent one. */
export function reasonOf(error) {
    return error.status && error.message || undefined;
}

/** @param {Attributes | null} download the attributes of a download link, unless the page has a prominent one */
export function noPreview(reason = "No preview available", download = null) {
    return element("div", {class: "message"}, icon("hidden"),
        element("h2", {}, reason), element("p", {}, "Download the file to view it."),
        download && element("a", {class: "button primary", ...download}, icon("download"), "Download file"));
}
