// The side bar's links: the views, the shared folders and team drives, and the number of unread notifications.

import {openMenu} from "../components/menu.js";
import {button, element, icon} from "../core/dom.js";
import {canRead} from "../core/roles.js";
import {linkTo, linkToFile, navigate} from "../core/route.js";

/** The views that fit the bottom bar of a phone. The others are in a menu. */
const primaryViews = ["files", "photos", "shared", "notifications"];
/** "Shared with me" lists the rest. */
const maxPlaces = 50;

export class Navigation {
    element;
    #links = new Map();
    /** The links to shared folders and team drives, by the first component of their paths. */
    #placeLinks = new Map();
    #places = element("div", {class: "places", role: "group", "aria-label": "Shared folders and team drives"});
    #shownPlaces = "";
    #badge = element("span", {class: "badge", hidden: true});
    #current = {};

    /** @param views `{name, title, icon}` */
    constructor(views, received) {
        const secondary = views.filter(({name}) => !primaryViews.includes(name));
        const more = button("More", () => openMenu(secondary.map(({name, title, icon}) =>
            ({text: title, icon, run: () => navigate(linkTo(name))})), more, "More"),
        {icon: "more", kind: "more-views", "aria-haspopup": "menu"});
        this.element = element("nav", {"aria-label": "Main"}, views.flatMap(view =>
            [this.#createLink(view), view.name === "shared" && this.#places]), more);
        this.#links.get("notifications").append(this.#badge);
        received.addEventListener("change", () => this.#show(received));
    }

    /** @param root the first component of the open folder's path, if it isn't in the user's own drive */
    mark(view, root = null) {
        this.#current = {view, root};
        const current = this.#placeLinks.get(root) ?? this.#links.get(root ? "shared" : view);
        for (const link of [...this.#links.values(), ...this.#placeLinks.values()]) {
            link.setAttribute("aria-current", link === current ? "page" : "false");
        }
    }

    #createLink({name, title, icon: iconName}) {
        // Phones show only the first word.
        const [word, ...more] = title.split(" ");
        const rest = more.length > 0 && element("span", {class: "more"}, ` ${more.join(" ")}`);
        const link = element("a", {href: linkTo(name), class: !primaryViews.includes(name) && "secondary"},
            icon(iconName), element("span", {}, word, rest));
        this.#links.set(name, link);
        return link;
    }

    #show({shares, notifications}) {
        const unread = notifications.filter(({read}) => !read).length;
        this.#badge.hidden = unread === 0;
        this.#badge.replaceChildren(String(unread), element("span", {class: "visually-hidden"}, " unread"));
        const places = shares.filter(share => share.kind === "folder" && share.state !== "declined" && canRead(share))
            .sort((a, b) => Boolean(b.isDrive) - Boolean(a.isDrive) || a.name.localeCompare(b.name))
            .slice(0, maxPlaces);
        // Rebuilding the links would take the focus from them.
        const shown = JSON.stringify(places.map(({path, name}) => [path, name]));
        if (shown === this.#shownPlaces) return;
        this.#shownPlaces = shown;
        this.#placeLinks = new Map(places.map(place => [place.path,
            element("a", {href: linkToFile(place), title: place.name},
                icon(place.isDrive ? "users" : "folder"), element("span", {}, place.name))]));
        this.#places.replaceChildren(...this.#placeLinks.values());
        this.mark(this.#current.view, this.#current.root);
    }
}
