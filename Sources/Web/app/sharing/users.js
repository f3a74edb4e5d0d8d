// The share dialog's section for users and teams and their roles.

import {allUsers} from "../api/accounts.js";
import {grant, grantsOn, revoke} from "../api/sharing.js";
import {teams} from "../api/teams.js";
import {RoleList} from "../components/role-list.js";
import {toast, showError} from "../components/toasts.js";
import {folderName} from "../core/locations.js";
import {rolesFor} from "../core/roles.js";

export class UsersSection {
    #file;
    #user;
    #list;

    constructor(file, user) {
        this.#file = file;
        this.#user = user;
        this.#list = new RoleList({
            label: "User or team", action: "Share", roles: rolesFor(file), exclude: ({name}) => name === user.username,
            removeLabel: name => `Stop sharing with ${name}`,
            set: (name, role) => grant(file, name, role),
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
            const [grants, known, users] = await Promise.all([
                grantsOn(this.#file), teams(), this.#user.administrator ? allUsers() : [],
            ]);
            const candidates = [...users, ...known.flatMap(({members}) => members)];
            const displayNames = new Map([...grants, ...candidates, this.#user]
                .map(({username, display_name: displayName}) => [username, displayName]));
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
        const title = displayName ? `${displayName} (${name})` : name;
        return name === this.#user.username ? `${title} (you)` : title;
    }

    /** Inherited roles are changed on the ancestor, and users can't change their own role. */
    #describe({username, role, through}) {
        const isInherited = through.id !== this.#file.id;
        return {
            name: username, role, isFixed: isInherited || username === this.#user.username,
            detail: isInherited ? `Inherited from “${folderName(through)}”` : "",
        };
    }
}
