// The audit log of a drive, for its managers. Administrators also see the logs of accounts.

import {pageOfUsers} from "../api/accounts.js";
import {audit, auditOfAccount} from "../api/cluster.js";
import {drives} from "../api/drive.js";
import {select} from "../components/form.js";
import {SearchableList} from "../components/searchable-list.js";
import {tabs} from "../components/tabs.js";
import {showError} from "../components/toasts.js";
import {element, button, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {titleOfRoot} from "../core/locations.js";
import {fullName, loadNames, nameOf, faceAndName} from "../core/display-names.js";
import {canShare} from "../core/roles.js";
import {describeEntry, mentionedIn} from "../core/sentences.js";

const icons = {
    read: "shown", created: "plus", changed: "rename", renamed: "rename", moved: "move", restored: "versions",
    deleted: "trash", permanentlyDeleted: "trash", versionsDeleted: "trash", shared: "share", unshared: "share",
    linkCreated: "link", linkDeleted: "link", linkChanged: "link", linkCopied: "link", lockBroken: "lock",
    signedIn: "user", signInFailed: "lock", userChanged: "user", userRemoved: "user", memberAdded: "user",
    memberRemoved: "user", passwordChanged: "key", passwordReset: "key", twoFactorChanged: "key",
    accessKeyCreated: "key", accessKeyDeleted: "key", driveTransferred: "move", configChanged: "settings",
    linksListed: "link", released: "lock",
    bucketChanged: "settings", objectChanged: "lock", bucketTransferred: "move", bucketDeleted: "trash",
    webhookCreated: "link", webhookDeleted: "link",
    emailChanged: "user", passwordRecovered: "key", linkMailed: "link",
};

/** The colon keeps the key distinct from drive names. */
const allAccounts = {key: "accounts:", title: "All accounts"};
/** Each account has its own log, so showing them together takes a request for each. */
const maxAccounts = 500;
const maxConcurrentRequests = 4;

/**
 * Visitors of links have no account.
 *
 * @param {AuditEntry} entry
 */
const actorOf = ({username}, describe) => username ? describe(username) : "";

export class ActivityView {
    element;
    /** @type {SearchableList<AuditEntry & {id: string}>} */
    searchTarget;
    #choice = element("span");
    /** @type {string | null} */
    #drive = null;
    #isAdministrator;
    #entries = [];
    /** The next cursor of each drive or account whose log has more entries. */
    #cursors = new Map();
    /** The cursors whose next pages are being read. */
    #loading = new Set();
    #more = button("Show more", () => this.#load().catch(error => showError(error)), {hidden: true});
    #message = element("div", {class: "message"});

    /** @param {Context} context */
    constructor({user}) {
        this.#isAdministrator = user.administrator;
        this.searchTarget = new SearchableList({
            label: "Activity", searchLabel: "Search activity", loadMore: () => this.#load(),
            textOf: entry => `${describeEntry(entry)} ${actorOf(entry, fullName)}`,
            columns: [
                {key: "name", title: "Action", cell: entry => element("div", {class: "names"},
                    element("span", {title: entry.description}, describeEntry(entry)),
                    element("small", {}, actorOf(entry, nameOf), ` · ${format.date(entry.time)}`))},
                {key: "user", title: "User", cell: entry => actorOf(entry, faceAndName)},
                {key: "modified", title: "Date", cell: entry => element("span",
                    {title: format.exactDate(entry.time)}, format.fullDate(entry.time))},
                {key: "place", title: "Source", cell: entry => {
                    const origin = [entry.session, entry.address].filter(Boolean).join(" · ");
                    return element("span", {title: origin}, origin);
                }},
            ],
            preview: ({action}) => element("span", {class: "avatar soft"}, icon(icons[action] ?? "file")),
        });
        this.element = element("div", {class: "view activity"},
            element("header", {class: "top"}, tabs("activity"),
                element("div", {class: "tools"}, this.#more, this.#choice)),
            this.searchTarget.status, this.searchTarget.grid.element, this.#message);
    }

    /** The route may name a user, whose account an administrator wants to see. */
    async open([account]) {
        const managed = (await drives()).filter(canShare);
        const names = managed.map(({name}) => ({key: name, title: titleOfRoot(name)}));
        if (this.#isAdministrator) names.push(allAccounts);
        if (this.#isAdministrator && account) {
            this.#drive = allAccounts.key + account;
            names.push({key: this.#drive, title: `Account of ${account}`});
        }
        if (!names.some(({key}) => key === this.#drive)) this.#drive = null;
        this.#choice.replaceChildren(...(names.length < 2 ? [] : [select(names, this.#drive, {"aria-label": "Show",
            onchange: event => this.#choose(event.target.value).catch(error => showError(error))})]));
        await this.#choose(this.#drive ?? names[0]?.key);
    }

    async #choose(drive) {
        this.#drive = drive;
        this.#entries = [];
        const users = drive === allAccounts.key ? await pageOfUsers({limit: maxAccounts}) : null;
        if (this.#drive !== drive) return;
        if (users?.next_cursor) {
            this.#cursors = new Map();
            this.#show("Too many accounts to show together",
                "In the admin console, choose “Account activity” from a user’s menu.");
            return;
        }
        const names = users?.items.map(({username}) => username) ?? [drive?.replace(allAccounts.key, "")];
        this.#cursors = new Map(names.map(name => [name, null]));
        await this.#load();
    }

    async #load() {
        const cursors = this.#cursors;
        if (this.#loading.has(cursors)) return;
        this.#loading.add(cursors);
        const read = this.#drive?.startsWith(allAccounts.key) ? auditOfAccount : audit;
        const pending = [...cursors];
        const readNext = async () => {
            while (pending.length > 0 && this.#cursors === cursors) {
                const [[name, cursor]] = pending.splice(0, 1);
                const page = await read(name, cursor);
                await loadNames(page.entries.map(mentionedIn));
                if (this.#cursors !== cursors) return;
                this.#entries.push(...page.entries);
                if (page.next_cursor === null) cursors.delete(name);
                else cursors.set(name, page.next_cursor);
            }
        };
        await Promise.all(Array.from({length: maxConcurrentRequests}, readNext))
            .finally(() => this.#loading.delete(cursors));
        if (this.#cursors === cursors) this.#show();
    }

    #show(title = "No activity yet", text = "Activity by users and apps is kept for 90 days.") {
        if (this.#drive === allAccounts.key) this.#entries.sort((one, two) => one.time < two.time ? 1 : -1);
        this.#more.hidden = this.#cursors.size === 0;
        this.searchTarget.show(this.#entries.map((entry, index) => ({...entry, id: `${index}`})),
            {isComplete: this.#cursors.size === 0});
        this.#message.replaceChildren(...(this.#entries.length > 0 ? [] : [icon("versions"),
            element("h2", {}, title), element("p", {}, text)]));
    }
}
