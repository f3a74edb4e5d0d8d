// The upload form of a link page. It uploads files one at a time and shows progress.

import {element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {iconOf} from "../files/file-types.js";
import {uploadThroughLink} from "./link-upload.js";
import {isReadableFile} from "./readable.js";
import {SpeedMeter} from "./speed-meter.js";

/** Only this file was rejected. After any other error, the remaining files would fail too. */
const refusedStatus = 400;

export class FileRequestForm {
    #form;
    #input;
    #button;
    #list = element("ul", {class: "files", "aria-label": "Files to upload"});
    #bar = element("progress", {max: 1, value: 0, "aria-label": "Progress"});
    #detail = element("span");
    #progress = element("div", {class: "progress", hidden: true}, this.#bar, this.#detail);
    #status = element("p", {role: "status"});
    #problem = element("p", {class: "problem", role: "alert"});
    /** Each has `file`, `state` (waiting, sending, done or failed), `sentBytes`, `problem`, `whyBlocked` and `row`. */
    #uploads = [];
    #speed = new SpeedMeter();
    #isSending = false;
    #onUploaded;

    /** @param onUploaded called after at least one file was uploaded */
    constructor(form, onUploaded) {
        this.#onUploaded = onUploaded;
        this.#form = form;
        this.#input = form.elements.file;
        this.#button = form.querySelector("button");
        form.classList.add("has-script");
        this.#input.required = false;
        this.#button.before(this.#list, this.#progress, this.#status, this.#problem);
        this.#input.addEventListener("change", () => this.#add());
        document.addEventListener("paste", event => this.#take(event, event.clipboardData));
        // A file that misses the drop zone would replace the page, and end the uploads.
        document.addEventListener("dragover", event => event.preventDefault());
        document.addEventListener("drop", event => event.target !== this.#input && this.#take(event, event.dataTransfer));
        for (const kind of ["dragenter", "dragleave", "drop"]) {
            this.#input.addEventListener(kind, () =>
                this.#input.parentElement.classList.toggle("over", kind === "dragenter"));
        }
        form.addEventListener("submit", event => {
            event.preventDefault();
            this.#send();
        });
        addEventListener("beforeunload", event => this.#isSending && event.preventDefault());
        // Browsers restore the chosen files when the visitor navigates back.
        this.#add();
    }

    /**
     * @param {Event} event
     * @param {DataTransfer | null} transfer
     */
    #take(event, transfer) {
        if (!transfer?.files.length || document.querySelector("dialog[open]")) return;
        event.preventDefault();
        this.#add(transfer.files);
    }

    #add(files = this.#input.files) {
        // Clear finished uploads from the list.
        if (!this.#isSending) this.#uploads = this.#uploads.filter(({state}) => state !== "done");
        for (const file of files) {
            const upload = {file, state: "waiting", sentBytes: 0, problem: ""};
            upload.row = element("li");
            this.#uploads.push(upload);
        }
        this.#input.value = "";
        this.#status.textContent = this.#problem.textContent = "";
        this.#show();
    }

    #remove(upload) {
        this.#uploads = this.#uploads.filter(other => other !== upload);
        this.#show();
        this.#input.focus();
    }

    async #send() {
        if (this.#isSending) return;
        const next = () => this.#uploads.find(({state}) => state === "waiting");
        for (const upload of this.#uploads) if (upload.state === "failed") upload.state = "waiting";
        this.#problem.textContent = next() ? "" : "Choose files first.";
        if (!next()) return this.#input.focus();
        this.#isSending = true;
        this.#status.textContent = "";
        for (let upload = next(); upload; upload = next()) {
            upload.state = "sending";
            this.#show();
            const status = await this.#post(upload);
            upload.state = status === 200 ? "done" : "failed";
            if (status !== 200 && status !== refusedStatus) break;
        }
        this.#isSending = false;
        this.#finish();
    }

    /** @returns the HTTP status, or 0 if there was no response */
    async #post(upload) {
        if (!await isReadableFile(upload.file)) {
            upload.problem = "It is a folder, or it has changed. To upload a folder, zip it first.";
            return refusedStatus;
        }
        try {
            upload.whyBlocked = await uploadThroughLink(this.#form.action, upload.file, this.#form.elements.sender?.value ?? null,
                (sentBytes, newBytes) => {
                    this.#speed.add(newBytes, newBytes);
                    upload.sentBytes = sentBytes;
                    this.#showProgress();
                });
            upload.sentBytes = upload.file.size;
            return 200;
        } catch ({status = 0, message}) {
            upload.sentBytes = 0;
            upload.problem = message;
            return status;
        }
    }

    #finish() {
        const uploaded = this.#uploads.filter(({state}) => state === "done").length;
        const failed = this.#uploads.find(({state}) => state === "failed");
        const part = uploaded < this.#uploads.length ? `${uploaded} of ` : "";
        const blocked = this.#uploads.filter(({whyBlocked}) => whyBlocked).length;
        const but = blocked > 0 ? `, but ${blocked} can’t be opened yet` : "";
        this.#status.textContent = uploaded === 0 ? ""
            : `Uploaded ${part}${format.count(this.#uploads.length, "file")}${but}.`;
        this.#problem.textContent = failed ? `Couldn’t upload “${failed.file.name}”. ${failed.problem}` : "";
        this.#show();
        // A disabled button loses the focus.
        if (document.activeElement === document.body) this.#button.focus();
        if (uploaded > 0) this.#onUploaded();
    }

    #show() {
        const hasFailed = this.#uploads.some(({state}) => state === "failed");
        this.#button.textContent = this.#isSending ? "Uploading…" : hasFailed ? "Try again" : "Upload";
        this.#button.disabled = this.#isSending;
        this.#progress.hidden = !this.#isSending;
        for (const upload of this.#uploads) this.#showRow(upload);
        this.#list.replaceChildren(...this.#uploads.map(({row}) => row));
        this.#showProgress();
    }

    #showRow(upload) {
        const {file, state, row, whyBlocked} = upload;
        if (row.dataset.state === state) return;
        row.dataset.state = state;
        const kind = iconOf({kind: "file", name: file.name, mime_type: file.type});
        const canRemove = state === "waiting" || state === "failed";
        row.replaceChildren(icon({done: whyBlocked ? "warning" : "check", failed: "warning"}[state] ?? kind),
            element("span", {class: "name"}, file.name),
            element("span", {class: "detail"}, state === "failed" ? "Failed" : format.size(file.size)),
            ...whyBlocked ? [element("small", {class: "blocked"}, whyBlocked)] : [],
            ...canRemove ? [iconButton("close", `Remove ${file.name}`, () => this.#remove(upload))] : []);
    }

    #showProgress() {
        const total = this.#uploads.reduce((sum, {file}) => sum + file.size, 0);
        const sent = this.#uploads.reduce((sum, {sentBytes}) => sum + sentBytes, 0);
        this.#bar.value = total > 0 ? sent / total : 0;
        const seconds = this.#speed.secondsFor(total - sent);
        const rest = seconds === null ? "" : ` · ${format.duration(seconds)} left`;
        this.#detail.textContent = `${format.size(sent)} of ${format.size(total)}${rest}`;
    }
}
