// The profile dialog.

import {updateProfile} from "../api/session.js";
import {showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {toast} from "../components/toasts.js";

/** Also used when an administrator invites a user. */
export function profileFields({display_name: name = "", email = ""} = {}) {
    return [
        field("Name", "display_name", {maxlength: 60, value: name, hint: "Optional"}),
        field("Email", "email", {type: "email", maxlength: 60, value: email,
            hint: "Optional"}),
    ];
}

/** @returns whether it was changed */
export async function showProfileDialog(user) {
    const changed = await showFormDialog({
        title: "Edit profile", action: "Save", content: profileFields(user),
        save: ({display_name: name, email}) => updateProfile({display_name: name.trim(), email: email.trim()}),
    });
    if (changed) toast("Profile updated");
    return changed !== null;
}
