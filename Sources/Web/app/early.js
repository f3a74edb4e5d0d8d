// Asks for what the page shows first, while its other scripts are still on their way.

import {askEarly} from "./core/early-answers.js";
import {queryText, queryToOpen} from "./core/queries.js";
import {mayBeSignedIn, rememberedUser} from "./core/remembered.js";
import {currentRoute} from "./core/route.js";

async function ask() {
    const user = askEarly("/v1/me");
    const [view = "files", ...names] = currentRoute();
    if (view !== "files") return;
    askEarly("/v1/changes");
    const username = rememberedUser()?.username ?? (await user).document.username;
    const [drive = username] = names;
    if (drive === username) askEarly("/v1/files" + queryText(queryToOpen([drive, ...names.slice(1)].join("/"))));
}

// The page asks again for what didn't come.
if (mayBeSignedIn()) ask().catch(() => {});
