// Copy, move and rewind jobs, which run on the server even after the tab is closed.

import {Problem, sleep, send} from "../api/client.js";
import * as drive from "../api/drive.js";
import {toast, showError} from "../components/toasts.js";
import * as format from "../core/format.js";

const minBackoffMilliseconds = 100;
const maxBackoffMilliseconds = 800;
/** Jobs that finish within this many polls show no toast. */
const silentPolls = 2;
const verbs = {
    copy: {running: "Copying", finished: "Copied"},
    move: {running: "Moving", finished: "Moved"},
    rewind: {running: "Rewinding", finished: "Rewound"},
};

/**
 * Polls a job and shows its progress. Returns the resulting file.
 *
 * @param {API.Job} job
 */
export async function waitForJob(job) {
    let progress = null;
    try {
        for (let polls = 0; job.status === "running"; polls += 1) {
            if (polls > silentPolls) {
                progress ??= toast("", {kind: "busy"});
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
    if (job.status === "failed") throw new Problem(409, {detail: job.detail ?? "The job failed"});
    return drive.get(job.file_id);
}

/** @param {API.Job} job */
function describe({kind, name, items, total_items: total}) {
    const done = total > 1 ? `: ${items.toLocaleString("en-GB")} of ${format.count(total, "item")}` : "";
    return `${verbs[kind].running} “${name}”${done}`;
}

/** Shows the progress of the user's earlier jobs. Polling also restarts a job whose edge has died. */
export async function showRunningJobs() {
    const {jobs} = await send("GET", "jobs");
    for (const job of jobs.filter(({status}) => status === "running")) {
        waitForJob(job).then(
            () => toast(`${verbs[job.kind].finished} “${job.name}”`),
            error => {
                // A quick job that another client has waited for leaves no record.
                if (error.status !== 404) showError(error, `Couldn’t ${job.kind} “${job.name}”`);
            });
    }
}
