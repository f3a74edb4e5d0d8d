// What virus scanning has found out about a file.

import {element} from "../core/dom.js";

const labels = {
    infected: "Quarantined: malware found",
    pending: "Waiting for virus scan",
    not_scanned: "Blocked: no virus scan possible",
};

/** @param {{scan?: {readable: boolean}}} file */
export function isBlocked(file) {
    return file.scan?.readable === false;
}

/**
 * Explains why a file or version can't be read. Returns null if it can.
 *
 * @param {{verdict: string, readable: boolean, signature?: string | null} | undefined} scan
 */
export function scanBadge(scan) {
    if (!scan || scan.readable) return null;
    const title = scan.verdict === "pending" ? "You can open it once it has been scanned."
        : `${scan.signature ? `The scanner found ${scan.signature}. ` : "Open it to see why. "}An administrator can release it.`;
    return element("small", {class: `lock scan ${scan.verdict}`, title}, labels[scan.verdict]);
}
