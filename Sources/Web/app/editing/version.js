// Turns a version of the file into a Yjs document, and names what is saved.

import {concatenate} from "../core/bytes.js";
import {parseDocument} from "../files/text-document.js";
import {maxTextBytes, utf8} from "../files/text-encoding.js";
import {epochBytes} from "./peers.js";
import {documentOf, seed, textOf} from "./shared-text.js";

/** Returns a version with its document: the stored one if that renders exactly its text, or else a new seed. */
export function parseVersion(Y, /** @type {Editing.Version} */ {etag, id, bytes, encoding, state, saveIDs}, time) {
    if (!encoding || bytes.length > maxTextBytes) {
        throw Object.assign(new Error("It is too large, or isn’t valid text"), {status: 422});
    }
    const [content, lastSave] = [parseDocument(bytes, encoding), saveIDs[0] ?? null];
    let epoch = String.fromCharCode(...state.subarray(0, epochBytes));
    let doc = /^[0-9a-f]{16}$/.test(epoch) && documentOf(Y, state.subarray(epochBytes));
    if (!doc || textOf(doc) !== content.text) {
        epoch = hash(`${id} ${lastSave ?? ""} ${encoding.name} ${content.text.length}`);
        doc = documentOf(Y, seed(Y, content.text));
    }
    return {epoch, doc, base: {etag, content, state, lastSave, time}};
}

/** Returns the state to store for a document that is encoded as one update. @param {string} epoch @param {Uint8Array} update */
export function stateOf(epoch, update) {
    return concatenate([new TextEncoder().encode(epoch), update]);
}

/**
 * An edit could change the server's guess, so the file remembers what it was saved in. Valid UTF-8 needs no guess.
 *
 * @param {import("../files/text-document.js").TextDocument} content
 */
export function nameToRemember({encoding: {name, source}, text}) {
    const isCertain = name === utf8.name && !text.includes("\ufffd");
    return source === "chosen" || (source === "guessed" && !isCertain) ? name : null;
}

/** The 64-bit FNV-1a of the text's UTF-8, in 16 digits. Web Crypto is missing on pages that are served without TLS. */
export function hash(text) {
    let value = 0xcbf29ce484222325n;
    for (const byte of new TextEncoder().encode(text)) value = BigInt.asUintN(64, (value ^ BigInt(byte)) * 0x100000001b3n);
    return value.toString(16).padStart(16, "0");
}
