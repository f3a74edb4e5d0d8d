// What administrators do with the accounts of others. Each function returns when it is done or was cancelled.

import {addUser, changeUser, invite, removeUser} from "../core/accounts.js";
import {drivesOf, setQuota as limitDrive} from "../core/cluster.js";
import {button, element} from "../core/dom.js";
import {edgeURL} from "../core/edges.js";
import * as format from "../core/format.js";
import {copyField} from "../parts/copy-field.js";
import {ask, askForm, openDialog} from "../parts/dialog.js";
import {checkbox, field, labelled, select} from "../parts/form.js";
import {notify, report} from "../parts/notices.js";
import {profileFields} from "./profile.js";

const bytesOfUnit = 1_000_000_000;
export const quotaField = (value = "") => field("Space for files in GB", "quota",
    {type: "number", min: 0, max: 9_000_000, step: "any", value, hint: "Empty for no limit"});

/** The commands that do the same as a form. */
export function commandHint(...commands) {
    return element("p", {class: "hint commands"}, "On the command line:",
        ...commands.map(command => element("code", {}, command)));
}

/** @returns the new user's username, or null */
export async function add() {
    const made = await askForm({
        title: "Invite a user", action: "Invite",
        content: [
            field("Username", "username", {required: true, minlength: 3, maxlength: 40,
                pattern: "[a-z0-9\\-]+", autocapitalize: "none", spellcheck: "false",
                hint: "3 to 40 of a-z, 0-9 and -. It can’t be changed later"}),
            ...profileFields(),
            quotaField(),
            checkbox("May manage other users", "administrator"),
            commandHint("holdfast user add NAME", "holdfast user invite NAME"),
        ],
        save: async ({username, display_name: name, email, quota, administrator}) => ({
            username,
            invitation: await addUser({
                username, display_name: name.trim() || null, email: email.trim() || null,
                quota_bytes: bytesOf(quota), administrator: administrator === "on",
            }),
        }),
    });
    if (made) await showInvitation(made, made.invitation);
    return made?.username ?? null;
}

export async function resetPassword(user) {
    const answer = await ask(`Reset the password of ${user.username}?`,
        element("p", {}, "Their password and access keys stop working, and their devices are signed out. "
            + "They choose a new password with an invitation that you send them. "
            + "The reset appears in their activity log."), [
            {text: "Cancel", outcome: null},
            {text: "Reset", outcome: "reset", kind: "primary danger"},
        ]);
    if (answer !== "reset") return;
    try {
        await showInvitation(user, await invite(user));
    } catch (error) {
        report(error, `The password of ${user.username} stays`);
    }
}

/** Only now does anybody see the address. */
function showInvitation({username}, {path, lifetime_seconds: seconds}) {
    const days = format.count(Math.round(seconds / 86_400), "day");
    const opened = openDialog({
        title: `Send this to ${username}`,
        content: element("div", {class: "made"},
            copyField("Address of the invitation", edgeURL(path)),
            element("p", {class: "hint"},
                `With it they choose a password. It works once, and for ${days}. Nobody can see it again.`)),
        buttons: [button("Done", () => opened.close(null), {kind: "primary"})],
    });
    opened.dialog.querySelector(".copy-field button").focus();
    return opened.finished;
}

/** Asks how much the files of a user's drive, or of a team's, may take. */
export async function setQuota({name, quota_bytes: quota}) {
    await askForm({
        title: `Space of ${name}`, action: "Save",
        content: quotaField(quota === null ? "" : Number(quota) / bytesOfUnit),
        save: async ({quota: wanted}) => {
            await limitDrive(name, bytesOf(wanted));
            notify(wanted === "" ? `${name} has no limit`
                : `The files of ${name} may take ${format.size(bytesOf(wanted))}`);
            return true;
        },
    });
}

/** The same for a user, whose drive has their name. */
export async function setQuotaOf({username}) {
    try {
        const drive = (await drivesOf(username)).find(({name}) => name === username);
        await setQuota(drive);
    } catch (error) {
        report(error, "The space can’t be shown");
    }
}

export function describeUse({file_bytes: used, quota_bytes: quota}) {
    return quota === null ? `${format.size(used)} in use, no limit` : `${format.size(used)} of ${format.size(quota)}`;
}

/**
 * @param changes of the API, such as `{disabled: true}`
 * @param question `{title, text, answer}`, which comes first; null for what does no harm
 */
export async function change(user, changes, outcome, question = null) {
    const answer = question && await ask(question.title, element("p", {}, question.text), [
        {text: "Cancel", outcome: null},
        {text: question.answer, outcome: "change", kind: "primary danger"},
    ]);
    if (question && answer !== "change") return;
    try {
        await changeUser(user, changes);
        notify(`${user.username} ${outcome}`);
    } catch (error) {
        report(error, `The account of ${user.username} stays as it is`);
    }
}

/** Asks who gets the files of a user or a team. */
export function heirField(label, names) {
    const heirs = names.map(name => ({key: name, title: name}));
    const others = [{key: "", title: "Choose"}, ...heirs, {key: "nobody", title: "Nobody: delete all files"}];
    return labelled(label, select(others, "", {name: "heir", required: true}));
}

/** @param others who may get the drive */
export async function remove(user, others) {
    await askForm({
        title: `Remove ${user.username} for good?`, action: "Remove", kind: "primary danger",
        content: [
            element("p", {}, "Their name is never given out again. Nobody can undo this."),
            heirField("Who gets their files?", others.map(({username}) => username)),
        ],
        save: async ({heir}) => {
            await removeUser(user, heir);
            notify(heir === "nobody" ? `${user.username} is removed, with all files`
                : `${user.username} is removed. ${heir} finds the files in “Shared with me”`);
            return true;
        },
    });
}

export function bytesOf(quota) {
    return quota === "" ? null : Math.round(Number(quota) * bytesOfUnit);
}
