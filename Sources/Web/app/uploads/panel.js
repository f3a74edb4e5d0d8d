// The upload panel, and the progress in the tab's title.

import {VirtualList} from "../components/virtual-list.js";
import {button, element, icon, iconButton, setAttributes} from "../core/dom.js";
import * as format from "../core/format.js";
import {setTitleProgress} from "../core/title.js";
import {UnsentList} from "./unsent-list.js";

const refreshMilliseconds = 200;
/** How long the panel stays open after all uploads have finished. */
const autoCloseMilliseconds = 6_000;

export class UploadPanel {
    element;
    #queue;
    #title = element("h2");
    #detail = element("p");
    #bar = element("progress", {max: 1, value: 0, "aria-label": "Upload progress"});
    #reason = element("p");
    /** The error message and the Retry button. */
    #failure;
    /** The error message if all failed uploads have the same. Their rows then omit it. */
    #sharedReason = null;
    #pause = iconButton("pause", "Pause", () => this.#togglePause());
    #cancel;
    #interrupted;
    #unsent;
    /** Whether the panel was closed since the last upload. */
    #isClosed = false;
    #list;
    /** @type {number | null} */
    #timer = null;
    /** @type {number | null} */
    #closeTimer = null;

    /** @param signal disposes of the panel; the queue may outlive it */
    constructor(queue, uploader, signal) {
        this.#queue = queue;
        this.#failure = element("div", {class: "failure", hidden: true}, this.#reason,
            button("Retry", () => queue.retryFailed(), {icon: "retry"}));
        this.#cancel = button("Cancel", () => queue.cancelAll());
        this.#interrupted = element("div", {class: "interrupted"},
            element("p", {}, "Choose the same files again to resume uploading."),
            button("Choose files", () => uploader.chooseAgain()));
        this.#unsent = new UnsentList(uploader, signal, () => this.#refreshSoon());
        const rows = element("div", {class: "rows", role: "list"});
        const scroller = element("div", {class: "uploads", tabindex: 0, role: "group",
            "aria-label": "Files being uploaded"}, rows);
        // Start collapsed on phones, where the panel would cover half of the list.
        const isSmall = matchMedia("(max-width: 720px)").matches;
        this.element = element("section",
            {class: `upload-panel${isSmall ? " collapsed" : ""}`, hidden: true, "aria-label": "Uploads"},
            element("header", {},
                element("div", {}, this.#title, this.#detail), this.#pause, this.#cancel,
                iconButton("chevron-down", "Expand or collapse", () => this.#toggleCollapsed()),
                iconButton("close", "Close", () => this.#close(), {class: "icon-button close"})),
            this.#bar, this.#failure, this.#interrupted, this.#unsent.element, scroller);
        this.#list = new VirtualList(scroller, rows, upload => this.#createRow(upload),
            (row, index, count) => {
                row.setAttribute("aria-posinset", index + 1);
                row.setAttribute("aria-setsize", count);
            });
        queue.addEventListener("change", () => this.#refreshSoon(), {signal});
        addEventListener("beforeunload", event => { if (queue.isBusy) event.preventDefault(); }, {signal});
        signal.addEventListener("abort", () => {
            clearTimeout(this.#timer);
            clearTimeout(this.#closeTimer);
            setTitleProgress(null);
        });
        this.#refreshSoon();
    }

    /** @param groups the result of `unsentGroups` */
    showUnsent(groups) {
        this.#unsent.show(groups);
    }

    #toggleCollapsed() {
        this.element.classList.toggle("collapsed");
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

    /** Closes the panel after a delay, unless it needs attention or is in use. */
    #closeLater() {
        clearTimeout(this.#closeTimer);
        const {isBusy, counts, scanProblem} = this.#queue;
        if (this.element.hidden || isBusy || scanProblem) return;
        if (counts.failed + counts.interrupted + this.#unsent.fileCount > 0) return;
        this.#closeTimer = setTimeout(() => {
            if (this.element.matches(":hover, :has(:focus-visible)")) this.#closeLater();
            else this.#close();
        }, autoCloseMilliseconds);
    }

    #refreshSoon() {
        this.#timer ??= setTimeout(() => {
            this.#timer = null;
            this.#refresh();
        }, refreshMilliseconds);
    }

    #refresh() {
        const queue = this.#queue;
        const hasScan = queue.isScanning || queue.scanProblem !== null;
        // Closing leaves only interrupted uploads, so any other upload is new, even if it has already finished.
        if (hasScan || queue.uploads.length > queue.counts.interrupted) this.#isClosed = false;
        this.element.hidden = (!hasScan && queue.uploads.length + this.#unsent.fileCount === 0) || this.#isClosed;
        this.element.classList.toggle("busy", queue.isBusy);
        this.#title.textContent = this.#describe();
        this.#detail.textContent = this.#describeSpeed();
        // The total is unknown during a scan.
        const progress = queue.isBusy && !queue.isScanning ? queue.progress : null;
        setAttributes(this.#bar, {value: progress});
        this.#failure.hidden = queue.counts.failed === 0;
        this.#reason.textContent = this.#describeFailure();
        this.#cancel.hidden = this.#pause.hidden = !queue.isBusy;
        this.#showPause();
        this.#interrupted.hidden = queue.counts.interrupted === 0;
        setTitleProgress(progress);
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
        const {counts, uploads, isBusy, isPaused, scanProblem} = this.#queue;
        if (isBusy && isPaused) return "Uploads paused";
        if (isBusy) {
            const remaining = counts.waiting + counts.sending + counts.retrying;
            return remaining === 0 ? "Preparing upload…" : `Uploading ${format.count(remaining, "file")}`;
        }
        if (counts.failed > 0) return `${format.count(counts.failed, "upload")} failed`;
        if (scanProblem) return "Upload incomplete";
        if (counts.done === 0 && counts.interrupted > 0) {
            return `${format.count(counts.interrupted, "upload")} interrupted`;
        }
        if (uploads.length === 0 && this.#unsent.fileCount > 0) {
            return `${format.count(this.#unsent.fileCount, "file")} not uploaded`;
        }
        if (counts.done === 0 && uploads.length > 0) return "Uploads cancelled";
        const rest = ["cancelled", "interrupted"].filter(state => counts[state] > 0)
            .map(state => `, ${format.number(counts[state])} ${state}`);
        return `${format.count(counts.done, "file")} uploaded${rest.join("")}`;
    }

    #describeSpeed() {
        const {isBusy, isPaused, progress, secondsLeft, speed, counts, compared} = this.#queue;
        if (!isBusy) return this.#queue.scanProblem ?? "";
        if (this.#queue.isScanning) return "Scanning files…";
        if (isPaused) return `${Math.floor(progress * 100)}% done`;
        if (compared !== null) return `Verifying: ${Math.floor(compared * 100)}%`;
        if (counts.retrying > 0 && counts.sending === 0) return "Waiting for the server";
        if (secondsLeft === null) return progress > 0 ? "Waiting for the server" : "Starting…";
        return `${format.duration(secondsLeft)} left · ${format.size(Math.round(speed.bytesPerSecond))}/s`;
    }

    #describeFailure() {
        const {counts, uploads, isBusy} = this.#queue;
        if (counts.failed === 0) return "";
        const reasons = new Set(uploads.filter(({state}) => state === "failed").map(({problem}) => problem.message));
        this.#sharedReason = reasons.size === 1 ? [...reasons][0] : null;
        const reason = this.#sharedReason ?? "See the list for details";
        return isBusy ? `${format.count(counts.failed, "upload")} failed. ${reason}` : reason;
    }

    #createRow(upload) {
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
                done: "check", failed: "warning", cancelled: "close", retrying: "retry", interrupted: "pause",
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

/** Active and failed uploads come first. */
function inOrder(uploads) {
    const groups = {
        sending: [], retrying: [], failed: [], interrupted: [], waiting: [], done: [], cancelled: [],
    };
    for (const upload of uploads) groups[upload.state].push(upload);
    return Object.values(groups).flat();
}

function describeState({state, sentBytes, size, problem, serverID, destination, isUnchecked, compared}) {
    const percent = Math.floor(sentBytes / size * 100);
    switch (state) {
    case "sending":
        if (isUnchecked) return `${Math.floor(compared * 100)}% verified`;
        return size > 0 ? `${percent}%` : "";
    case "interrupted":
        return [`${percent}% of ${format.size(size)}`, destination].filter(Boolean).join(" · ");
    case "retrying":
        return problem?.isBusy ? "The server is busy. Retrying…" : "Connection lost. Retrying…";
    case "failed":
        return problem.message;
    case "cancelled":
        return "Cancelled";
    default:
        if (state === "waiting" && serverID !== null) return `${percent}% of ${format.size(size)}`;
        return format.size(size);
    }
}
