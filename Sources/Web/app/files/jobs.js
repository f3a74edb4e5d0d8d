// Copy, move and rewind jobs, which run on the server even after the tab is closed.

import {Problem, sleep, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {toast, showError} from "../components/toasts.js";
import * as format from "../core/format.js";
import {foldName} from "./names.js";

const minBackoffMilliseconds = 100;
const maxBackoffMilliseconds = 800;
/** Jobs that finish within this many polls show no toast. */
const silentPolls = 2;
const verbs = {
    copy: {running: "Copying", finished: "Copied"},
    move: {running: "Moving", finished: "Moved"},
    rewind: {running: "Rewinding", finished: "Rewound"},
};
/** The most items that one job takes. */
const maxSelection = 2_500;

/**
 * Polls a job, and shows its progress with a button that cancels it. Returns the resulting file.
 *
 * @param {API.Job} job
 */
export async function waitForJob(job) {
    const cancel = () => send("DELETE", `jobs/${job.id}`).catch(error => showError(error, "Couldn’t cancel"));
    let progress = null;
    try {
        for (let polls = 0; job.status === "running"; polls += 1) {
            if (polls > silentPolls) {
                progress ??= toast("", {kind: "busy", action: {text: "Cancel", run: cancel}});
                progress.setText(describe(job));
            }
            await sleep(Math.min(minBackoffMilliseconds * 2 ** polls, maxBackoffMilliseconds));
            job = await send("GET", `jobs/${job.id}`).catch(error => {
                if (error.isTransient) return job;
                throw error;
            });
        }
    } finally {
        progress?.();
    }
    if (job.status !== "finished") throw new Problem(409, {detail: job.detail ?? "The job failed"});
    return drive.get(job.file_id);
}

/**
 * Moves or copies, as one job, the items that would each need their own and whose names are free.
 *
 * @param {"copy" | "move"} kind
 * @param {Item[]} files
 * @param {Item} folder
 * @param {(file: Item, result: Item) => void} arrived
 * @returns the items that have arrived, and those that are left to transfer one by one
 */
export async function transferSelection(kind, files, folder, arrived) {
    const slow = files.filter(file => !drive.areInDriveOf(folder, [file]) || kind === "copy" && file.kind === "folder");
    const untouched = {done: [], rest: files};
    if (slow.length < 2) return untouched;
    const list = async () => new Map((await drive.childrenOf(folder)).map(child => [foldName(child.name), child]));
    const failure = `${kind === "move" ? "Moving" : "Copying"} ${format.items(files)} failed`;
    /** @type {Item[]} */
    let selection = [];
    try {
        const names = new Set((await list()).keys());
        selection = slow.filter(file => {
            const name = foldName(file.name);
            return drive.areInDriveOf(slow[0], [file]) && !names.has(name) && names.add(name);
        });
        if (selection.length < 2 || !await runSelection(kind, selection, folder)) return untouched;
    } catch (error) {
        showError(error, failure);
        // A name in the folder may now be a partial copy's, which Undo must not move back.
        return {done: [], rest: []};
    }
    const results = await list().catch(() => new Map());
    const done = selection.filter(file => results.has(foldName(file.name)));
    for (const file of done) arrived(file, results.get(foldName(file.name)));
    const selected = new Set(selection);
    return {done, rest: files.filter(file => !selected.has(file))};
}

/**
 * Copies or moves items of one drive into a folder, as one job for each `maxSelection` of them.
 *
 * @param {"copy" | "move"} kind
 * @param {Item[]} files
 * @param {Item} folder
 * @returns whether the server has taken them. It doesn't until an upgrade is confirmed, or if one is gone
 * @throws if a job fails or is canceled, with a message that says where it stopped
 */
async function runSelection(kind, files, folder) {
    for (let start = 0; start < files.length; start += maxSelection) {
        const body = {kind, items: files.slice(start, start + maxSelection).map(({id}) => id), parent_id: folder.id};
        const job = await send("POST", "jobs", {body}).catch(error => {
            if (start > 0 || ![404, 405, 409, 501].includes(error.status)) throw error;
            return null;
        });
        if (!job) return false;
        await waitForJob(job);
    }
    return true;
}

/** @param {API.Job} job */
function title({name, selected}) {
    return selected && selected > 1 ? format.count(selected, "item") : `“${name}”`;
}

/** @param {API.Job} job */
function describe(job) {
    const {kind, items, total_items: total} = job;
    const done = total > 1 ? `: ${items.toLocaleString("en-GB")} of ${format.count(total, "item")}` : "";
    return `${verbs[kind].running} ${title(job)}${done}`;
}

/** Shows the progress of the user's earlier jobs. Polling also restarts a job whose edge has died. */
export async function showRunningJobs() {
    const {jobs} = await send("GET", "jobs");
    for (const job of jobs.filter(({status}) => status === "running")) {
        waitForJob(job).then(
            () => toast(`${verbs[job.kind].finished} ${title(job)}`),
            error => {
                // A quick job that another client has waited for leaves no record.
                if (error.status !== 404) showError(error, `Couldn’t ${job.kind} ${title(job)}`);
            });
    }
}
