// Lets users change how others see them.

import {changeProfile} from "../core/session.js";
import {askForm} from "../parts/dialog.js";
import {field} from "../parts/form.js";
import {notify} from "../parts/notices.js";

/** The same fields for the user and for administrators. */
export function profileFields({display_name: name = "", email = ""} = {}) {
    return [
        field("Name", "display_name", {maxlength: 60, value: name, hint: "Optional"}),
        field("E-mail", "email", {type: "email", maxlength: 60, value: email,
            hint: "Optional"}),
    ];
}

/** @returns whether it was changed */
export async function askForProfile(user) {
    const changed = await askForm({
        title: "Your profile", action: "Save", content: profileFields(user),
        save: ({display_name: name, email}) => changeProfile({display_name: name.trim(), email: email.trim()}),
    });
    if (changed) notify("Your profile is changed");
    return changed !== null;
}
