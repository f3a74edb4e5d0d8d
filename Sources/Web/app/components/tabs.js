// The heading of a group of related views, and the tabs that link them.

import {element} from "../core/dom.js";
import {linkTo} from "../core/route.js";

const groups = [
    {label: "Shared", views: {"shared": "Shared with me", "shared-by-me": "Shared by me", "my-links": "My links"}},
    {label: "Recents", views: {recent: "Recent files", activity: "Activity"}},
    {label: "Admin console", views: {users: "Users", teams: "Teams", links: "Links", usage: "Usage", quarantine: "Quarantine",
        settings: "Settings", cluster: "Status", setup: "Setup"}},
];

export function tabs(current) {
    const {label, views} = /** @type {typeof groups[0]} */ (groups.find(group => current in group.views));
    return element("div", {class: "tabbed"}, element("h1", {}, label),
        element("nav", {class: "tabs", "aria-label": label}, Object.entries(views).map(([name, title]) =>
            element("a", {href: linkTo(name), "aria-current": name === current ? "page" : null}, title))));
}
