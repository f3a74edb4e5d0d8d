// The head of views that belong together: a link to each of them.

import {element} from "../core/dom.js";
import {linkTo} from "../core/route.js";

const groups = [
    {label: "Shared files", views: {"shared": "Shared with me", "shared-by-me": "Shared by me"}},
    {label: "What happened", views: {recent: "Recent files", activity: "Activity"}},
    {label: "Management", views: {users: "Users", teams: "Teams", cluster: "Cluster"}},
];

export function makeTabs(current) {
    const {label, views} = groups.find(group => current in group.views);
    return element("nav", {class: "tabs", "aria-label": label},
        element("h1", {class: "unseen"}, views[current]),
        Object.entries(views).map(([name, title]) => element("a",
            {href: linkTo(name), "aria-current": name === current ? "page" : null}, title)));
}
