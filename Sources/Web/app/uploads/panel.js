// The panel that shows the uploads, and the progress in the tab's title.

import {button, element, icon, iconButton, setAttributes} from "../core/dom.js";
import * as format from "../core/format.js";
import {showProgressInTitle} from "../core/title.js";
import {VirtualList} from "../parts/virtual-list.js";
import {UnsentList} from "./unsent-list.js";

const refreshMilliseconds = 200;
/** When everything has arrived, the panel stays for this time. */
const endMilliseconds = 6_000;

export class UploadPanel {
    element;
    #queue;
    #title = element("h2");
    #detail = element("p");
    #bar = element("progress", {max: 1, value: 0, "aria-label": "Progress of the uploads"});
    #reason = element("p");
    /** Why uploads have failed, with a way to repeat them. */
    #failure;
    /** Why uploads have failed, if there is one reason for all. Then their rows have room for other things. */
    #sharedReason = null;
    #pause = iconButton("pause", "Pause", () => this.#togglePause());
    #cancel;
    #interrupted;
    #unsent;
    /** Whether somebody has closed it since the last upload. */
    #isClosed = false;
    #list;
    #timer = null;
    #endTimer = null;

    /** @param signal ends the panel. The queue may outlive it */
    constructor(queue, uploader, signal) {
        this.#queue = queue;
        this.#failure = element("div", {class: "failure", hidden: true}, this.#reason,
            button("Retry", () => queue.retryFailed(), {icon: "retry"}));
        this.#cancel = button("Cancel", () => queue.cancelAll());
        this.#interrupted = element("div", {class: "interrupted"},
            element("p", {}, "Choose the same files again to go on where their uploads stopped."),
            button("Choose files", () => uploader.chooseAgain()));
        this.#unsent = new UnsentList(uploader, signal, () => this.#refreshSoon());
        const rows = element("div", {class: "rows", role: "list"});
        const scroller = element("div", {class: "uploads", tabindex: 0, role: "group",
            "aria-label": "Files being uploaded"}, rows);
        // On a phone it would cover half of the list.
        const isSmall = matchMedia("(max-width: 720px)").matches;
        this.element = element("section",
            {class: `upload-panel${isSmall ? " folded" : ""}`, hidden: true, "aria-label": "Uploads"},
            element("header", {},
                element("div", {}, this.#title, this.#detail), this.#pause, this.#cancel,
                iconButton("chevron-down", "Show or hide the files", () => this.#fold()),
                iconButton("close", "Close", () => this.#close(), {class: "icon-button close"})),
            this.#bar, this.#failure, this.#interrupted, this.#unsent.element, scroller);
        this.#list = new VirtualList(scroller, rows, upload => this.#makeRow(upload),
            (row, index, count) => {
                row.setAttribute("aria-posinset", index + 1);
                row.setAttribute("aria-setsize", count);
            });
        queue.addEventListener("change", () => this.#refreshSoon(), {signal});
        addEventListener("beforeunload", event => { if (queue.isBusy) event.preventDefault(); }, {signal});
        signal.addEventListener("abort", () => {
            clearTimeout(this.#timer);
            clearTimeout(this.#endTimer);
            showProgressInTitle(null);
        });
        if (queue.uploads.length > 0) this.#refreshSoon();
    }

    /** @param groups files that closed tabs had yet to send, as unsent.js describes them */
    showUnsent(groups) {
        this.#unsent.show(groups);
    }

    #fold() {
        this.element.classList.toggle("folded");
        this.#refresh();
    }

    #togglePause() {
        if (this.#queue.isPaused) this.#queue.resume();
        else this.#queue.pause();
    }

    #close() {
        this.#queue.clear();
        this.#isClosed = true;
        this.element.hidden = true;
    }

    /** Closes the panel when nothing in it needs anybody, and nobody uses it. */
    #closeLater() {
        clearTimeout(this.#endTimer);
        const {isBusy, counts} = this.#queue;
        if (this.element.hidden || isBusy || counts.failed + counts.interrupted + this.#unsent.fileCount > 0) return;
        this.#endTimer = setTimeout(() => {
            if (this.element.matches(":hover, :has(:focus-visible)")) this.#closeLater();
            else this.#close();
        }, endMilliseconds);
    }

    #refreshSoon() {
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#refresh();
        }, refreshMilliseconds);
    }

    #refresh() {
        const queue = this.#queue;
        // Only interrupted uploads are left when it closes. Small files may have arrived before this is called.
        if (queue.uploads.length > queue.counts.interrupted) this.#isClosed = false;
        this.element.hidden = queue.uploads.length + this.#unsent.fileCount === 0 || this.#isClosed;
        this.element.classList.toggle("busy", queue.isBusy);
        this.#title.textContent = this.#describe();
        this.#detail.textContent = this.#describePace();
        this.#bar.value = queue.progress;
        this.#failure.hidden = queue.counts.failed === 0;
        this.#reason.textContent = this.#describeFailure();
        this.#cancel.hidden = this.#pause.hidden = !queue.isBusy;
        this.#showPause();
        this.#interrupted.hidden = queue.counts.interrupted === 0;
        showProgressInTitle(queue.isBusy ? queue.progress : null);
        this.#list.show(inOrder(queue.uploads));
        this.#list.forEachRow((row, upload) => this.#update(row, upload));
        this.#closeLater();
    }

    #showPause() {
        const {isPaused} = this.#queue;
        const label = isPaused ? "Resume" : "Pause";
        if (this.#pause.title === label) return;
        setAttributes(this.#pause, {title: label, "aria-label": label});
        this.#pause.replaceChildren(icon(isPaused ? "play" : "pause"));
    }

    #describe() {
        const {counts, uploads, isBusy, isPaused} = this.#queue;
        if (isBusy && isPaused) return "Uploads paused";
        if (isBusy) {
            const left = counts.waiting + counts.sending + counts.pausing;
            return `Uploading ${format.count(left, "file")}`;
        }
        if (counts.failed > 0) return `${format.count(counts.failed, "upload")} failed`;
        if (counts.done === 0 && counts.interrupted > 0) {
            return `${format.count(counts.interrupted, "upload")} interrupted`;
        }
        if (uploads.length === 0 && this.#unsent.fileCount > 0) {
            return `${format.count(this.#unsent.fileCount, "file")} not sent`;
        }
        if (counts.done === 0 && uploads.length > 0) return "Uploads cancelled";
        return `${format.count(counts.done, "file")} uploaded`;
    }

    #describePace() {
        const {isBusy, isPaused, progress, secondsLeft, pace, counts, compared} = this.#queue;
        if (!isBusy) return "";
        if (isPaused) return `${Math.floor(progress * 100)} % done`;
        if (compared !== null) return `Comparing: ${Math.floor(compared * 100)} %`;
        if (counts.pausing > 0 && counts.sending === 0) return "Waiting for the server";
        if (secondsLeft === null) return progress > 0 ? "Waiting for the server" : "Starting…";
        return `${format.duration(secondsLeft)} left · ${format.size(Math.round(pace.bytesPerSecond))}/s`;
    }

    #describeFailure() {
        const {counts, uploads, isBusy} = this.#queue;
        if (counts.failed === 0) return "";
        const reasons = new Set(uploads.filter(({state}) => state === "failed").map(({problem}) => problem.message));
        this.#sharedReason = reasons.size === 1 ? [...reasons][0] : null;
        const reason = this.#sharedReason ?? "The list says why";
        return isBusy ? `${format.count(counts.failed, "upload")} failed. ${reason}` : reason;
    }

    #makeRow(upload) {
        const row = element("div", {class: "row", role: "listitem"},
            element("span", {class: "state"}),
            element("span", {class: "name", title: upload.path}, upload.name),
            element("span", {class: "detail"}),
            iconButton("close", `Cancel ${upload.name}`, () => this.#queue.cancel(upload),
                {class: "icon-button cancel"}),
            iconButton("retry", `Retry ${upload.name}`, () => this.#queue.retry(upload),
                {class: "icon-button retry"}));
        this.#update(row, upload);
        return row;
    }

    #update(row, upload) {
        const {state} = upload;
        if (row.dataset.state !== state) {
            row.dataset.state = state;
            const names = {
                done: "check", failed: "warning", cancelled: "close", pausing: "retry", interrupted: "pause",
            };
            row.querySelector(".state").replaceChildren(icon(names[state] ?? "upload"));
        }
        const detail = row.querySelector(".detail");
        const hasSharedReason = state === "failed" && upload.problem.message === this.#sharedReason;
        const text = hasSharedReason ? format.size(upload.size) : describeState(upload);
        if (detail.textContent === text) return;
        detail.textContent = text;
        detail.title = text;
    }
}

/** What is under way and what failed comes first. */
function inOrder(uploads) {
    const groups = {
        sending: [], pausing: [], failed: [], interrupted: [], waiting: [], done: [], cancelled: [],
    };
    for (const upload of uploads) groups[upload.state].push(upload);
    return Object.values(groups).flat();
}

function describeState({state, sentBytes, size, problem, serverID, place, isUnchecked, compared}) {
    const percent = Math.floor(sentBytes / size * 100);
    switch (state) {
    case "sending":
        if (isUnchecked) return `${Math.floor(compared * 100)} % compared`;
        return size > 0 ? `${percent} %` : "";
    case "interrupted":
        return [`${percent} % of ${format.size(size)}`, place].filter(Boolean).join(" · ");
    case "pausing":
        return "No answer. Trying again";
    case "failed":
        return problem.message;
    case "cancelled":
        return "Cancelled";
    default:
        if (state === "waiting" && serverID !== null) return `${percent} % of ${format.size(size)}`;
        return format.size(size);
    }
}
