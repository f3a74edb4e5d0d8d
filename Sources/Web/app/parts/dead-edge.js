// What the page says while no edge that knows the session answers.

import {pause} from "../core/api.js";
import {checkEdge, currentEdge, otherPage} from "../core/edges.js";
import {notify} from "./notices.js";

const lookPauseMilliseconds = 2_000;

/** Says it until `signal` ends this, and offers to sign in at an edge of another host if one answers. */
export async function explainSilence(signal) {
    let shown = null;
    let close = () => {};
    const show = (text, action) => {
        if (shown === text) return;
        close();
        close = notify(text, {kind: "busy", action});
        shown = text;
    };
    signal.addEventListener("abort", () => close());
    while (!signal.aborted) {
        const url = otherPage();
        if (url) {
            show("This server doesn’t answer",
                {text: "Sign in at another", run: () => location.assign(otherPage() ?? url)});
        } else {
            show("Holdfast doesn’t answer. The page goes on by itself when it does");
        }
        await pause(lookPauseMilliseconds);
        await checkEdge(currentEdge());
    }
}
