// Dialogs for administering users. Each resolves when it is finished or cancelled.

import {accountPolicy, addUser, invite, removeUser, resetTwoFactor as reset, unlinkIdentity, updatePolicy, updateUser}
    from "../api/accounts.js";
import {setQuota as limitDrive} from "../api/cluster.js";
import {edgeURL} from "../api/edges.js";
import {copyField} from "../components/copy-field.js";
import {confirmAction, openResultDialog, showFormDialog} from "../components/dialog.js";
import {checkbox, field} from "../components/form.js";
import {toast, showError} from "../components/toasts.js";
import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {fullName} from "../core/display-names.js";
import {recipientPicker} from "../sharing/recipient-picker.js";
import {profileFields} from "./profile.js";

const bytesPerGB = 1_000_000_000;
export const quotaField = (value = "") => field("Storage quota (GB)", "quota",
    {type: "number", min: 0, max: 9_000_000, step: "any", value, hint: "Leave empty for unlimited storage"});

export const nameRules = {required: true, minlength: 3, maxlength: 40, pattern: "[a-z0-9.\\-]+",
    autocapitalize: "none", spellcheck: "false"};
export const nameHint = "3–40 characters: a–z, 0–9, dots and hyphens";
const emailHint = "Optional. They can sign in with this address, and others can find them by it";

/** @returns the new user's username, or null */
export async function add() {
    const created = await showFormDialog({
        title: "Invite a user", action: "Invite",
        content: [
            field("Username", "username", {...nameRules, hint: `${nameHint}. Can’t be changed later`}),
            ...profileFields({}, emailHint),
            quotaField(),
            checkbox("Administrator", "administrator"),
        ],
        save: async ({username, display_name: name, email, quota, administrator}) => ({
            username, display_name: name.trim(),
            invitation: await addUser({
                username, display_name: name.trim() || null, email: email.trim() || null,
                quota_bytes: bytesOf(quota), administrator: administrator === "on",
            }),
        }),
    });
    if (created?.invitation) await showInvitation(created, created.invitation);
    return created?.username ?? null;
}

/** @param {API.User} user */
export function edit(user) {
    const isUnconfirmed = user.email && !user.email_confirmed;
    return showFormDialog({
        title: `Edit ${fullName(user.username)}`, action: "Save",
        content: profileFields(user, isUnconfirmed ? "Not confirmed yet. Saving confirms that it is theirs" : emailHint),
        save: ({display_name: name, email}) => updateUser(user, {display_name: name.trim(), email: email.trim()}),
    });
}

/** @param {API.User} user */
export async function resetTwoFactor(user) {
    const isConfirmed = await confirmAction(`Reset two-factor authentication for ${fullName(user.username)}?`,
        "They can sign in with only their password, and set it up again. "
            + "Make sure that the request really came from them. The reset appears in their activity log.", "Reset");
    if (!isConfirmed) return;
    try {
        await reset(user);
        toast(`Reset two-factor authentication for ${fullName(user.username)}`);
    } catch (error) {
        showError(error, `Couldn’t reset two-factor authentication for ${fullName(user.username)}`);
    }
}

/** Edits the rules for all accounts. */
export async function changePolicy() {
    const policy = await accountPolicy().catch(error => showError(error, "Couldn’t load the settings"));
    if (!policy) return;
    const setting = (label, name, hint) =>
        element("div", {class: "field"}, checkbox(label, name, policy[name]), element("small", {}, hint));
    await showFormDialog({
        title: "Settings for all users", action: "Save",
        content: [
            setting("Suggest users and teams when sharing", "directory",
                "Without suggestions, users have to enter a whole username or email address."),
            setting("Require two-factor authentication", "require_two_factor",
                "Users without it, including you, have to set it up before they continue. "
                + "Connected devices, app passwords and access keys keep working."),
        ],
        save: values => updatePolicy(
            {directory: "directory" in values, require_two_factor: "require_two_factor" in values}),
    });
}

/** @param {API.User} user */
export async function resetPassword(user) {
    const isConfirmed = await confirmAction(`Reset the password of ${fullName(user.username)}?`,
        "Their password and access keys will stop working, and they will be signed out everywhere. "
            + "You will get an invitation link that lets them set a new password. "
            + (user.email_confirmed ? `Whoever reads ${user.email} may get one too, so check that it is theirs. ` : "")
            + "The reset appears in their activity log.", "Reset");
    if (!isConfirmed) return;
    try {
        await showInvitation(user, /** @type {NonNullable<API.Invitation>} */ (await invite(user)));
    } catch (error) {
        showError(error, `Couldn’t reset the password of ${fullName(user.username)}`);
    }
}

/** @param {API.User} user */
export async function unlink(user) {
    const name = fullName(user.username);
    const isConfirmed = await confirmAction(`Unlink ${name} from single sign-on?`,
        "They lose the roles that their groups gave them. Unless they have a password, they are signed out "
            + "everywhere, their access keys stop working, and they need “Reset password” to get back in.", "Unlink");
    if (isConfirmed) await unlinkIdentity(user).then(() => toast(`Unlinked ${name}`), error => showError(error, `Couldn’t unlink ${name}`));
}

/**
 * Shows the invitation link, which can't be retrieved later.
 *
 * @param {Pick<API.User, "username" | "display_name">} user
 * @param {NonNullable<API.Invitation>} invitation
 */
function showInvitation({username, display_name: name}, {path, lifetime_seconds: seconds, mailed_to: address}) {
    const days = format.count(Math.round(seconds / 86_400), "day");
    const opened = openResultDialog(address ? `Invited ${name || username}` : `Send this link to ${name || username}`, [
        address && element("p", {}, `An email is on its way to ${address}. You can also send them this link.`),
        copyField("Invitation link", edgeURL(name ? `${path}/${encodeURIComponent(name)}` : path)),
        element("p", {class: "hint"},
            `The link lets them set a password. It works once, expires in ${days}, and won’t be shown again.`),
    ], {isPersistent: false});
    opened.dialog.querySelector(".copy-field button")?.focus();
    return opened.finished;
}

/**
 * Prompts for a drive's quota.
 *
 * @param {{name: string, quota_bytes: API.Size | null}} drive
 */
export async function setQuota({name, quota_bytes: quota}) {
    await showFormDialog({
        title: `Storage quota for ${name}`, action: "Save",
        content: quotaField(quota === null ? "" : String(Number(quota) / bytesPerGB)),
        save: async ({quota: wanted}) => {
            const bytes = bytesOf(wanted);
            await limitDrive(name, bytes);
            toast(bytes === null ? `Removed the quota for ${name}` : `Set the quota for ${name} to ${format.size(bytes)}`);
            return true;
        },
    });
}

/** @param {API.Drive} drive */
export function describeUsage({file_bytes: used, quota_bytes: quota}) {
    return quota === null ? `${format.size(used)} used, no quota` : `${format.size(used)} of ${format.size(quota)}`;
}

/**
 * @param {API.User} user
 * @param changes the API's fields, such as `{disabled: true}`
 * @param {{title: string, text: string, choice: string} | null} question a confirmation, or null for harmless changes
 */
export async function change(user, changes, outcome, question = null) {
    if (question && !await confirmAction(question.title, question.text, question.choice)) return;
    try {
        await updateUser(user, changes);
        toast(`${fullName(user.username)} ${outcome}`);
    } catch (error) {
        showError(error, `Couldn’t update ${fullName(user.username)}`);
    }
}

/**
 * The field that selects who receives the files of a deleted user or team.
 *
 * @returns `{element, resolve}`. `resolve()` returns a username or `nobody`, or throws
 */
export function newOwnerField(deleted) {
    const picker = recipientPicker({label: "Transfer files to", teams: false, exclude: ({name}) => name === deleted});
    picker.input.placeholder = "Name or email address";
    const discard = checkbox("Don’t transfer: delete all files", "discard");
    discard.addEventListener("change", () => { picker.input.disabled = discard.querySelector(":checked") !== null; });
    return {
        element: element("div", {class: "field"}, element("span", {}, "Transfer files to"), picker.element, discard),
        resolve: async () => picker.input.disabled ? "nobody" : (await picker.resolve()).name,
    };
}

/** @param {API.User} user */
export async function remove(user) {
    const owner = newOwnerField(user.username);
    await showFormDialog({
        title: `Permanently delete ${fullName(user.username)}?`, action: "Delete", kind: "primary danger",
        content: [
            element("p", {}, "The username can’t be reused. This can’t be undone."),
            element("p", {class: "hint"}, "Buckets are transferred or deleted with the files. "
                + "If object lock prevents deleting one, you become its owner."),
            owner.element,
        ],
        save: async () => {
            const newOwner = await owner.resolve();
            await removeUser(user, newOwner);
            toast(newOwner === "nobody" ? `Deleted ${fullName(user.username)} and their files`
                : `Deleted ${fullName(user.username)}. ${fullName(newOwner)} can find the files in “Shared with me”`);
            return true;
        },
    });
}

export function bytesOf(quota) {
    return quota === "" ? null : Math.round(Number(quota) * bytesPerGB);
}
