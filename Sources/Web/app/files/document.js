// Chooses the view of a PDF or an office file, for the viewer and for the pages of links.

import {isSpreadsheet, viewerOf} from "./file-types.js";
import {createPDF} from "./pdf.js";
import {createWorkbook} from "./workbook.js";

/**
 * @template {{kind: string, name: string, size: string | number}} Shown
 * @param {Shown} file
 * @param {object} source see `Viewer`
 * @param {(file: Shown, options: {signal: AbortSignal}) => Promise<Blob | null>} [source.readCached]
 * @param {(file: Shown, name: string, options: {signal: AbortSignal}) => Promise<string>} source.locatePDF
 * @param {(file: Shown, number: number, options: {signal: AbortSignal}) =>
 *     ReturnType<typeof import("./pdf.js").pageOf>} source.readPage
 * @param {(file: Shown, options: {signal: AbortSignal}) => Promise<import("./workbook.js").Workbook>} source.readWorkbook
 * @param {AbortSignal} signal ends the loading
 */
export function createDocument(file, source, signal) {
    const createPages = () => createPDF(file, {
        signal, readCached: () => viewerOf(file) === "pdf" ? source.readCached?.(file, {signal}) : undefined,
        locate: name => source.locatePDF(file, name, {signal}), readPage: number => source.readPage(file, number, {signal}),
    });
    return isSpreadsheet(file) ? createWorkbook(() => source.readWorkbook(file, {signal}), createPages) : createPages();
}
