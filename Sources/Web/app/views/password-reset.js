// "Forgot password": asks for a link by email, and sets a new password with that link.

import {requestPasswordReset, resetPassword} from "../api/mail.js";
import {isConnectionSecure} from "../api/session.js";
import {brandHeading} from "../components/brand.js";
import {connectionWarning} from "../components/connection-warning.js";
import {field, createForm} from "../components/form.js";
import {newPassword, newPasswordFields} from "../components/new-password.js";
import {element} from "../core/dom.js";
import {linkTo} from "../core/route.js";

export class PasswordResetView {
    element;
    #card = element("div", {class: "card"});

    constructor([username, token]) {
        this.element = element("main", {class: "sign-in"}, this.#card);
        if (!isConnectionSecure()) this.#show("Reset your password", connectionWarning());
        else if (token) this.#choose(username, token);
        else this.#ask("Reset your password", "We’ll send a link to your confirmed email address.");
    }

    focus() {
        this.element.querySelector("input:not([readonly]), a")?.focus();
    }

    #show(title, content) {
        this.#card.replaceChildren(...brandHeading(title), content,
            element("p", {class: "other-way"}, element("a", {href: linkTo("files")}, "Sign in")));
        this.focus();
    }

    #ask(title, text, value = "") {
        this.#show(title, createForm({
            content: [element("p", {}, text), field("Username or email", "username",
                {value, required: true, maxlength: 256, autocomplete: "username", autocapitalize: "none"})],
            action: "Send link",
            send: async ({username}) => {
                await requestPasswordReset(username.trim());
                this.#show("Check your email", element("p", {role: "status"},
                    "If that account has a password and a confirmed address, a link is on its way. "
                    + "If nothing arrives, ask your administrator."));
            },
        }));
    }

    #choose(username, token) {
        this.#show("Choose a new password", createForm({
            content: [
                element("p", {}, "This signs you out everywhere, and revokes your access keys."),
                field("Username", "username", {value: username, readonly: true, autocomplete: "username"}),
                ...newPasswordFields(),
            ],
            action: "Set password",
            send: async values => {
                try {
                    await resetPassword(username, token, newPassword(values));
                } catch (error) {
                    if (error.kind !== "link-expired") throw error;
                    return this.#ask("This link has expired", "We can send you a new one.", username);
                }
                // Remove the token from the browser's history.
                history.replaceState(null, "", linkTo("reset"));
                this.#show("Password changed", element("p", {role: "status"}, "You can now sign in with it."));
            },
        }));
    }
}
