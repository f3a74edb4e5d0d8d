// Copies and moves that the server goes on with by itself, also when the page is closed.

import {Problem, pause, send} from "../core/api.js";
import * as drive from "../core/drive.js";
import * as format from "../core/format.js";
import {notify, report} from "../parts/notices.js";

const firstPauseMilliseconds = 100;
const longestPauseMilliseconds = 800;
/** Whoever waits no longer than this needs no notice. */
const quietLooks = 2;

/** Shows how far a job is until it has ended. Returns the copy. */
export async function finish(job) {
    let notice = null;
    try {
        for (let looks = 0; job.status === "running"; looks += 1) {
            if (looks > quietLooks) {
                notice ??= notify("", {kind: "busy"});
                notice.say(describe(job));
            }
            await pause(Math.min(firstPauseMilliseconds * 2 ** looks, longestPauseMilliseconds));
            job = await send("GET", `jobs/${job.id}`).catch(error => {
                if (error.isPassing) return job;
                throw error;
            });
        }
    } finally {
        notice?.();
    }
    if (job.status === "failed") throw new Problem(409, {detail: job.detail});
    return drive.get(job.file_id);
}

function describe({kind, name, items, total_items: total}) {
    const verb = kind === "move" ? "Moving" : "Copying";
    const done = total > 1 ? `: ${items.toLocaleString("en-GB")} of ${format.count(total, "item")}` : "";
    return `${verb} “${name}”${done}`;
}

/** Goes on showing the jobs that this user began before. An edge that died in one is replaced now. */
export async function showRunning() {
    const {jobs} = await send("GET", "jobs");
    for (const job of jobs.filter(({status}) => status === "running")) {
        finish(job).then(
            file => notify(`“${file.name}” ${job.kind === "move" ? "moved" : "copied"}`),
            error => report(error, `“${job.name}” wasn’t ${job.kind === "move" ? "moved" : "copied"}`));
    }
}
