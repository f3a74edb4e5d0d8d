// The fields for a new password, which is typed twice.

import {field} from "./form.js";

const limits = {type: "password", autocomplete: "new-password", required: true, minlength: 8, maxlength: 200};

export function newPasswordFields() {
    return [
        field("New password", "password", {...limits, hint: "At least 8 characters"}),
        field("New password again", "repeated", limits),
    ];
}

/** The password of a form with these fields. */
export function newPassword({password, repeated}) {
    if (password === repeated) return password;
    throw Object.assign(new Error("The two passwords differ. Type them again"), {field: "repeated"});
}
