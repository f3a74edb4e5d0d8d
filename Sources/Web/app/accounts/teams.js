// Dialogs for administering teams. Each resolves when it is finished or cancelled.

import {drivesOf} from "../api/cluster.js";
import {drives} from "../api/drive.js";
import {
    allowMemberLinks, createDrive, createTeam, getTeam, ownTeams, removeMember, removeTeam, renameTeam, setMember,
} from "../api/teams.js";
import {showFormDialog, openDialog} from "../components/dialog.js";
import {field, createForm} from "../components/form.js";
import {RoleList} from "../components/role-list.js";
import {SavingDialog} from "../components/saving-dialog.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import {faceOf, remember} from "../core/display-names.js";
import {roles} from "../core/roles.js";
import {
    bytesOf, describeUsage, newOwnerField, nameHint, nameRules, quotaField, setQuota,
} from "./users.js";

/** @returns the new team's name, or null */
export function create() {
    const id = field("ID", "name", {...nameRules, hint: `For paths and commands. ${nameHint}`});
    // The default value stops showing once the user has typed their own.
    const suggest = ({target}) => id.querySelector("input")?.setAttribute("value",
        target.value.toLowerCase().normalize("NFKD").replace(/\p{M}/gu, "").match(/[a-z0-9]+/g)?.join("-") ?? "");
    return showFormDialog({
        title: "New team", action: "Create",
        content: [titleField({oninput: suggest, placeholder: "Sales Team"}), id, quotaField()],
        save: async ({name, title, quota}) => {
            await createTeam({name, display_name: title.trim(), quota_bytes: bytesOf(quota)});
            return name;
        },
    });
}

function titleField(attributes) {
    return field("Name", "title", {maxlength: 60, required: true, ...attributes});
}

/** @param {API.Team} team */
export function rename(team) {
    return showFormDialog({
        title: `Rename ${team.display_name}`, action: "Save", content: titleField({value: team.display_name}),
        save: ({title}) => renameTeam(team, title.trim()),
    });
}

/**
 * @param {API.Team} team
 * @param asAdministrator false for one of the team's managers
 */
export async function changeMembers(team, asAdministrator = false) {
    const dialog = new SavingDialog();
    const load = async () => {
        const [current, all] = await Promise.all(asAdministrator ? [getTeam(team.name), drivesOf(team.name)]
            : [ownTeams().then(mine => mine.find(({name}) => name === team.name)), drives()]);
        const members = current?.members ?? [];
        remember(members);
        list.show(members.map(({username: name, role}) => ({name, role})));
        links.checked = all.some(drive => drive.owner === team.name && drive.member_links);
    };
    const list = new RoleList({
        dialog, load, heading: "Members", label: "Add users", action: "Add", roles, defaultRole: "editor",
        teams: false, set: (name, role) => setMember(team, name, role),
        remove: name => removeMember(team, name),
    });
    const links = element("input", {type: "checkbox", role: "switch", class: "switch",
        onchange: ({target: {checked}}) => dialog.save(() => allowMemberLinks(team, checked).finally(load))});
    await load();
    await dialog.show(team.display_name, faceOf(team.name), [list.element,
        element("div", {class: "link-card off"}, element("label", {class: "entry"},
            element("p", {}, "Members who can edit may create links",
                element("small", {}, "Their links stop working if you turn this off or they leave")), links))]);
}

/**
 * Lists the team's drives with their usage and quotas, and creates new ones.
 *
 * @param {API.Team} team
 */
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
    const opened = openDialog({title: `Drives of ${team.display_name}`, kind: "sharing", content: [list, form]});
    await load().catch(error => showError(error, "Couldn’t load drives"));
    await opened.finished;
}

/** @param {API.Team} team */
export async function remove(team) {
    const owner = newOwnerField(team.name);
    await showFormDialog({
        title: `Permanently delete the team ${team.display_name}?`, action: "Delete", kind: "primary danger",
        content: [
            element("p", {}, "Members will lose access to items shared with the team. This can’t be undone."),
            owner.element,
        ],
        save: async () => {
            await removeTeam(team, await owner.resolve());
            toast(`Deleted the team ${team.display_name}`);
            return true;
        },
    });
}
