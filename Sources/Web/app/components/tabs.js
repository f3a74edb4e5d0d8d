// Tabs that link related views.

import {element} from "../core/dom.js";
import {linkTo} from "../core/route.js";

const groups = [
    {label: "Shared files", views: {"shared": "Shared with me", "shared-by-me": "Shared by me"}},
    {label: "Recent", views: {recent: "Recent files", activity: "Activity"}},
    {label: "Admin", views: {users: "Users", teams: "Teams", cluster: "Cluster"}},
];

export function tabs(current) {
    const {label, views} = groups.find(group => current in group.views);
    return element("nav", {class: "tabs", "aria-label": label},
        element("h1", {class: "visually-hidden"}, views[current]),
        Object.entries(views).map(([name, title]) => element("a",
            {href: linkTo(name), "aria-current": name === current ? "page" : null}, title)));
}
