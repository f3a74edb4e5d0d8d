// The share dialog's list of users and teams with their roles.

import {changeMembers} from "../accounts/teams.js";
import {accessTo, grant, revoke} from "../api/sharing.js";
import {ownTeams} from "../api/teams.js";
import {showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {RoleList} from "../components/role-list.js";
import {choice} from "../components/saving-dialog.js";
import {showError} from "../components/toasts.js";
import * as format from "../core/format.js";
import {folderName} from "../core/locations.js";
import {displayName, remember} from "../core/display-names.js";
import {canRead, canShare, rolesFor, titleOfRole} from "../core/roles.js";

/**
 * @param {Item} file
 * @param {Me} user
 * @param {Access} access
 * @param invite see `RoleList`
 */
export async function usersSection(file, {username: self}, dialog, access, invite) {
    let grants = [];
    const listed = name => grants.find(({username, through}) => username === name && through.id === file.id);
    const list = new RoleList({
        dialog, load, invite, heading: "Who has access", label: "Add users or teams", action: "Share", roles: rolesFor(file),
        note: !canShare(file) && "Only the team’s managers can add users, and see who else has access.",
        exclude: ({name}) => name === self,
        // Without the listed date, a grant that has expired or was revoked since would return without an expiry.
        set: (name, role) => grant(file, name, role, listed(name)?.expires_at ?? undefined),
        remove: name => revoke(file, name),
    });

    async function load() {
        await show(await accessTo(file));
    }

    async function show(current) {
        const mine = file.owner === self && current.grants.length === 0 ? [] : await ownTeams();
        ({grants} = current);
        remember([...grants, ...mine, ...mine.flatMap(({members}) => members)]);
        const team = mine.find(({name}) => name === file.owner);
        const managesTeam = team?.members.some(({username, role}) => username === self && role === "manager");
        const entries = [{
            name: file.owner, details: [team && format.count(team.members.length, "member")],
            fixed: !team || !managesTeam ? "Owner" : choice("Owner", () => [{text: "Members and links", icon: "users",
                run: () => changeMembers(team).then(load).catch(showError)}]),
        }, ...grants.map(describe)];
        if (!entries.some(({name}) => name === self)) entries.unshift({name: self, fixed: titleOfRole(file.role ?? "viewer")});
        list.show(entries.map(entry => ({...entry, isSelf: entry.name === self, members: membersOf(entry, mine)})));
    }

    /**
     * Only a team's members may know who else is in it. A share gives all of them its role, whatever theirs is.
     *
     * @param {{name: string, role?: API.Role}} options
     * @param {API.Team[]} mine
     */
    function membersOf({name, role: shared}, mine) {
        const members = canShare(file) && mine.find(team => team.name === name)?.members || [];
        return members.map(({username, role}) => ({name: username, role: shared ?? role}))
            .filter(member => canRead(member) || file.kind === "folder");
    }

    /**
     * Inherited roles are changed on the ancestor, and users can't change their own role.
     *
     * @param {API.Grant} grant
     */
    function describe({username: name, role, through, expires_at: expires}) {
        const isInherited = through.id !== file.id;
        return {
            name, role, fixed: (isInherited || name === self) && titleOfRole(role),
            details: [isInherited && `From “${folderName(through)}”`, expires && `Expires ${format.day(expires)}`],
            more: [{text: "Expiration", icon: "calendar", run: () => setExpiry(name, expires)}],
        };
    }

    function setExpiry(name, expires) {
        showFormDialog({
            title: `Access for ${displayName(name)}`, action: "Save",
            content: field("Expiration date", "day", {
                type: "date", value: expires ? format.inputDay(new Date(expires)) : "",
                min: format.inputDay(new Date()), max: "2200-01-01", hint: "Includes this day. Leave empty for never",
            }),
            save: ({day}) => dialog.save(async () => {
                // The role may have been changed or revoked meanwhile.
                await load();
                if (listed(name)) await grant(file, name, listed(name).role, day ? new Date(`${day}T23:59:59`) : null);
                await load();
            }),
        });
    }

    await show(access);
    return list.element;
}
