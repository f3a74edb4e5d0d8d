// Dialogs for administering teams. Each resolves when it is finished or cancelled.

import {drivesOf} from "../api/cluster.js";
import {createDrive, createTeam, removeMember, removeTeam, renameTeam, setMember, teams} from "../api/teams.js";
import {showFormDialog, openDialog} from "../components/dialog.js";
import {field, createForm} from "../components/form.js";
import {RoleList} from "../components/role-list.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import {roles} from "../core/roles.js";
import {
    bytesOf, describeUsage, newOwnerField, nameHint, nameRules, quotaField, setQuota,
} from "./users.js";

/** @returns the new team's name, or null */
export function create() {
    return showFormDialog({
        title: "New team", action: "Create",
        content: [
            field("Name", "name", {...nameRules, hint: `${nameHint}. Also names the team’s drive`}),
            titleField(),
            quotaField(),
        ],
        save: async ({name, title, quota}) => {
            await createTeam({name, display_name: title.trim(), quota_bytes: bytesOf(quota)});
            return name;
        },
    });
}

function titleField(value = "") {
    return field("Display name", "title", {maxlength: 60, value, hint: "Optional, such as Sales & Marketing"});
}

export function rename(team) {
    return showFormDialog({
        title: `Rename ${team.display_name}`, action: "Save", content: titleField(team.display_name),
        save: ({title}) => renameTeam(team, title.trim()),
    });
}

export async function changeMembers(team) {
    const load = async () => {
        try {
            const {members} = (await teams()).find(({name}) => name === team.name);
            list.show(members.map(({username: name, display_name: title, role}) =>
                ({name, role, title: title || name, detail: title && name})));
        } catch (error) {
            showError(error, "Couldn’t load members");
        }
    };
    const list = new RoleList({
        label: "User", action: "Add", roles, defaultRole: "editor", teams: false, load,
        removeLabel: name => `Remove ${name} from the team`,
        set: (name, role) => setMember(team, name, role),
        remove: name => removeMember(team, name),
    });
    const hint = element("p", {class: "hint"},
        "Roles apply to the team’s drives and to items shared with the team.");
    const opened = openDialog(
        {title: `Members of ${team.display_name}`, kind: "sharing", content: [list.element, hint]});
    list.focus();
    await load();
    await opened.finished;
}

/** Lists the team's drives with their usage and quotas, and creates new ones. */
export async function changeDrives(team) {
    const list = element("ul", {class: "plain-list"});
    const load = async () => list.replaceChildren(...(await drivesOf(team.name)).map(drive =>
        element("li", {}, icon("space"), element("div", {}, element("strong", {}, drive.name),
            element("small", {}, describeUsage(drive))),
        button("Set quota", async () => {
            await setQuota(drive);
            await load();
        }, {"aria-label": `Set quota for ${drive.name}`}))));
    const form = createForm({
        content: [field("New drive name", "name", nameRules)], action: "Add",
        send: async ({name}) => {
            await createDrive(team, name);
            form.reset();
            await load();
        },
    });
    form.classList.add("inline-form");
    const opened = openDialog({title: `Drives of ${team.name}`, kind: "sharing", content: [list, form]});
    await load().catch(error => showError(error, "Couldn’t load drives"));
    await opened.finished;
}

/** @param newOwners the users and teams who can receive the files */
export async function remove(team, newOwners) {
    await showFormDialog({
        title: `Permanently delete the team ${team.name}?`, action: "Delete", kind: "primary danger",
        content: [
            element("p", {}, "Members will lose access to items shared with the team. This can’t be undone."),
            newOwnerField("Transfer files to", newOwners),
        ],
        save: async ({newOwner}) => {
            await removeTeam(team, newOwner);
            toast(`Deleted the team ${team.name}`);
            return true;
        },
    });
}
