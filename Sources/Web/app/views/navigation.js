// The links to views, shared folders and teams: a side bar, or the bottom bar of a phone.

import {openMenu} from "../components/menu.js";
import {element, icon} from "../core/dom.js";
import {faceOf} from "../core/display-names.js";
import {canRead} from "../core/roles.js";
import {linkTo, linkToFile, navigate} from "../core/route.js";

/** The views that fit the bottom bar of a phone. The others are in a menu. */
const primaryViews = ["files", "photos", "shared"];
/** The Shared view lists the rest. */
const maxPlaces = 50;

export class Navigation {
    element;
    #badge = element("span", {class: "badge", hidden: true});
    /** The link to the notifications, for the top bar. */
    bell = element("a", {class: "icon-button", href: linkTo("notifications"), title: "Notifications"},
        icon("bell"), element("span", {class: "visually-hidden"}, "Notifications"), this.#badge);
    #links = new Map([["notifications", this.bell]]);
    /** The links to shared folders and team drives, by the first component of their paths. */
    #placeLinks = new Map();
    #places = element("div", {class: "places desktop"});
    #teams = [];
    #teamsButton = menuButton("Teams", "teams", () => this.#teams.map(team =>
        ({text: team.name, avatar: faceOf(team.owner, "team"), run: () => navigate(linkToFile(team))})));
    #moreButton;
    #shownPlaces = "";
    #current = {};

    /** @param views `{name, title, icon}` */
    constructor(views, received) {
        this.#moreButton = menuButton("More", "more", () => views.filter(({name}) => !primaryViews.includes(name))
            .map(({name, title, icon}) => ({text: title, icon, run: () => navigate(linkTo(name))})));
        this.#teamsButton.hidden = true;
        this.element = element("nav", {"aria-label": "Main"}, views.map(view => this.#createLink(view)),
            this.#places, this.#teamsButton, this.#moreButton);
        received.addEventListener("change", () => this.#show(received));
    }

    /**
     * @param {string | null} root the first component of the open folder's path, if it isn't in the user's own drive
     */
    mark(view, root = null) {
        this.#current = {view, root};
        const link = this.#links.get(root ? "shared" : view);
        const current = this.#placeLinks.get(root) ?? link;
        const tab = this.#teams.some(({path}) => path === root) ? this.#teamsButton
            : link?.matches(".desktop") ? this.#moreButton : link;
        for (const control of [this.bell, ...this.element.querySelectorAll("a, button")]) {
            control.setAttribute("aria-current", control === current ? "page" : "false");
            control.classList.toggle("current-tab", control === tab);
        }
    }

    #createLink({name, title, icon: iconName}) {
        const link = element("a", {href: linkTo(name), class: !primaryViews.includes(name) && "desktop"},
            icon(iconName), element("span", {}, title));
        this.#links.set(name, link);
        return link;
    }

    #show({shares, notifications}) {
        const unread = notifications.filter(({read}) => !read).length;
        this.#badge.hidden = unread === 0;
        this.#badge.replaceChildren(String(unread), element("span", {class: "visually-hidden"}, " unread"));
        const places = shares.filter(share => share.kind === "folder" && share.state !== "declined" && canRead(share))
            .sort((a, b) => Number(b.isDrive ?? 0) - Number(a.isDrive ?? 0) || a.name.localeCompare(b.name))
            .slice(0, maxPlaces);
        // Rebuilding the links would take the focus from them.
        const shown = JSON.stringify(places.map(({path, name, isTeam}) => [path, name, isTeam]));
        if (shown === this.#shownPlaces) return;
        this.#shownPlaces = shown;
        this.#teams = places.filter(place => place.isDrive && place.isTeam);
        this.#teamsButton.hidden = this.#teams.length === 0;
        this.#placeLinks.clear();
        this.#places.replaceChildren(
            this.#createGroup("Teams", this.#teams, team => faceOf(team.owner, "team small")),
            this.#createGroup("Shared folders", places.filter(place => !this.#teams.includes(place)),
                () => icon("folder")));
        this.mark(this.#current.view, this.#current.root);
    }

    #createGroup(title, places, iconFor) {
        if (places.length === 0) return "";
        return element("div", {role: "group", "aria-label": title}, element("h2", {}, title), places.map(place => {
            const link = element("a", {href: linkToFile(place), title: place.name},
                iconFor(place), element("span", {}, place.name));
            this.#placeLinks.set(place.path, link);
            return link;
        }));
    }
}

function menuButton(title, iconName, entries) {
    return element("button", {
        type: "button", class: "phone", "aria-haspopup": "menu",
        onclick: event => openMenu(entries(), event.currentTarget, title),
    }, icon(iconName), title);
}
