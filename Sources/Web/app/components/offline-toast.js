// The toast that is shown while the server is unreachable.

import {sleep} from "../api/client.js";
import {checkEdge, currentEdge, fallbackURL} from "../api/edges.js";
import {toast} from "./toasts.js";

const checkIntervalMilliseconds = 2_000;

/** Shows the toast until `signal` aborts. Offers to sign in on another host if an edge there responds. */
export async function showOfflineToast(signal) {
    /** @type {ReturnType<typeof toast> | null} */
    let shown = null;
    let close = () => {};
    const show = (text, action) => {
        if (shown === text) return;
        close();
        close = toast(text, {kind: "busy", action});
        shown = text;
    };
    signal.addEventListener("abort", () => close());
    while (!signal.aborted) {
        const url = fallbackURL();
        if (url) {
            show("This server isn’t responding",
                {text: "Sign in on another server", run: () => location.assign(fallbackURL() ?? url)});
        } else {
            show("Connection lost. Reconnecting…");
        }
        await sleep(checkIntervalMilliseconds);
        await checkEdge(currentEdge());
    }
}
