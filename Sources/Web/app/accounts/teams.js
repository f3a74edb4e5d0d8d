// What administrators do with teams. Each function returns when it is done or was cancelled.

import {drivesOf} from "../core/cluster.js";
import {button, element, icon} from "../core/dom.js";
import {roles} from "../core/roles.js";
import {createDrive, createTeam, removeMember, removeTeam, setMember, teams} from "../core/teams.js";
import {askForm, openDialog} from "../parts/dialog.js";
import {field, makeForm} from "../parts/form.js";
import {notify, report} from "../parts/notices.js";
import {RoleList} from "../parts/role-list.js";
import {bytesOf, commandHint, describeUse, heirField, quotaField, setQuota} from "./actions.js";

const nameRules = {required: true, minlength: 3, maxlength: 40, pattern: "[a-z0-9\\-]+",
    autocapitalize: "none", spellcheck: "false"};

/** @returns the new team's name, or null */
export function create() {
    return askForm({
        title: "New team", action: "Create",
        content: [
            field("Name", "name",
                {...nameRules, hint: "3 to 40 of a-z, 0-9 and -. The team gets a drive of this name"}),
            quotaField(),
            commandHint("holdfast team create NAME"),
        ],
        save: async ({name, quota}) => {
            await createTeam({name, quota_bytes: bytesOf(quota)});
            return name;
        },
    });
}

/** @param users who can be added, as the API describes them */
export async function changeMembers(team, users) {
    const load = async () => {
        try {
            const {members} = (await teams()).find(({name}) => name === team.name);
            list.show(members.map(({username, role}) => ({name: username, role})));
        } catch (error) {
            report(error, "The members can’t be shown");
        }
    };
    const list = new RoleList({
        label: "Username", action: "Add", roles, load,
        ending: name => `Take ${name} out of the team`,
        set: (name, role) => setMember(team, name, role),
        remove: name => removeMember(team, name),
    });
    list.suggest(users.map(({username: name, display_name: displayName}) => ({name, displayName})));
    const hint = element("p", {class: "hint"},
        "Roles hold for the team’s drive, and for what is shared with the team.");
    const opened = openDialog({title: `Members of ${team.name}`, kind: "sharing", content: [list.element, hint]});
    list.focus();
    await load();
    await opened.finished;
}

/** Shows what the team's drives hold and may hold, and adds others. */
export async function changeDrives(team) {
    const list = element("ul", {class: "plain-list"});
    const load = async () => list.replaceChildren(...(await drivesOf(team.name)).map(drive =>
        element("li", {}, icon("space"), element("div", {}, element("strong", {}, drive.name),
            element("small", {}, describeUse(drive))),
        button("Limit", async () => {
            await setQuota(drive);
            await load();
        }, {"aria-label": `Limit the space of ${drive.name}`}))));
    const form = makeForm({
        content: [field("Name of another drive", "name", nameRules)], action: "Add",
        send: async ({name}) => {
            await createDrive(team, name);
            form.reset();
            await load();
        },
    });
    form.classList.add("in-line");
    const opened = openDialog({title: `Drives of ${team.name}`, kind: "sharing", content: [list, form]});
    await load().catch(error => report(error, "The drives can’t be shown"));
    await opened.finished;
}

/** @param heirs the names of users and teams who may get the files */
export async function remove(team, heirs) {
    await askForm({
        title: `Remove the team ${team.name} for good?`, action: "Remove", kind: "primary danger",
        content: [
            element("p", {}, "Its members lose what is shared with the team. Nobody can undo this."),
            heirField("Who gets the team’s files?", heirs),
        ],
        save: async ({heir}) => {
            await removeTeam(team, heir);
            notify(`The team ${team.name} is removed`);
            return true;
        },
    });
}
