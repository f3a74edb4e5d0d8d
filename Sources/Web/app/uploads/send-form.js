// The form of a link by which visitors send files. It sends them one by one, and shows how far they are.

import * as format from "../core/format.js";
import {element, icon, iconButton} from "../core/dom.js";
import {iconOf} from "../files/kinds.js";
import {Pace} from "./pace.js";
import {canRead} from "./readable.js";

/** The file itself was refused. After any other failure the next file would fail, too. */
const refusedStatus = 400;

export class SendForm {
    #form;
    #input;
    #button;
    #list = element("ul", {class: "files", "aria-label": "To send"});
    #bar = element("progress", {max: 1, value: 0, "aria-label": "Progress"});
    #detail = element("span");
    #progress = element("div", {class: "progress", hidden: true}, this.#bar, this.#detail);
    #status = element("p", {role: "status"});
    #problem = element("p", {class: "problem", role: "alert"});
    /** Each has `file`, `state` (waiting, sending, done or failed), `sentBytes`, `problem` and `row`. */
    #uploads = [];
    #pace = new Pace();
    #isSending = false;
    #onArrived;

    /** @param onArrived is called when files have arrived */
    constructor(form, onArrived) {
        this.#form = form;
        this.#onArrived = onArrived;
        this.#input = form.querySelector("input");
        this.#button = form.querySelector("button");
        form.classList.add("has-script");
        this.#input.required = false;
        this.#button.before(this.#list, this.#progress, this.#status, this.#problem);
        this.#input.addEventListener("change", () => this.#add());
        for (const kind of ["dragenter", "dragleave", "drop"]) {
            this.#input.addEventListener(kind, () =>
                this.#input.parentElement.classList.toggle("over", kind === "dragenter"));
        }
        form.addEventListener("submit", event => {
            event.preventDefault();
            this.#send();
        });
        addEventListener("beforeunload", event => this.#isSending && event.preventDefault());
        // A browser keeps the chosen files when somebody comes back to the page.
        this.#add();
    }

    #add() {
        // What has arrived makes room for the next files.
        if (!this.#isSending) this.#uploads = this.#uploads.filter(({state}) => state !== "done");
        for (const file of this.#input.files) {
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
        const left = () => this.#uploads.find(({state}) => state === "waiting");
        for (const upload of this.#uploads) if (upload.state === "failed") upload.state = "waiting";
        this.#problem.textContent = left() ? "" : "Choose files first.";
        if (!left()) return this.#input.focus();
        this.#isSending = true;
        this.#status.textContent = "";
        for (let upload = left(); upload; upload = left()) {
            upload.state = "sending";
            this.#show();
            const status = await this.#post(upload);
            upload.state = status === 200 ? "done" : "failed";
            if (status !== 200 && status !== refusedStatus) break;
        }
        this.#isSending = false;
        this.#finish();
    }

    /** @returns the status of the answer, 0 without one */
    async #post(upload) {
        if (!await canRead(upload.file)) {
            upload.problem = "It is a folder, or it has changed. Choose files, or send a folder as a zip.";
            return refusedStatus;
        }
        const body = new FormData();
        body.append("file", upload.file);
        const request = new XMLHttpRequest();
        request.open("POST", location.pathname);
        request.setRequestHeader("Accept", "text/html");
        request.responseType = "document";
        request.upload.addEventListener("progress", ({loaded}) => {
            // The form around the file has some bytes, too.
            const sentBytes = Math.min(loaded, upload.file.size);
            this.#pace.add(sentBytes - upload.sentBytes, sentBytes - upload.sentBytes);
            upload.sentBytes = sentBytes;
            this.#showProgress();
        });
        return new Promise(resolve => {
            request.addEventListener("loadend", () => {
                upload.problem = request.response?.querySelector(".message p")?.textContent
                    ?? "The connection broke.";
                upload.sentBytes = request.status === 200 ? upload.file.size : 0;
                resolve(request.status);
            });
            request.send(body);
        });
    }

    #finish() {
        const arrived = this.#uploads.filter(({state}) => state === "done").length;
        const failed = this.#uploads.find(({state}) => state === "failed");
        this.#status.textContent = arrived === 0 ? ""
            : `Thank you. ${format.count(arrived, "file has", "files have")} arrived.`;
        this.#problem.textContent = failed ? `“${failed.file.name}” has not arrived. ${failed.problem}` : "";
        this.#show();
        // A button loses the focus while it is disabled.
        if (document.activeElement === document.body) this.#button.focus();
        if (arrived > 0) this.#onArrived();
    }

    #show() {
        const hasFailed = this.#uploads.some(({state}) => state === "failed");
        this.#button.textContent = this.#isSending ? "Sending…" : hasFailed ? "Try again" : "Send";
        this.#button.disabled = this.#isSending;
        this.#progress.hidden = !this.#isSending;
        for (const upload of this.#uploads) this.#showRow(upload);
        this.#list.replaceChildren(...this.#uploads.map(({row}) => row));
        this.#showProgress();
    }

    #showRow(upload) {
        const {file, state, row} = upload;
        if (row.dataset.state === state) return;
        row.dataset.state = state;
        const kind = iconOf({kind: "file", name: file.name, mime_type: file.type});
        const canRemove = state === "waiting" || state === "failed";
        row.replaceChildren(icon({done: "check", failed: "warning"}[state] ?? kind),
            element("span", {class: "name"}, file.name),
            element("span", {class: "detail"}, state === "failed" ? "Not sent" : format.size(file.size)),
            ...canRemove ? [iconButton("close", `Remove ${file.name}`, () => this.#remove(upload))] : []);
    }

    #showProgress() {
        const total = this.#uploads.reduce((sum, {file}) => sum + file.size, 0);
        const sent = this.#uploads.reduce((sum, {sentBytes}) => sum + sentBytes, 0);
        this.#bar.value = total > 0 ? sent / total : 0;
        const seconds = this.#pace.secondsFor(total - sent);
        const rest = seconds === null ? "" : ` · ${format.duration(seconds)} left`;
        this.#detail.textContent = `${format.size(sent)} of ${format.size(total)}${rest}`;
    }
}
