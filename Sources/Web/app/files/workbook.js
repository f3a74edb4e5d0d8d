// Shows a spreadsheet as a grid with a tab for each sheet. Its pages, which have the charts, images and colours, are
// one click away.

import {button, element} from "../core/dom.js";
import {noPreview, reasonOf} from "./pdf.js";
import {createSheetTable} from "./table.js";

/** @typedef {{sheets: import("./table.js").Sheet[], is_truncated: boolean}} Workbook */

/** The server's limit. It is enforced here too, because a file that exploits the decoder chooses its own grid. */
const maxSheets = 200;

/**
 * @param {() => Promise<Workbook>} readWorkbook
 * @param {() => Promise<HTMLElement>} createPages
 * @returns {Promise<HTMLElement>} only the pages if there is no grid
 */
export async function createWorkbook(readWorkbook, createPages) {
    let workbook;
    try {
        workbook = await readWorkbook();
    } catch (error) {
        if (/** @type {{status?: number}} */ (error).status !== 404) throw error;
        return element("div", {class: "workbook"}, hint("This spreadsheet can be shown only as pages."), await createPages());
    }
    const sheets = workbook.sheets.slice(0, maxSheets);
    /** @type {HTMLElement} */
    let content = element("div");
    /** @type {Promise<HTMLElement> | null} */
    let pages = null;
    /** @type {(pressed: HTMLElement, next: HTMLElement) => void} */
    const show = (pressed, next) => {
        for (const each of [...tabs, pageView]) each.setAttribute("aria-pressed", String(each === pressed));
        content.replaceWith(next);
        content = next;
    };
    const showPages = async () => {
        const waiting = element("div", {class: "message waiting", role: "status"}, "Preparing preview…");
        show(pageView, waiting);
        pages ??= createPages().catch(error => {
            pages = null;
            return noPreview(reasonOf(error));
        });
        const loaded = await pages;
        if (content === waiting) show(pageView, loaded);
    };
    /** @type {HTMLElement[]} */
    const tabs = sheets.map((sheet, index) => button(sheet.name, () => show(tabs[index], createSheet(sheet))));
    const pageView = button("Page view", showPages);
    const node = element("div", {class: "workbook"},
        element("div", {class: "sheet-bar"}, element("div", {role: "group", "aria-label": "Sheets"}, tabs), pageView),
        workbook.is_truncated && hint(`Only the first ${maxSheets} sheets are shown.`), content);
    (tabs[0] ?? pageView).click();
    return node;
}

/** @param {import("./table.js").Sheet} sheet */
function createSheet(sheet) {
    const {table, isTruncated} = createSheetTable(sheet);
    const notices = [
        isTruncated && "Preview truncated. Download the file to see all of it.",
        sheet.has_drawings && "This sheet’s charts and images are in the page view.",
        !table && !isTruncated && !sheet.has_drawings && "This sheet is empty.",
    ].filter(Boolean);
    return element("div", {class: "sheet"}, notices.length > 0 && hint(notices.join(" ")),
        table && element("div", {class: "text-view", tabindex: 0, role: "group", "aria-label": sheet.name}, table));
}

/** @param {string} text */
function hint(text) {
    return element("p", {class: "hint"}, text);
}
