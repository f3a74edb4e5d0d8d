// What users and programs did in a drive, for those who manage it. Administrators also see what was done to accounts.

import {allUsers} from "../core/accounts.js";
import {audit, auditOfAccount} from "../core/cluster.js";
import {element, button, icon} from "../core/dom.js";
import {drives} from "../core/drive.js";
import * as format from "../core/format.js";
import {titleOfTop} from "../core/places.js";
import {mayShare} from "../core/roles.js";
import {select} from "../parts/form.js";
import {Grid} from "../parts/grid.js";
import {report} from "../parts/notices.js";
import {makeTabs} from "../parts/tabs.js";

const actions = {
    read: {icon: "shown", text: "Read"}, created: {icon: "plus", text: "Stored"},
    changed: {icon: "rename", text: "Changed"}, moved: {icon: "move", text: "Moved"},
    deleted: {icon: "trash", text: "Deleted"}, deletedForGood: {icon: "trash", text: "Deleted for good"},
    shared: {icon: "share", text: "Shared"}, unshared: {icon: "share", text: "Ended a share"},
    linkCreated: {icon: "link", text: "Created a link"}, linkDeleted: {icon: "link", text: "Ended a link"},
    linkChanged: {icon: "link", text: "Changed a link"}, versionsDeleted: {icon: "trash", text: "Deleted versions"},
    signedIn: {icon: "user", text: "Signed in"}, passwordChanged: {icon: "key", text: "Changed the password"},
    userChanged: {icon: "user", text: "Changed the account"},
    userRemoved: {icon: "user", text: "Removed the account"},
    secondFactorChanged: {icon: "key", text: "Changed the second factor"},
    passwordReset: {icon: "key", text: "Reset the password of"},
    accessKeyCreated: {icon: "key", text: "Created the access key"},
    accessKeyDeleted: {icon: "key", text: "Deleted the access key"},
    memberAdded: {icon: "user", text: "Gave a team role to"},
    memberRemoved: {icon: "user", text: "Removed the team member"},
    driveTransferred: {icon: "move", text: "Transferred the drive to"},
};

/** What an administrator has changed of an account. */
const changesOfAccount = {
    created: "Created the account", promoted: "Made an administrator", demoted: "No administrator any more",
    disabled: "Disabled", enabled: "Enabled", profile: "Changed the profile", quota: "Changed the space",
    buckets: "Changed the permission to create buckets",
};

/** No drive has such a name. */
const allAccounts = {key: "accounts:", title: "All accounts"};
const requestsAtOnce = 4;

export class ActivityView {
    element;
    #choice = element("span");
    #drive = null;
    #isAdministrator;
    #entries = [];
    /** The logs that have more entries, by the name of the drive or account, and where their next page begins. */
    #cursors = new Map();
    #grid;
    #more = button("Show more", () => this.#load().catch(error => report(error)), {hidden: true});
    #message = element("div", {class: "message"});

    constructor({user}) {
        this.#isAdministrator = user.administrator;
        this.#grid = new Grid({
            label: "Activity",
            columns: [
                {key: "name", title: "What", cell: entry => element("div", {class: "names"},
                    element("span", {title: entry.name}, describe(entry)),
                    element("small", {}, `${entry.username} · ${format.date(entry.time)}`))},
                {key: "user", title: "Who", cell: entry => element("span", {}, entry.username)},
                {key: "modified", title: "When", cell: entry => element("span", {}, format.fullDate(entry.time))},
                {key: "place", title: "From", cell: entry => {
                    const origin = [entry.session, entry.address].filter(Boolean).join(" · ");
                    return element("span", {title: origin}, origin);
                }},
            ],
            picture: ({action}) => icon(actions[action]?.icon ?? "file"),
        });
        this.element = element("div", {class: "view activity"},
            element("header", {class: "top"}, makeTabs("activity"),
                element("div", {class: "tools"}, this.#more, this.#choice)),
            this.#grid.element, this.#message);
    }

    async open() {
        const managed = (await drives()).filter(mayShare);
        const names = managed.map(({name}) => ({key: name, title: titleOfTop(name)}));
        if (this.#isAdministrator) names.push(allAccounts);
        this.#choice.replaceChildren(...(names.length < 2 ? [] : [select(names, this.#drive, {"aria-label": "Show",
            onchange: event => this.#choose(event.target.value).catch(error => report(error))})]));
        await this.#choose(this.#drive ?? names[0]?.key);
    }

    close() {}

    async #choose(drive) {
        this.#drive = drive;
        this.#entries = [];
        const names = drive === allAccounts.key ? (await allUsers()).map(({username}) => username) : [drive];
        if (this.#drive !== drive) return;
        this.#cursors = new Map(names.map(name => [name, null]));
        await this.#load();
    }

    async #load() {
        const cursors = this.#cursors;
        const read = this.#drive === allAccounts.key ? auditOfAccount : audit;
        const left = [...cursors];
        const readNext = async () => {
            while (left.length > 0 && this.#cursors === cursors) {
                const [name, cursor] = left.shift();
                const page = await read(name, cursor);
                if (this.#cursors !== cursors) return;
                this.#entries.push(...page.entries);
                if (page.next_cursor === null) cursors.delete(name);
                else cursors.set(name, page.next_cursor);
            }
        };
        await Promise.all(Array.from({length: requestsAtOnce}, readNext));
        if (this.#cursors === cursors) this.#show();
    }

    #show() {
        if (this.#drive === allAccounts.key) this.#entries.sort((one, two) => one.time < two.time ? 1 : -1);
        this.#more.hidden = this.#cursors.size === 0;
        this.#grid.show(this.#entries.map((entry, index) => ({...entry, id: `${index}`})));
        this.#message.replaceChildren(...(this.#entries.length > 0 ? [] : [icon("versions"),
            element("h2", {}, "Nothing has happened yet"),
            element("p", {}, "What users and programs do here is listed for 90 days.")]));
    }
}

function describe({action, name, username, count, changes = []}) {
    if (changes.length > 0) return `${changes.map(change => changesOfAccount[change]).join(", ")}: ${name}`;
    const {text} = actions[action] ?? {text: action};
    const isNamed = name !== username || /^(passwordReset|member|driveTransferred)/.test(action);
    return `${text}${name && isNamed ? ` “${name}”` : ""}${count > 1 ? `, ${count} times` : ""}`;
}
