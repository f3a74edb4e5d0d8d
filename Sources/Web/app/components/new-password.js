// The fields for entering and confirming a new password.

import {field} from "./form.js";

const limits = {type: "password", autocomplete: "new-password", required: true, minlength: 8, maxlength: 200};

export function newPasswordFields() {
    return [
        field("New password", "password", {...limits, hint: "At least 8 characters"}),
        field("Confirm new password", "repeated", limits),
    ];
}

/**
 * Returns the password from a form's values. Throws if the confirmation differs.
 *
 * @param {Values} values
 */
export function newPassword({password, repeated}) {
    if (password === repeated) return password;
    throw Object.assign(new Error("Passwords don’t match"), {field: "repeated"});
}
