// The banner that tells administrators which health checks fail, and what to do.

import {element, icon} from "../core/dom.js";
import {linkTo} from "../core/route.js";

/** @param watch a `ClusterWatch` */
export function healthBanner(watch) {
    const banner = element("section", {class: "health-banner", "aria-label": "Cluster health", "aria-live": "polite"});
    let shown = "[]";
    watch.addEventListener("change", () => {
        const problems = watch.problems.map(({severity, summary, advice}) => ({severity, summary, advice}));
        // Screen readers announce every update.
        if (JSON.stringify(problems) === shown) return;
        shown = JSON.stringify(problems);
        banner.replaceChildren(...describe(problems));
    });
    return banner;
}

/** Shows the most severe problem, which comes first. */
function describe([first, ...others]) {
    if (!first) return [];
    return [element("div", {class: first.severity}, icon("warning"),
        element("p", {}, element("strong", {}, `${first.summary}.`), ` ${first.advice} `,
            element("a", {href: linkTo("cluster")}, others.length > 0 ? `Show ${others.length} more` : "Details")))];
}
