// Dialogs that change or confirm the user's password.

import {changePassword, reauthenticate, twoFactorStatus} from "../api/session.js";
import {showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {newPassword, newPasswordFields} from "../components/new-password.js";
import {toast} from "../components/toasts.js";
import {element} from "../core/dom.js";
import {cachedUser} from "../core/storage.js";
import {confirmAtProvider} from "./sign-on.js";
import {codeField} from "./two-factor.js";

/**
 * @param {Me} user
 * @returns whether it was changed
 */
export async function showPasswordDialog({username}, {needsCode}) {
    const isChanged = await showFormDialog({
        title: "Change your password", action: "Change",
        content: [
            field("Current password", "current_password",
                {type: "password", autocomplete: "current-password", required: true, maxlength: 200}),
            needsCode && codeField("Or enter a recovery code"),
            ...newPasswordFields(),
            // Password managers save the password under this username.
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
    if (isChanged) toast("Password changed");
    return isChanged === true;
}

/**
 * Asks for the password before a sensitive action.
 *
 * @returns false if the user cancels
 */
export async function confirmPassword() {
    if (cachedUser()?.may_have_password === false) return confirmAtProvider();
    const {enabled: needsCode} = await twoFactorStatus();
    const isConfirmed = await showFormDialog({
        title: "Confirm your password", action: "Confirm",
        content: [
            element("p", {}, "This is a sensitive action. You won’t be asked again for ten minutes."),
            field("Password", "password",
                {type: "password", autocomplete: "current-password", required: true, maxlength: 200}),
            needsCode && codeField("Or enter a recovery code"),
        ],
        save: ({password, code}) => reauthenticate(password, code?.trim()).then(() => true, explain),
    });
    return isConfirmed === true;
}

function explain(error) {
    if (error.kind === "code-needed") error.message = "The code is invalid or was already used";
    else if (error.status === 401) error.message = "Incorrect password";
    throw error;
}
