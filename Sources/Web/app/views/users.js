// The list of users, for administrators.

import {showUserImport} from "../accounts/user-import.js";
import * as actions from "../accounts/users.js";
import {pageOfUsers} from "../api/accounts.js";
import {avatar} from "../components/avatar.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {PagedList, pageSize} from "../components/paged-list.js";
import {tabs} from "../components/tabs.js";
import {showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";
import * as format from "../core/format.js";
import {fullName, remember} from "../core/display-names.js";
import {linkTo, navigate} from "../core/route.js";

/** @typedef {ListedUser & {id: string, name: string}} UserRow */

export class UsersView {
    element;
    searchLabel = "Search users";
    #user;
    #refresh;
    /** @type {Grid<UserRow>} */
    #grid;
    #users = new PagedList({
        read: cursor => pageOfUsers({limit: pageSize, cursor}),
        find: text => pageOfUsers({limit: pageSize, q: text}),
        show: users => this.#grid.show(users.map(user => ({...user, id: user.username, name: user.username}))),
    });
    #search;

    /** @param {Context} context */
    constructor({user, refresh, search}) {
        this.#search = search;
        this.#user = user;
        this.#refresh = refresh;
        this.#grid = new Grid({
            label: "Users",
            columns: [
                {key: "name", title: "User", cell: user => element("div", {class: "names"},
                    element("span", {}, user.display_name || user.username,
                        user.display_name ? element("span", {class: "hint"}, ` ${user.username}`) : null),
                    element("small", {}, [describe(user), usage(user), user.last_sign_in_at && lastSignIn(user)]
                        .filter(Boolean).join(" · ")))},
                {key: "email", title: "Email", cell: user => element("span", {},
                    (user.email && !user.email_confirmed ? "Unconfirmed: " : "") + user.email)},
                {key: "user", title: "Role", cell: describe},
                {key: "two-factor", title: "Two-factor", cell: user => user.two_factor ? "On" : user.may_have_password ? "Off" : "Single sign-on"},
                {key: "storage-used", title: "Storage", cell: usage},
                {key: "modified", title: "Last sign-in", cell: lastSignIn},
            ],
            preview: user => avatar(user.username, user.display_name),
            onMenu: ([user], place) => openMenu(this.#menuItems(user, place), place),
        });
        const add = button("Invite", () => this.#add(), {icon: "user-plus", kind: "primary"});
        const settings = button("Policy", () => this.#run(actions.changePolicy()), {icon: "settings"});
        this.element = element("div", {class: "view users"},
            element("header", {class: "top"},
                tabs("users"),
                element("div", {class: "tools"}, this.#users.more, settings,
                    button("Import", () => this.#run(showUserImport()), {icon: "upload"}), add)),
            this.#users.status, this.#grid.element);
    }

    open() {
        return this.#users.reload();
    }

    submitSearch() {
        this.#grid.element.focus();
    }

    find(text) {
        this.#users.searchSoon(text);
    }

    async #add() {
        const username = await actions.add();
        if (username) this.#search.text = this.#users.text = "";
        await this.#refresh();
        if (!username) return;
        if (!this.#users.items.some(user => user.username === username)) {
            this.#search.text = username;
            await this.#users.search(username).catch(showError);
        }
        this.#grid.reveal({id: username});
    }

    async #run(action) {
        await action;
        await this.#refresh();
    }

    /**
     * Administrators can't lock themselves out.
     *
     * @param {UserRow} user
     */
    #menuItems(user, place) {
        const {username, disabled, administrator} = user;
        remember([user]);
        const name = fullName(username);
        const isOther = username !== this.#user.username;
        const change = (text, name, changes, outcome, question) =>
            ({text, icon: name, run: () => this.#run(actions.change(user, changes, outcome, question))});
        const buckets = user.may_create_buckets
            ? change("Don’t allow creating buckets", "block", {may_create_buckets: false}, "can no longer create buckets")
            : change("Allow creating buckets", "check", {may_create_buckets: true}, "can now create buckets");
        return [
            {text: "Edit profile", icon: "rename", run: () => this.#run(actions.edit(user))},
            {text: "Set quota", icon: "space", run: () => this.#run(actions.setQuota(user))},
            {text: "Account activity", icon: "versions", run: () => navigate(linkTo("activity", username))},
            isOther && user.may_have_password
                && {text: "Reset password", icon: "key", run: () => this.#run(actions.resetPassword(user))},
            isOther && user.sso && {text: "Unlink single sign-on", icon: "link", run: () => this.#run(actions.unlink(user))},
            isOther && user.two_factor && {text: "Reset two-factor", icon: "key",
                run: () => this.#run(actions.resetTwoFactor(user))},
            isOther && (administrator
                ? change("Remove admin role", "user", {administrator: false},
                    "is no longer an administrator",
                    {title: `Remove the admin role from ${name}?`, choice: "Remove admin role",
                        text: "They will no longer be able to manage users, teams or quotas."})
                : change("Make admin", "users", {administrator: true},
                    "is now an administrator",
                    {title: `Make ${name} an administrator?`, choice: "Make admin",
                        text: "They will be able to manage all users and teams, including your account."})),
            isOther && (disabled
                ? change("Enable", "check", {disabled: false}, "can sign in again")
                : change("Disable", "block", {disabled: true}, "is disabled", {title: `Disable ${name}?`, choice: "Disable",
                        text: "Their devices, access keys and links stop working until you enable the account. "
                            + "Their files are kept."})),
            !administrator && {text: "Advanced", icon: "settings", run: () => openMenu([buckets], place, "Advanced")},
            isOther && null,
            isOther && {text: "Delete", icon: "trash", kind: "danger",
                run: () => this.#run(actions.remove(user))},
        ].flatMap(entry => entry === false ? [] : [entry]);
    }
}

/** @param {ListedUser} user */
function usage({used_bytes: used, quota_bytes: quota}) {
    return format.size(used) + (quota === null ? "" : ` of ${format.size(quota)}`);
}

/** @param {ListedUser} user */
function lastSignIn({last_sign_in_at: time}) {
    return time ? format.date(time) : "–";
}

/** @param {ListedUser} user */
function describe({administrator, disabled, suspended}) {
    if (disabled) return "Disabled";
    if (suspended) return "Suspended";
    return administrator ? "Administrator" : "User";
}
