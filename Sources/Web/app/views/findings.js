// The files that virus scanning blocks, for administrators. They see drives and signatures, but no file names.

import {send} from "../api/client.js";
import {confirmAction} from "../components/dialog.js";
import {PagedList, pageSize} from "../components/paged-list.js";
import {tabs} from "../components/tabs.js";
import {showError, toast} from "../components/toasts.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";

/** @typedef {Reply<"scanning/findings">["findings"][number]} Finding */

const reasons = {
    too_large: "Too large to scan",
    encrypted: "Encrypted",
    scanner_failed: "The scanner failed on it",
    alerts_off: "The scanner doesn’t report what it skips",
    malformed_archive: "A damaged, joined or ZIP64 zip file",
};

export class FindingsView {
    #infected = this.#createCard("infected", "Infected", "Nobody can open or download these files. Their owners can delete them.");
    #unscanned = this.#createCard("not_scanned", "Couldn’t be scanned", "These files stay blocked until you release them.");
    element = element("div", {class: "view findings"},
        element("header", {class: "top"}, tabs("quarantine"),
            element("div", {class: "tools"}, button("Scan again", () => this.#scanAgain(), {icon: "shield"}))),
        element("div", {class: "cards"}, this.#infected.card, this.#unscanned.card));

    async open() {
        await Promise.all([this.#infected.list.reload(), this.#unscanned.list.reload()]);
    }

    /** @param {"infected" | "not_scanned"} verdict */
    #createCard(verdict, title, hint) {
        const card = element("section", {class: "card", "aria-label": title});
        const list = new PagedList({
            read: cursor => send("GET", "scanning/findings", {query: {verdict, limit: pageSize, cursor}})
                .then(page => ({...page, items: page.findings})),
            show: findings => card.replaceChildren(element("h2", {}, title),
                element("p", {class: "hint"}, findings.length === 0 ? "No files." : hint),
                element("ul", {class: "plain-list"}, findings.map(finding => this.#createRow(finding))), list.more),
        });
        return {card, list};
    }

    /** @param {Finding} finding */
    #createRow(finding) {
        const {scan, file_id: file, found_at: time} = finding;
        const details = [`File ${file}`, format.size(finding.size), finding.from_link && "Uploaded through a link", time && format.date(time)];
        return element("li", {},
            element("div", {}, element("strong", {}, scan.signature ?? (scan.reason && reasons[scan.reason])),
                element("small", {}, details.filter(Boolean).join(" · "))),
            button("Release", () => this.#release(finding), {"aria-label": `Release the file ${file}`}));
    }

    /** @param {Finding} finding */
    async #release({id, scan}) {
        const risk = scan.signature ? `The scanner found ${scan.signature} in it.` : "It may contain malware.";
        const isConfirmed = await confirmAction("Release this file?",
            `${risk} Everyone with access will be able to download it. This is recorded in the audit log.`, "Release");
        if (!isConfirmed) return;
        await send("POST", `scanning/findings/${id}/release`)
            .then(() => toast("File released"), error => showError(error, "Couldn’t release the file"));
        await this.open().catch(showError);
    }

    async #scanAgain() {
        const isConfirmed = await confirmAction("Scan all files again?",
            "This runs in the background, and can take days. New uploads are scanned first.", "Scan again");
        if (!isConfirmed) return;
        await send("POST", "scanning/rescan")
            .then(() => toast("All files will be scanned again"), error => showError(error, "Couldn’t start the scan"));
    }
}
