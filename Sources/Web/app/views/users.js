// The list of users, for administrators.

import * as actions from "../accounts/users.js";
import {allUsers} from "../api/accounts.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {tabs} from "../components/tabs.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {matching} from "../files/sorting.js";

export class UsersView {
    element;
    #user;
    #refresh;
    #grid;
    #users = [];
    #field = element("input", {type: "search", placeholder: "Search", "aria-label": "Search users",
        oninput: () => this.#show()});

    constructor({user, refresh}) {
        this.#user = user;
        this.#refresh = refresh;
        this.#grid = new Grid({
            label: "Users",
            columns: [
                {key: "name", title: "User", cell: user => element("div", {class: "names"},
                    element("span", {}, user.display_name ? `${user.username} (${user.display_name})` : user.username),
                    element("small", {}, [describe(user), usage(user), user.last_sign_in_at && lastSignIn(user)]
                        .filter(Boolean).join(" · ")))},
                {key: "email", title: "Email", cell: user => element("span", {},
                    (user.email && !user.email_confirmed ? "Unconfirmed: " : "") + user.email)},
                {key: "user", title: "Role", cell: describe},
                {key: "two-factor", title: "Two-factor", cell: user => user.two_factor ? "On" : "Off"},
                {key: "storage-used", title: "Storage", cell: usage},
                {key: "modified", title: "Last sign-in", cell: lastSignIn},
            ],
            preview: () => icon("user"),
            onMenu: ([user], place) => openMenu(this.#menuItems(user), place),
        });
        const add = button("Invite", () => this.#add(), {icon: "user-plus", kind: "primary"});
        const settings = button("Settings", () => this.#run(actions.changePolicy()));
        this.element = element("div", {class: "view users"},
            element("header", {class: "top"},
                tabs("users"),
                element("div", {class: "tools"},
                    element("label", {class: "search"}, icon("search"), this.#field), settings, add)),
            this.#grid.element);
    }

    async open() {
        this.#users = await allUsers();
        this.#show();
    }

    close() {}

    #show() {
        const entries = this.#users.map(user => ({
            ...user, id: user.username,
            name: [user.username, user.display_name, user.email].join(" "),
        }));
        this.#grid.show(matching(entries, this.#field.value).map(entry => ({...entry, name: entry.id})));
    }

    async #add() {
        const username = await actions.add();
        await this.#refresh();
        if (!username) return;
        this.#field.value = "";
        this.#show();
        this.#grid.reveal({id: username});
    }

    async #run(action) {
        await action;
        await this.#refresh();
    }

    /** Administrators can't lock themselves out. */
    #menuItems(user) {
        const {username, disabled, administrator} = user;
        const isOther = username !== this.#user.username;
        const others = this.#users.filter(other => other.username !== username);
        const change = (text, name, changes, outcome, command, question) =>
            ({text, icon: name, command, run: () => this.#run(actions.change(user, changes, outcome, question))});
        return [
            {text: "Edit profile", icon: "rename", command: `holdfast user edit ${username} --email ADDRESS`,
                run: () => this.#run(actions.edit(user))},
            {text: "Set quota", icon: "space", command: `holdfast user quota ${username} --quota SIZE`,
                run: () => this.#run(actions.setQuota(user))},
            isOther && {text: "Reset password", icon: "key", command: `holdfast user invite ${username}`,
                run: () => this.#run(actions.resetPassword(user))},
            isOther && user.two_factor && {text: "Reset two-factor", icon: "key",
                command: `holdfast user reset-two-factor ${username}`,
                run: () => this.#run(actions.resetTwoFactor(user))},
            isOther && (administrator
                ? change("Remove admin role", "user", {administrator: false},
                    "is no longer an administrator", `holdfast user demote ${username}`,
                    {title: `Remove the admin role from ${username}?`, choice: "Remove admin role",
                        text: "They will no longer be able to manage users, teams or quotas."})
                : change("Make admin", "users", {administrator: true},
                    "is now an administrator", `holdfast user promote ${username}`,
                    {title: `Make ${username} an administrator?`, choice: "Make admin",
                        text: "They will be able to manage all users and teams, including your account."})),
            !administrator && (user.may_create_buckets
                ? change("Don’t allow creating buckets", "block", {may_create_buckets: false},
                    "can no longer create buckets", `holdfast user deny-buckets ${username}`)
                : change("Allow creating buckets", "check", {may_create_buckets: true},
                    "can now create buckets", `holdfast user allow-buckets ${username}`)),
            isOther && (disabled
                ? change("Enable", "check", {disabled: false}, "can sign in again",
                    `holdfast user enable ${username}`)
                : change("Disable", "block", {disabled: true}, "is disabled",
                    `holdfast user disable ${username}`, {title: `Disable ${username}?`, choice: "Disable",
                        text: "Their devices, access keys and links stop working until you enable the account. "
                            + "Their files are kept."})),
            isOther && null,
            isOther && {text: "Delete", icon: "trash", kind: "danger",
                command: `holdfast user remove ${username} --transfer-to NAME`,
                run: () => this.#run(actions.remove(user, others))},
        ].filter(entry => entry !== false);
    }
}

function usage({used_bytes: used, quota_bytes: quota}) {
    return format.size(used) + (quota === null ? "" : ` of ${format.size(quota)}`);
}

function lastSignIn({last_sign_in_at: time}) {
    return time ? format.date(time) : "–";
}

function describe({administrator, disabled}) {
    if (disabled) return "Disabled";
    return administrator ? "Administrator" : "User";
}
