// Welcomes somebody who was invited: they choose a password, and are signed in.

import {element, icon} from "../core/dom.js";
import {go, linkTo} from "../core/route.js";
import {acceptInvitation, isConnectionSafe} from "../core/session.js";
import {makeConnectionWarning} from "../parts/connection-warning.js";
import {field, makeForm} from "../parts/form.js";
import {newPassword, newPasswordFields} from "../parts/new-password.js";

export class InvitationView {
    element;
    #card = element("div", {class: "card"});
    #username;
    #token;

    constructor([username, token]) {
        this.#username = username;
        this.#token = token;
        this.element = element("main", {class: "sign-in"}, this.#card);
        const isComplete = Boolean(username && token);
        if (!isComplete) this.#explain("The address of this invitation is incomplete. Copy all of it");
        else if (isConnectionSafe()) this.#show(`Welcome, ${username}`, this.#makeForm());
        else this.#show(`Welcome, ${username}`, makeConnectionWarning());
    }

    focus() {
        this.element.querySelector("[type=password], a")?.focus();
    }

    #show(title, ...content) {
        this.#card.replaceChildren(icon("holdfast"), element("h1", {}, title), ...content);
    }

    #makeForm() {
        return makeForm({
            content: [
                element("p", {}, "Choose a password. You sign in with it and the username below."),
                // Browsers keep the password under this name.
                field("Username", "username",
                    {value: this.#username, readonly: true, autocomplete: "username"}),
                ...newPasswordFields(),
            ],
            action: "Open my files",
            send: values => this.#accept(newPassword(values)),
        });
    }

    async #accept(password) {
        try {
            await acceptInvitation(this.#username, this.#token, password);
            // The address with the secret must not stay in the history.
            go(linkTo("files"), {replace: true});
        } catch (error) {
            if (error.kind !== "invitation-ended") throw error;
            this.#explain(error.message);
            this.focus();
        }
    }

    #explain(reason) {
        this.#show("This invitation can’t be used",
            element("p", {role: "alert"}, `${reason}.`),
            element("p", {}, "Did you choose a password already? Then ",
                element("a", {href: linkTo("files")}, "sign in"), "."));
    }
}
