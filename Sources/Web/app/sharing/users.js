// The share dialog's section for users and teams and their roles.

import {grant, grantsOn, revoke} from "../api/sharing.js";
import {teams} from "../api/teams.js";
import {showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {RoleList} from "../components/role-list.js";
import {toast, showError} from "../components/toasts.js";
import {iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {folderName} from "../core/locations.js";
import {rolesFor, titleOfRole} from "../core/roles.js";

export class UsersSection {
    #file;
    #user;
    #list;
    /** The listed grants on the file itself. */
    #grants = [];

    constructor(file, user) {
        this.#file = file;
        this.#user = user;
        this.#list = new RoleList({
            label: "User or team", action: "Share", roles: rolesFor(file), exclude: ({name}) => name === user.username,
            removeLabel: name => `Stop sharing with ${name}`,
            // Without the listed date, a grant that has expired or was revoked since would return without an expiry.
            set: (name, role) => grant(file, name, role,
                this.#grants.find(({username}) => username === name)?.expires_at ?? undefined),
            remove: async name => {
                await revoke(file, name);
                toast(`“${file.name}” is no longer shared with ${name}`);
            },
            load: () => this.load(),
        });
    }

    get element() {
        return this.#list.element;
    }

    focus() {
        this.#list.focus();
    }

    async load() {
        try {
            const [grants, known] = await Promise.all([grantsOn(this.#file), teams({mine: true})]);
            this.#grants = grants.filter(({through}) => through.id === this.#file.id);
            const displayNames = new Map([...grants, ...known, this.#user]
                .map(({username, name, display_name: displayName}) => [username ?? name, displayName]));
            const teamNames = known.map(({name}) => name);
            const owner = {name: this.#file.owner, tag: "Owner"};
            this.#list.show([owner, ...grants.map(given => this.#describe(given))].map(entry => ({
                ...entry, title: this.#titleOf(entry.name, displayNames.get(entry.name)),
                isTeam: teamNames.includes(entry.name),
            })));
        } catch (error) {
            showError(error, "Couldn’t load sharing settings");
        }
    }

    #titleOf(name, displayName) {
        const title = displayName && displayName !== name ? `${displayName} (${name})` : name;
        return name === this.#user.username ? `${title} (you)` : title;
    }

    /** Inherited roles are changed on the ancestor, and users can't change their own role. */
    #describe(given) {
        const {username, role, through, expires_at: expires} = given;
        const isInherited = through.id !== this.#file.id;
        return {
            name: username, role, isFixed: isInherited || username === this.#user.username,
            detail: [isInherited && `Inherited from “${folderName(through)}”`,
                expires && `Expires on ${format.day(expires)}`].filter(Boolean).join(" · "),
            control: iconButton("calendar", `Expiry date for ${username}`, () => this.#setExpiry(username)),
        };
    }

    async #setExpiry(username) {
        // The role may have been changed since the list was loaded.
        const grants = await grantsOn(this.#file).catch(error => showError(error, "Couldn’t load sharing settings"));
        const given = grants?.find(other => other.username === username && other.through.id === this.#file.id);
        const isSaved = given && await showFormDialog({
            title: `Expiry date for ${username}`, action: "Save",
            content: field("Expiry date", "expires_at", {
                type: "date", value: given.expires_at ? format.inputDay(new Date(given.expires_at)) : "",
                min: format.inputDay(new Date()), max: "2200-01-01",
                hint: `${titleOfRole(given.role)} until the end of this day. Leave empty for no expiry`,
            }),
            save: ({expires_at: day}) =>
                grant(this.#file, username, given.role, day ? new Date(`${day}T23:59:59`) : null),
        });
        if (!isSaved) return;
        await this.load();
        this.focus();
    }
}
