// What the page shows in place of a field for a password where the connection isn't encrypted.

import {element} from "../core/dom.js";

/** `holdfast init` puts the HTTPS port of an edge so far above the plain one. */
const securePortDistance = 400;

export function makeConnectionWarning() {
    const {hostname, port, hash} = location;
    const url = `https://${hostname}:${Number(port || 80) + securePortDistance}/ui/${hash}`;
    return element("div", {role: "alert"},
        element("p", {}, "This connection isn’t encrypted: others on the network could read your password."),
        element("p", {}, "Open the HTTPS address of this edge instead. Usually it is ",
            element("a", {href: url}, url), "."));
}
