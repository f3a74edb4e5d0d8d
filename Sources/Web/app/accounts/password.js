// Changes and confirms the password of the user who is signed in.

import {element} from "../core/dom.js";
import {changePassword, hasSecondFactor, reauthenticate} from "../core/session.js";
import {askForm} from "../parts/dialog.js";
import {field} from "../parts/form.js";
import {newPassword, newPasswordFields} from "../parts/new-password.js";
import {notify} from "../parts/notices.js";
import {codeField} from "./second-factor.js";

/** @returns whether it was changed */
export async function askForPassword({username}, {needsCode}) {
    const isChanged = await askForm({
        title: "Change your password", action: "Change",
        content: [
            field("Current password", "current_password",
                {type: "password", autocomplete: "current-password", required: true, maxlength: 200}),
            needsCode && codeField("Or one of your recovery codes"),
            ...newPasswordFields(),
            // Browsers keep the password under this name.
            element("input", {type: "text", autocomplete: "username", value: username, hidden: true}),
            element("p", {class: "hint"},
                `This signs out ${needsCode ? "all your" : "your other"} devices and revokes your access keys.`),
        ],
        save: async values => {
            const password = newPassword(values);
            await changePassword(values.current_password, password, values.code?.trim()).catch(explain);
            return true;
        },
    });
    if (isChanged) notify("Your password is changed");
    return isChanged === true;
}

/**
 * Asks for the password before a sensitive action.
 *
 * @returns false if the user cancels
 */
export async function confirmPassword() {
    const needsCode = await hasSecondFactor();
    const isConfirmed = await askForm({
        title: "Confirm your password", action: "Confirm",
        content: [
            element("p", {}, "This is a sensitive action. You won’t be asked again for ten minutes."),
            field("Password", "password",
                {type: "password", autocomplete: "current-password", required: true, maxlength: 200}),
            needsCode && codeField("Or one of your recovery codes"),
        ],
        save: ({password, code}) => reauthenticate(password, code?.trim()).then(() => true, explain),
    });
    return isConfirmed === true;
}

function explain(error) {
    if (error.kind === "code-needed") error.message = "The code is wrong, or was already used";
    else if (error.status === 401) error.message = "The current password is wrong";
    throw error;
}
