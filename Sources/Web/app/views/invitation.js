// The invitation view, where a new user sets a password and is signed in.

import {acceptInvitation, isConnectionSecure} from "../api/session.js";
import {brandHeading} from "../components/brand.js";
import {connectionWarning} from "../components/connection-warning.js";
import {field, createForm} from "../components/form.js";
import {newPassword, newPasswordFields} from "../components/new-password.js";
import {withProviderButton} from "../components/provider-button.js";
import {element} from "../core/dom.js";
import {navigate, linkTo} from "../core/route.js";

export class InvitationView {
    element;
    #card = element("div", {class: "card"});
    #username;
    #token;

    constructor([username, token, name = username]) {
        this.#username = username;
        this.#token = token;
        this.element = element("main", {class: "sign-in"}, this.#card);
        const isComplete = Boolean(username && token);
        if (!isComplete) this.#explain("This invitation link is incomplete. Check that you copied all of it");
        else if (isConnectionSecure()) {
            this.#show(`Welcome, ${name}`, withProviderButton(this.#createForm(), {username, invitation: token}));
        } else this.#show(`Welcome, ${name}`, connectionWarning());
    }

    focus() {
        this.element.querySelector("[type=password], a")?.focus();
    }

    #show(title, ...content) {
        this.#card.replaceChildren(...brandHeading(title), ...content);
    }

    #createForm() {
        return createForm({
            content: [
                element("p", {}, "Choose a password to finish setting up your account."),
                // Password managers save the password under this username.
                field("Username", "username",
                    {value: this.#username, readonly: true, autocomplete: "username"}),
                ...newPasswordFields(),
            ],
            action: "Set password",
            send: values => this.#accept(newPassword(values)),
        });
    }

    async #accept(password) {
        try {
            await acceptInvitation(this.#username, this.#token, password);
            // Remove the token from the browser's history.
            navigate(linkTo("files"), {replace: true});
        } catch (error) {
            if (error.kind !== "invitation-expired") throw error;
            this.#explain(error.message);
            this.focus();
        }
    }

    #explain(reason) {
        this.#show("This invitation isn’t valid",
            element("p", {role: "alert"}, `${reason}.`),
            element("p", {}, "Already have a password? ",
                element("a", {href: linkTo("files")}, "Sign in")));
    }
}
