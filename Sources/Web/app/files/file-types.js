// Maps a file to its icon and its viewer, by the same table and rules as the server's `FileFormat`.

import {table} from "./formats.js";

/** @typedef {{type?: string | null, icon: string, viewer: string | null, decoder?: string | null}} Format */
/** @typedef {Pick<Item, "name" | "mime_type" | "shared"> & {kind: string}} Named */

/** @type {Map<string | null | undefined, Format>} */
const formats = new Map(table.flatMap(line => {
    const [type, icon, viewer, decoder, , ...keys] = line.split(" ").map(word => word === "-" ? null : word);
    return keys.map(key => [key, {type, icon: icon ?? "file", viewer, decoder}]);
}));

/**
 * @param {{name?: string, mime_type?: string}} file
 * @returns {Format}
 */
function formatOf({name = "", mime_type: declared}) {
    if (name.startsWith("._")) return {icon: "file", viewer: null};
    const [mediaType, family] = /^([^/]+\/)[^; ]*/.exec(declared?.toLowerCase() ?? "") ?? [];
    return formats.get(/\.([^.]+)$/.exec(name)?.[1].toLowerCase()) ?? formats.get(mediaType) ?? formats.get(family)
        // Any other file may be text. The viewer checks its content.
        ?? {icon: "file", viewer: "text"};
}

/** @param {Named} file */
export function iconOf(file) {
    if (file.kind === "folder") return file.shared ? "type-shared" : "type-folder";
    return `type-${formatOf(file).icon}`;
}

/**
 * Whether a file is a photo or a video.
 *
 * @param {Item} file
 */
export function isPhoto(file) {
    return file.kind === "file" && ["image", "video"].includes(formatOf(file).type ?? "");
}

/**
 * Whether the server can convert a file to a grid.
 *
 * @param {{name: string, mime_type?: string}} file
 */
export function isSpreadsheet(file) {
    const {type, decoder} = formatOf(file);
    return type === "spreadsheet" && decoder === "office";
}

/**
 * Whether most of a folder's items are photos or videos.
 *
 * @param {Item[]} files
 */
export function arePhotos(files) {
    const {length} = files.filter(file => hasThumbnail(file) && isPhoto(file));
    return length > 1 && length > files.length / 2;
}

/**
 * Whether the server may be able to generate a thumbnail.
 *
 * @param {Item} file
 */
export function hasThumbnail(file) {
    if (file.kind !== "file" || Number(file.size) === 0) return false;
    const {decoder} = formatOf(file);
    return decoder === "video" || Boolean(decoder) && Number(file.size) <= 128 << 20;
}

/**
 * "image", "video", "audio", "pdf", "office", "markdown", "table", "text" or "mail", or null if the file has no preview.
 *
 * @param {Named} file
 */
export function viewerOf(file) {
    const viewer = file.kind === "file" ? formatOf(file).viewer : null;
    return viewer === "thumbnail" || viewer === "pages" ? "image" : viewer;
}

/**
 * Whether all browsers can decode an image. Others, such as HEIC, are shown by their thumbnails.
 *
 * @param {Item} file
 */
export function browserShowsImage(file) {
    return formatOf(file).viewer === "image";
}

/**
 * Whether an image's format can hold several pages, of which its thumbnail shows the first.
 * @param {{name?: string, mime_type?: string}} file
 */
export function mayHaveMorePages(file) {
    return formatOf(file).viewer === "pages";
}

/**
 * At a row's size, every page is a white square.
 *
 * @param {Item} file
 */
export function prefersIcon(file, size) {
    return size === "small" && hasPages(file);
}

/** @param {Item} file */
export function thumbnailClass(file) {
    return hasPages(file) ? "thumbnail first-page" : "thumbnail";
}

/** @param {Item} file */
function hasPages(file) {
    return ["pdf", "office"].includes(formatOf(file).viewer ?? "");
}
