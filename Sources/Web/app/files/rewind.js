// The dialog that rewinds a folder: its activity, a time, and a preview of the changes.

import {send} from "../api/client.js";
import {openDialog} from "../components/dialog.js";
import {labelled} from "../components/form.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName} from "../core/locations.js";
import {faceOf, nameOf} from "../core/display-names.js";
import {waitForJob} from "./jobs.js";

/** The server reads the whole folder for each answer. */
const waitSeconds = 120;
const days = 31;
const burstsPerPage = 50;
const typingDelayMilliseconds = 400;

const verbs = {created: "added", changed: "edited"};
const listFormat = new Intl.ListFormat("en");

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

/**
 * @param {Item} folder
 * @param {{to?: string, onDone?(): unknown}} to the time to preselect
 */
export async function showRewind(folder, {to, onDone} = {}) {
    const body = element("div", {}, element("p", {class: "hint", role: "status"}, "Loading activity…"));
    const preview = element("div", {class: "rewind-preview", "aria-live": "polite"});
    let time = null;
    let request = null;
    let timer;
    const start = button("Rewind", () => {
        opened.close(null);
        rewind(folder, time, onDone);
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
        const load = cursor => send("GET", `files/${folder.id}/rewind`, {query: {to: time, cursor}, signal, waitSeconds});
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
            [send("GET", `files/${folder.id}/rewind/activity`, {waitSeconds}), send("GET", "jobs")]);
        const last = jobs.filter(job => job.kind === "rewind" && job.source_id === folder.id)
            .sort((a, b) => a.created_at.localeCompare(b.created_at)).at(-1);
        body.replaceChildren(timePicker(earliest, activity, last, choose, to), preview);
    } catch (error) {
        body.replaceChildren(element("p", {class: "problem", role: "alert"}, error.message));
    }
}

/** @param {Item} folder */
function title(folder) {
    return `“${folderName(folder)}”`;
}

/**
 * A chart of changes per day, a list of bursts that it selects from, and a field for any other time.
 *
 * @param {Reply<"files/ID/rewind/activity">["activity"]} activity
 * @param {API.Job | undefined} lastRewind
 */
function timePicker(earliest, activity, lastRewind, choose, initial) {
    const local = time => new Date(time - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
    const field = element("input", {
        type: "datetime-local", step: 1, min: local(new Date(earliest)),
        oninput: () => {
            mark(null);
            choose(new Date(field.value), typingDelayMilliseconds);
        },
    });
    /** @param {typeof activity[0]} burst */
    const before = burst => new Date(Date.parse(burst.first_at) - 1).toISOString();
    /** @type {(Partial<typeof activity[0]> & {to: string, first_at: string})[]} */
    const choices = activity.toReversed().map(burst => ({...burst, to: before(burst)}));
    if (lastRewind?.undo_to) choices.unshift({to: lastRewind.undo_to, first_at: lastRewind.created_at});
    const list = element("div", {role: "radiogroup", "aria-label": "Rewind to just before"});
    const more = button("Show older changes", () => extend(list.children.length + burstsPerPage), {kind: "quiet"});
    const extend = count => {
        list.append(...choices.slice(list.children.length, count).map(choice => burstRow(choice, select)));
        more.hidden = list.children.length === choices.length;
    };
    const mark = value => {
        const index = choices.findIndex(({to}) => to === value);
        extend(index + burstsPerPage);
        list.querySelectorAll("input").forEach((input, other) => { input.checked = other === index; });
        requestAnimationFrame(() => list.children[index]?.scrollIntoView({block: "nearest"}));
    };
    const select = value => {
        mark(value);
        field.value = local(new Date(value));
        choose(new Date(value));
    };
    extend(burstsPerPage);
    if (initial) select(initial);

    const byDay = Map.groupBy(activity, burst => format.day(burst.first_at));
    /** @param {typeof activity} bursts */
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
        element("h3", {}, choices.length > 0 ? "Rewind to just before" : "No recent changes"),
        choices.length > 0 && element("div", {class: "rewind-bursts"}, list, more),
        labelled("Or to a time", field));
}

/**
 * Says who did what, with a line for each device. A burst without `changes` is the user's last rewind.
 *
 * @param {Partial<Reply<"files/ID/rewind/activity">["activity"][number]> & {to: string, first_at: string}} reply
 */
function burstRow({to, first_at: time, changes, actions: done = []}, select) {
    const devices = [...Map.groupBy(done, ({username, device}) => `${username} ${device}`).values()];
    const phrase = ({action, count, name}) =>
        `${verbs[action] ?? action} ${count === 1 ? `“${name}”` : format.count(count, "item")}`;
    const lines = devices.map(own => element("span", {},
        element("b", {}, nameOf(own[0].username)), ` ${listFormat.format(own.map(phrase))}`,
        element("small", {}, [format.exactDate(time), own[0].device].filter(Boolean).join(" · "))));
    return element("label", {},
        element("input", {type: "radio", name: "burst", onchange: () => select(to)}),
        done.length > 0 ? faceOf(done[0].username) : element("span", {class: "avatar soft"}, icon("rewind")),
        element("span", {class: "rewind-summary"}, lines.length > 0 ? lines : element("span", {},
            changes ? format.count(changes, "change") : "Your last rewind", element("small", {}, format.exactDate(time)))));
}

/** @param {Reply<"files/ID/rewind">} page @param {Item} folder */
function describe(page, folder, load) {
    if (page.changes.length === 0) return element("p", {}, "Nothing has changed since then.");
    const counts = Object.entries(actions).map(([action, [text]]) =>
        /** @type {[string | null, number]} */ ([text, page.counts[action]]));
    const problems = counts.reduce((sum, [text, count]) => text ? sum : sum + count, 0);
    const relative = path => path?.slice(folder.path.length + 1);
    const list = element("ul", {class: "plain-list"});
    const more = button("Show more", () => load(page.next_cursor).then(add, showError));
    /** @param {typeof page} next */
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
                element("li", {}, element("strong", {}, format.count(count, "item")), " will be ", text)),
            problems > 0 && element("li", {class: "problem"},
                element("strong", {}, format.count(problems, "item")), " can’t be put back exactly")),
        page.may_evict_history && element("p", {class: "problem"},
            "The space for deleted files and old versions is nearly full, so some may be removed permanently."),
        element("div", {class: "rewind-changes", tabindex: 0, role: "group", "aria-label": "Changes", "aria-live": "off"},
            list, more));
}

/** @param {Item} folder */
async function rewind(folder, time, onDone) {
    let job;
    // Undoing also reverses what was changed since the rewind, so it needs a preview too.
    const undo = () => job ? {text: "Undo", run: () => showRewind(folder, {to: job.undo_to})} : null;
    const end = toast("Preparing the rewind…", {kind: "busy"});
    try {
        job = await send("POST", `files/${folder.id}/rewind`, {body: {to: time}, waitSeconds}).finally(end);
        await waitForJob(job);
        onDone?.();
        toast(`Rewound ${title(folder)} to ${format.exactDate(time)}`, {action: undo(), isPersistent: true});
    } catch (error) {
        toast(job ? error.message : `Couldn’t rewind ${title(folder)}. ${error.message}`,
            {kind: "problem", action: undo(), isPersistent: true});
    }
}
