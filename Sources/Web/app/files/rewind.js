// The dialog that rewinds a folder: its activity, a time, and a preview of the changes.

import {send} from "../api/client.js";
import {driveOf} from "../api/drive.js";
import {openDialog} from "../components/dialog.js";
import {labelled} from "../components/form.js";
import {toast, showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName} from "../core/locations.js";
import {ownDeletions} from "./actions.js";
import {waitForJob} from "./jobs.js";

/** The server reads the whole folder for each answer. */
const waitSeconds = 120;
const days = 31;
const typingDelayMilliseconds = 400;

/** For each action: its line in the summary, and its note on an item. Problems have no line. */
const actions = {
    restore: ["restored", "Restored"],
    move: ["moved or renamed back", "Moved back from"],
    revert: ["set to an earlier version", "Set to the version from that time"],
    remove: ["moved to trash", "Moved to trash"],
    purged: [null, "Can’t be restored: it was permanently deleted"],
    moved_out: [null, "Can’t be restored: it was moved out of this folder"],
    moved_in: [null, "Stays here: it came from another folder"],
    version_missing: [null, "Keeps its content: the version from that time isn’t available"],
    older_version: [null, "Gets an older version: the one from that time is no longer kept"],
};

/** @param undone the job of a rewind to undo, which is then preselected */
export async function showRewind(folder, undone = null) {
    const operation = `files/${folder.id}/rewind`;
    const body = element("div", {}, element("p", {class: "hint", role: "status"}, "Loading activity…"));
    const preview = element("div", {class: "rewind-preview", "aria-live": "polite"});
    let time = null;
    let request = null;
    let timer;
    const start = button("Rewind", () => {
        opened.close(null);
        rewind(folder, time);
    }, {kind: "primary", disabled: true});
    const opened = openDialog({
        title: `Rewind ${title(folder)}`, kind: "rewind", content: body,
        buttons: [button("Cancel", () => opened.close(null)), start],
    });
    opened.finished.then(() => request?.abort());

    const choose = (chosen, delay = 0) => {
        request?.abort();
        clearTimeout(timer);
        start.disabled = true;
        preview.replaceChildren();
        if (Number.isNaN(chosen.getTime())) return;
        time = chosen.toISOString();
        const {signal} = request = new AbortController();
        const load = cursor => send("GET", operation, {query: {to: time, ...(cursor && {cursor})}, signal, waitSeconds});
        preview.append(element("p", {class: "hint"}, "Looking for changes…"));
        timer = setTimeout(() => load().then(page => {
            if (signal.aborted) return;
            preview.replaceChildren(describe(page, folder, load));
            start.disabled = !page.counts.older_version
                && !Object.keys(actions).some(action => actions[action][0] && page.counts[action]);
        }, error => signal.aborted || preview.replaceChildren(element("p", {class: "problem"}, error.message))), delay);
    };
    try {
        const [{earliest, activity}, {jobs}] = await Promise.all(
            [send("GET", `${operation}/activity`, {waitSeconds}), send("GET", "jobs")]);
        const last = undone ?? jobs.filter(job => job.kind === "rewind" && job.source_id === folder.id)
            .sort((a, b) => a.created_at.localeCompare(b.created_at)).at(-1);
        body.replaceChildren(timePicker(earliest, activity, last, choose, undone?.undo_to), preview);
    } catch (error) {
        body.replaceChildren(element("p", {class: "problem", role: "alert"}, error.message));
    }
}

function title(folder) {
    return `“${folderName(folder)}”`;
}

/** "26 Dec, 14:02:31" */
function shortDate(time) {
    return format.exactDate(time).replace(/ \d+ at /, ", ");
}

/** A chart of changes per day, a list of bursts that it selects from, and a field for any other time. */
function timePicker(earliest, activity, lastRewind, choose, initial) {
    const local = time => new Date(time - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
    const field = element("input", {
        type: "datetime-local", step: 1, min: local(new Date(earliest)),
        oninput: () => {
            list.value = "";
            choose(new Date(field.value), typingDelayMilliseconds);
        },
    });
    const before = burst => new Date(Date.parse(burst.first_at) - 1).toISOString();
    const select = value => {
        list.value = value;
        field.value = value && local(new Date(value));
        choose(new Date(value));
    };
    const list = element("select", {onchange: () => select(list.value)},
        element("option", {value: ""}, activity.length > 0 ? "Choose…" : "No changes in the last 30 days"),
        lastRewind ? element("option", {value: lastRewind.undo_to},
            `${shortDate(lastRewind.created_at)}: your rewind`) : null,
        activity.toReversed().map(burst => element("option", {value: before(burst)},
            `${shortDate(burst.first_at)}: ${format.count(burst.changes, "change")}`)));
    if (initial) select(initial);

    const byDay = Map.groupBy(activity, burst => format.day(burst.first_at));
    const total = bursts => bursts.reduce((sum, burst) => sum + burst.changes, 0);
    const peak = Math.max(1, ...[...byDay.values()].map(total));
    const dates = Array.from({length: days}, (_, index) => {
        const date = new Date();
        return format.day(date.setDate(date.getDate() - days + 1 + index));
    });
    // The list offers the same choices to keyboards and screen readers.
    const chart = element("div", {class: "rewind-chart", "aria-hidden": "true"}, dates.map(date => {
        const bursts = byDay.get(date) ?? [];
        const bar = element("span");
        bar.style.height = `${Math.sqrt(total(bursts) / peak) * 100}%`;
        return element("div", {
            class: bursts.length > 0 && "active", title: `${date}: ${format.count(total(bursts), "change")}`,
            onclick: bursts.length > 0 && (() => select(before(bursts.reduce((a, b) => b.changes > a.changes ? b : a)))),
        }, bar);
    }));
    return element("div", {},
        element("p", {class: "hint"}, "Undo all edits, moves and deletions since a point in time. "
            + "Newer files go to the trash, and you can undo the rewind."),
        chart,
        element("div", {class: "rewind-axis hint", "aria-hidden": "true"},
            element("small", {}, dates[0]), element("small", {}, "Today")),
        element("div", {class: "rewind-time"}, labelled("Rewind to just before", list), labelled("Or to a time", field)));
}

function describe(page, folder, load) {
    if (page.changes.length === 0) return element("p", {}, "Nothing has changed since then.");
    const counts = Object.entries(actions).map(([action, [text]]) => [text, page.counts[action]]);
    const problems = counts.reduce((sum, [text, count]) => text ? sum : sum + count, 0);
    const relative = path => path?.slice(folder.path.length + 1);
    const list = element("ul", {class: "plain-list"});
    const more = button("Show more", () => load(page.next_cursor).then(add, showError));
    const add = next => {
        page = next;
        more.hidden = page.next_cursor === null;
        list.append(...page.changes.map(({action, path, past_path: past}) => element("li", {},
            element("div", {}, relative(past ?? path) ?? "",
                element("small", {class: actions[action][0] ? null : "problem"},
                    action === "move" ? `${actions.move[1]} “${relative(path)}”` : actions[action][1])))));
    };
    add(page);
    return element("div", {},
        element("ul", {class: "rewind-counts"},
            counts.filter(([text, count]) => text && count > 0).map(([text, count]) =>
                element("li", {}, element("strong", {}, format.count(count, "item")), ` will be ${text}`)),
            problems > 0 && element("li", {class: "problem"},
                element("strong", {}, format.count(problems, "item")), " can’t be put back exactly")),
        page.may_evict_history && element("p", {class: "problem"},
            "The space for deleted files and old versions is nearly full, so some may be removed permanently."),
        element("div", {class: "rewind-changes", tabindex: 0, role: "group", "aria-label": "Changes", "aria-live": "off"},
            list, more));
}

async function rewind(folder, time) {
    let job;
    let deletion = {};
    // Undoing also reverses what was changed since the rewind, so it needs a preview too.
    const undo = () => job ? {text: "Undo", run: () => showRewind(folder, job)} : null;
    const end = toast("Preparing the rewind…", {kind: "busy"});
    try {
        job = await send("POST", `files/${folder.id}/rewind`, {body: {to: time}, waitSeconds}).finally(end);
        // What goes to the trash needs no mass deletion warning. "9" sorts after every timestamp.
        deletion = {drive: driveOf(folder), since: job.undo_to, until: "9"};
        ownDeletions.push(deletion);
        await waitForJob(job, ended => { deletion.until = ended.updated_at; });
        toast(`Rewound ${title(folder)} to ${format.exactDate(time)}`, {action: undo(), isPersistent: true});
    } catch (error) {
        toast(job ? error.message : `Couldn’t rewind ${title(folder)}. ${error.message}`,
            {kind: "problem", action: undo(), isPersistent: true});
    }
}
