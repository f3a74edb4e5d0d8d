// The links in all drives: the user's own, or everybody's for administrators.

import {pageOfLinks, revokeListed} from "../api/sharing.js";
import {confirmAction} from "../components/dialog.js";
import {openMenu} from "../components/menu.js";
import {SearchableList} from "../components/searchable-list.js";
import {tabs} from "../components/tabs.js";
import {showError, toast} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {faceAndName, nameOf} from "../core/display-names.js";
import {linkToPath, navigate} from "../core/route.js";
import {summaryOf} from "../sharing/links.js";

const kinds = {viewer: "Can view", uploader: "File request", editor: "Can upload and edit"};

class LinksView {
    element;
    /** @type {SearchableList<API.LinkPage["links"][number] & {name: string}>} */
    searchTarget;
    #list;
    #links = [];
    /** @type {string | null} */
    #cursor = null;
    #more = button("Show more", () => this.#load(this.#cursor).catch(showError), {hidden: true});
    #revokeAll = button("Revoke all", () => this.#revoke("all links", {}), {icon: "trash", disabled: true});
    #message = element("div", {class: "message", hidden: true}, icon("link"), element("h2", {}, "No links"),
        element("p", {}, "Public links and file requests appear here."));

    constructor(list, tab) {
        this.#list = list;
        const isOwn = list !== "links";
        /** @param {API.LinkPage["links"][number]} link */
        const details = link => [link.label, kinds[link.role], summaryOf(link)].filter(Boolean).join(" · ");
        this.searchTarget = new SearchableList({
            label: "Links", searchLabel: "Search links", loadMore: () => this.#load(this.#cursor),
            textOf: link => [link.name, link.label, !isOwn && link.created_by].filter(Boolean).join(" "),
            columns: [
                {key: "name", title: "Item", cell: link => element("div", {class: "names"}, element("span", {}, link.name),
                    element("small", {}, !isOwn && [nameOf(link.created_by), " · "], details(link)))},
                {key: "place", title: "Drive", cell: ({drive}) => element("span", {}, drive)},
                {key: "user", title: "Created by", cell: link => faceAndName(link.created_by)},
                {key: "users", title: "Link", cell: link => element("span", {title: details(link)}, details(link))},
            ],
            preview: ({role}) => element("span", {class: "avatar soft"}, icon(role === "uploader" ? "request" : "link")),
            onMenu: ([link], place) => openMenu([
                isOwn && link.item && {text: "Open", icon: "folder", run: () => navigate(linkToPath(link.item))},
                {text: "Revoke", icon: "trash", kind: "danger", run: () => this.#revoke(`the link to “${link.name}”`, {link})},
                !isOwn && {text: `Revoke all links of ${link.created_by}`, icon: "trash", kind: "danger",
                    run: () => this.#revoke(`all links of ${link.created_by}`, {user: link.created_by})},
            ].filter(Boolean), place),
        });
        this.element = element("div", {class: "view links"},
            element("header", {class: "top"}, tabs(tab), element("div", {class: "tools"}, this.#more, this.#revokeAll)),
            this.searchTarget.status, this.searchTarget.grid.element, this.#message);
    }

    open() {
        return this.#load(null);
    }

    async #load(cursor) {
        const page = await pageOfLinks(this.#list, {cursor});
        if (cursor && cursor !== this.#cursor) return;
        this.#links = [...cursor ? this.#links : [], ...page.links].sort((a, b) => b.created_at.localeCompare(a.created_at));
        this.#cursor = page.next_cursor;
        this.#more.hidden = this.#cursor === null;
        this.#revokeAll.disabled = this.#links.length === 0 && this.#more.hidden;
        this.#message.hidden = !this.#revokeAll.disabled;
        const rows = this.#links.map(link => ({...link, name: link.item?.split("/").at(-1) ?? "Unavailable item"}));
        this.searchTarget.show(rows, {isComplete: this.#cursor === null});
    }

    /**
     * Revokes one `link`, those of a `user`, or else all, including those that aren't shown yet.
     *
     * @param what
     * @param {{link?: API.LinkPage["links"][number], user?: string}} options
     */
    async #revoke(what, {link, user}) {
        const isConfirmed = await confirmAction(`Revoke ${what}?`,
            "Revoked links stop working within a second. This can’t be undone.", "Revoke");
        if (!isConfirmed) return;
        let count = 0;
        try {
            let cursor = null;
            do {
                const page = link ? {links: [link]} : await pageOfLinks(this.#list, {cursor, user});
                for (const listed of page.links) {
                    await revokeListed(this.#list, listed).catch(error => { if (error.status !== 404) throw error; });
                    count += 1;
                }
                cursor = page.next_cursor;
            } while (cursor);
            toast(`Revoked ${format.count(count, "link")}`);
        } catch (error) {
            showError(error, `Couldn’t revoke ${what}`);
        }
        await this.open().catch(showError);
    }
}

export class OwnLinksView extends LinksView {
    constructor() {
        super("me/links", "my-links");
    }
}

export class AllLinksView extends LinksView {
    constructor() {
        super("links", "links");
    }
}
