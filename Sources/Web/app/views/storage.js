// What takes the space of a drive that the user manages, with the actions that free it.

import {send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {DayChart} from "../components/chart.js";
import {confirmAction} from "../components/dialog.js";
import {
    bar, Choice, countingNote, legend, periods, reportCard, reportList, rowsPerPage, storageSeries,
} from "../components/report.js";
import {showError, toast} from "../components/toasts.js";
import {button, element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {locationOf, titleOfRoot} from "../core/locations.js";
import {canShare} from "../core/roles.js";
import {linkTo, linkToFile, navigate} from "../core/route.js";
import {FileActions} from "../files/actions.js";
import {iconOf} from "../files/file-types.js";
import {retentionNote} from "../files/retention.js";

/** @typedef {Reply<"drives/NAME/usage/largest">["items"][number]} LargeItem */

const typeTitles = {image: "Photos", video: "Videos", audio: "Audio", pdf: "PDFs", document: "Documents",
    spreadsheet: "Spreadsheets", presentation: "Presentations", archive: "Archives", other: "Other"};
const kinds = {files: "Files", folders: "Folders", versions: "Previous versions"};
/** Changes by anyone, and "Undo", reload the numbers after this time. */
const refreshDelayMilliseconds = 2_000;

export class StorageView {
    element;
    #user;
    #actions;
    #refresh;
    /** The name of the drive that is shown. */
    #name = "";
    #lifetime = new AbortController();
    /** @type {number | null} */
    #timer = null;
    #drives = element("select", {"aria-label": "Drive", hidden: true,
        onchange: () => navigate(linkTo("storage", this.#drives.value))});
    #summary = element("section", {class: "card summary wide", "aria-label": "Summary"});
    #retention = retentionNote(time => ` They are kept for ${time}, or until the space is needed.`);
    #counting = countingNote();
    #types = element("div");
    #period = new Choice("Period", periods, () => this.#loadReport(), "90");
    #chart = new DayChart({label: "Storage over time", isArea: true}, this.#lifetime.signal);
    #kind = new Choice("Kind", kinds, () => this.#largest.pages.search(""));
    #largest = reportList(cursor => this.#readLargest(cursor), (item, [first]) => this.#largeRow(item, first),
        () => `No large ${kinds[this.#kind.value].toLowerCase()}.`);
    #links = reportList(cursor => send("GET", `drives/${this.#name}/usage/links`, {query: {limit: rowsPerPage, cursor}})
        .then(page => ({...page, items: page.links})), linkRow, () => "Nothing here is shared by link.");
    #cards = element("div", {class: "cards report", hidden: true});
    #message = element("div", {class: "message"});

    /** @param {Context} context */
    constructor({user, feed, refresh}) {
        [this.#user, this.#refresh, this.#actions] = [user, refresh, new FileActions(feed)];
        const path = () => `drives/${this.#name}/usage`;
        this.#cards.append(this.#summary, this.#counting,
            reportCard("Storage over time", () => [path(), {days: this.#period.value}], this.#period.element,
                this.#chart.element),
            reportCard("By type", () => [path(), {table: "types"}], this.#types),
            reportCard("Largest items", () => [`${path()}/largest`, {kind: this.#kind.value}], this.#kind.element,
                this.#largest.element),
            reportCard("Links", () => [`${path()}/links`, {}], this.#links.element));
        this.element = element("div", {class: "view storage"},
            element("header", {class: "top"}, element("h1", {}, "Storage"), element("div", {class: "tools"}, this.#drives)),
            this.#cards, this.#message);
        feed.addEventListener("changes", () => {
            this.#timer ??= setTimeout(() => { this.#timer = null; refresh(); }, refreshDelayMilliseconds);
        }, {signal: this.#lifetime.signal});
    }

    async open([name = this.#user.drive.name]) {
        if (name !== this.#name) this.#cards.hidden = true;
        this.#name = name;
        const drives = (await drive.drives()).filter(canShare);
        if (name !== this.#name) return;
        const shown = drives.find(other => other.name === name);
        // Rebuilding the list would close it.
        if (!this.#drives.matches(":focus")) {
            this.#drives.replaceChildren(...drives.map(({name: value}) => element("option", {value}, titleOfRoot(value))));
        }
        Object.assign(this.#drives, {value: name, hidden: drives.length < 2});
        if (!shown) return this.fail({message: "Only a drive’s managers can see what takes its space."});
        await Promise.all([this.#loadReport(), this.#largest.pages.reload(), this.#links.pages.reload()]);
        if (name !== this.#name) return;
        this.#showSummary(shown);
        this.#message.replaceChildren();
        this.#cards.hidden = false;
    }

    /** @param {{message: string, isTransient?: boolean}} error */
    fail({message, isTransient}) {
        if (isTransient && !this.#cards.hidden) return;
        this.#cards.hidden = true;
        this.#message.replaceChildren(icon("space"), element("h2", {}, "Couldn’t load the report"),
            element("p", {}, message));
    }

    close() {
        this.#lifetime.abort();
        clearTimeout(this.#timer);
    }

    async #loadReport() {
        const [name, period] = [this.#name, this.#period.value];
        const {complete, types, days} = await send("GET", `drives/${name}/usage`, {query: {days: Number(period)}});
        if (name !== this.#name || period !== this.#period.value) return;
        this.#counting.hidden = complete;
        this.#chart.show(days.map(({date}) => date), storageSeries(days));
        const used = types.filter(({files}) => Number(files) > 0).sort((a, b) => Number(b.bytes) - Number(a.bytes));
        this.#types.replaceChildren(element("p", {class: used.length > 0 ? "hint" : "nothing"},
            used.length > 0 ? "Includes files in the trash." : "No files yet."),
        element("ul", {class: "types"}, used.map(({type, files, bytes}) => element("li", {},
            element("span", {}, typeTitles[type], " ", element("small", {}, format.count(files, "file"))),
            element("b", {}, format.size(bytes)), bar([{key: type, bytes}], used[0].bytes)))));
    }

    /** @param {API.Drive} shown */
    #showSummary(shown) {
        const {quota_bytes: quota, trash_bytes: trash, version_bytes: versions} = shown;
        const parts = [{key: "files", title: "Files", bytes: shown.file_bytes}, ...[
            {key: "buckets", title: "Buckets", bytes: shown.bucket_bytes},
            {key: "other", title: "Incomplete uploads", bytes: shown.upload_bytes}].filter(({bytes}) => Number(bytes) > 0)];
        const used = parts.reduce((sum, {bytes}) => sum + Number(bytes), 0);
        const tile = (name, key, title, bytes, action) => element("div", {class: `tile tone-${key}`}, icon(name),
            element("p", {}, element("strong", {}, format.size(bytes)), " ", element("small", {}, title)),
                Number(bytes) > 0 && action);
        const focused = this.#summary.querySelector(":focus")?.textContent;
        this.#summary.classList.toggle("full", quota !== null && used > quota * 0.9);
        this.#summary.replaceChildren(
            element("div", {},
                element("p", {class: "headline"}, element("strong", {}, format.size(used)),
                    quota === null ? " used" : ` of ${format.size(quota)} used`),
                quota !== null && bar(parts, Math.max(used, quota)),
                legend(quota === null ? parts : [...parts, {key: "free", title: "Free", bytes: Math.max(quota - used, 0)}]),
                element("p", {class: "hint"}, quota === null ? "Trash and previous versions are counted separately."
                    : "Trash and previous versions don’t count toward the quota.", this.#retention)),
            element("div", {class: "tiles"},
                tile("trash", "trash", "Trash", trash, button("Empty trash", () => this.#emptyTrash())),
                tile("versions", "versions", "Previous versions", versions, button("Review", () => this.#reviewVersions()))));
        [...this.#summary.querySelectorAll("button")].find(({textContent}) => textContent === focused)?.focus();
    }

    #reviewVersions() {
        const choice = /** @type {HTMLElement} */ (this.#kind.element.querySelector("[value=versions]"));
        choice.click();
        choice.focus({preventScroll: true});
        choice.scrollIntoView({block: "center"});
    }

    /** Each item keeps its kind, because the old rows stay until those of another kind arrive. */
    async #readLargest(cursor) {
        const kind = this.#kind.value;
        const page = await send("GET", `drives/${this.#name}/usage/largest`, {query: {kind, limit: rowsPerPage, cursor}});
        return {...page, items: page.items.map(item => ({...item, kind: kind === "folders" ? "folder" : "file"}))};
    }

    /** @param {LargeItem & {kind: string}} item @param {LargeItem} largest */
    #largeRow(item, largest) {
        const {id, path, bytes, kind, version_id: version} = item;
        const name = nameOf(path);
        const what = version ? `the version of “${name}” from ${format.exactDate(item.modified_at)}` : `“${name}”`;
        const remove = version
            ? () => this.#erase(`Delete ${what}?`, `Deleted ${what}`,
                async () => drive.deleteVersions(await drive.get(id), {version_id: version}))
            : () => drive.get(id).then(file => this.#actions.remove([file])).then(this.#refresh, showError);
        return element("li", {}, icon(iconOf({kind, name})),
            element("div", {}, element("a", {href: linkToFile(item)}, name),
                element("small", {}, `${locationOf(item)} · ${format.date(item.modified_at)}`)),
            element("span", {class: "amount"}, format.size(bytes),
                bar([{key: version ? "versions" : "files", bytes}], largest.bytes)),
            path.includes("/") && iconButton("trash", `Delete ${what}`, remove));
    }

    #emptyTrash() {
        const name = this.#name;
        return this.#erase(`Permanently delete all trash from “${titleOfRoot(name)}”?`, "Emptied the trash",
            () => drive.emptyTrash(name));
    }

    async #erase(question, result, run) {
        if (!await confirmAction(question, "This can’t be undone.", "Delete permanently")) return;
        await run().then(() => toast(result), error => showError(error, "Couldn’t delete"));
        await this.#refresh();
    }
}

function nameOf(path) {
    return path.includes("/") ? path.slice(path.lastIndexOf("/") + 1) : titleOfRoot(path);
}

/** @param {Reply<"drives/NAME/usage/links">["links"][number]} link */
function linkRow({file_id: id, path, label, created_by: creator, views, downloads}) {
    return element("li", {},
        element("div", {}, element("a", {href: linkToFile({id})}, nameOf(path)),
            element("small", {}, [label, `by ${creator}`].filter(Boolean).join(" · "))),
        element("span", {class: "amount"}, format.count(views, "view"), " ",
            element("small", {}, format.count(downloads, "download"))));
}
