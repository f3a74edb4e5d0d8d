// Prefetches the data for the first screen while main.js is still loading.

import {prefetch} from "./api/prefetch.js";
import {queryString, queryToOpen} from "./api/queries.js";
import {currentRoute} from "./core/route.js";
import {mayBeSignedIn, cachedUser} from "./core/storage.js";

async function start() {
    const user = prefetch("/v1/me");
    const [view = "files", ...names] = currentRoute();
    if (view !== "files") return;
    prefetch("/v1/changes");
    const username = cachedUser()?.username ?? (await user).json.username;
    const [drive = username] = names;
    // An ID begins with its drive's name.
    if (drive.split(":")[0] !== username) return;
    prefetch("/v1/files" + queryString(queryToOpen([drive, ...names.slice(1)].join("/"))));
}

// The app repeats any request that fails here.
if (mayBeSignedIn()) start().catch(() => {});
