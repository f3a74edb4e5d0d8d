// The profile dialog.

import {updateProfile} from "../api/session.js";
import {showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {toast} from "../components/toasts.js";

/**
 * Also used when an administrator invites or edits a user.
 *
 * @param {Partial<API.User>} user
 * @param {string} [emailHint]
 */
export function profileFields({display_name: name = "", email = ""}, emailHint) {
    return [
        field("Name", "display_name", {maxlength: 60, value: name, hint: "Optional"}),
        field("Email", "email", {type: "email", maxlength: 60, value: email, hint: emailHint}),
    ];
}

/**
 * @param {Me} user
 * @returns the changed user, or null
 */
export async function showProfileDialog(user, hasMail) {
    const changed = await showFormDialog({
        title: "Edit profile", action: "Save",
        content: profileFields(user, hasMail ? "You can sign in with it, once you have opened the link that we send to it"
            : user.email_confirmed ? "You can sign in with this address. An administrator has to confirm a new one"
                : "Optional. Once an administrator confirms it, you can sign in with it"),
        save: ({display_name: name, email}) => updateProfile({display_name: name.trim(), email: email.trim()}),
    });
    if (changed) toast("Profile updated");
    return changed;
}
