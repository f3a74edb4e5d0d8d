// The warning that replaces password fields on an unencrypted connection.

import {element} from "../core/dom.js";

/** `holdfast init` puts an edge's HTTPS port this far above its HTTP port. */
const httpsPortOffset = 400;

export function connectionWarning() {
    const {hostname, port, hash} = location;
    const url = `https://${hostname}:${Number(port || 80) + httpsPortOffset}/ui/${hash}`;
    return element("div", {role: "alert"},
        element("p", {}, "This connection isn’t secure. Others on the network could see your password."),
        element("p", {}, "Use this server’s HTTPS address instead, which is usually ",
            element("a", {href: url}, url), "."));
}
