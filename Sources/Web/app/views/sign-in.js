// The sign-in form, with a second step for two-factor authentication.

import {isConnectionSecure, signIn} from "../api/session.js";
import {brandHeading} from "../components/brand.js";
import {connectionWarning} from "../components/connection-warning.js";
import {withProviderButton} from "../components/provider-button.js";
import {element} from "../core/dom.js";
import {linkTo} from "../core/route.js";

export class SignInView {
    element;
    #username = element("input", {name: "username", type: "text", autocomplete: "username", required: true,
        autocapitalize: "none", spellcheck: "false", maxlength: 256});
    #password = element("input", {name: "password", type: "password", autocomplete: "current-password",
        required: true, maxlength: 200});
    #code = element("input", {name: "code", type: "text", autocomplete: "one-time-code", maxlength: 64,
        spellcheck: "false", autocapitalize: "none"});
    #codeField = element("div", {class: "field", hidden: true},
        element("label", {}, "Authentication code", this.#code),
        element("small", {}, "Or enter a recovery code"));
    #submit = element("button", {class: "button primary"}, "Sign in");
    #problem = element("p", {class: "problem", role: "alert"});
    #onSignedIn;

    constructor(onSignedIn) {
        this.#onSignedIn = onSignedIn;
        const route = location.hash.length > 1_000 ? null : location.hash.slice("#/".length);
        this.element = element("main", {class: "sign-in"},
            element("div", {class: "card"},
                brandHeading(),
                isConnectionSecure() ? withProviderButton(this.#createForm(), {route}) : connectionWarning()));
    }

    focus() {
        this.#username.focus();
    }

    #createForm() {
        return element("form", {onsubmit: event => this.#send(event)},
            element("label", {}, "Username or email", this.#username),
            element("label", {}, "Password", this.#password),
            this.#codeField, this.#problem, this.#submit,
            element("p", {class: "other-way"}, element("a", {href: linkTo("reset")}, "Forgot password?")));
    }

    async #send(event) {
        event.preventDefault();
        this.#problem.textContent = "";
        this.#submit.disabled = true;
        try {
            const code = this.#codeField.hidden ? null : this.#code.value.trim();
            const user = await signIn(this.#username.value.trim(), this.#password.value, code);
            this.#onSignedIn(user);
        } catch (error) {
            this.#submit.disabled = false;
            this.#explain(error);
        }
    }

    #explain(error) {
        const needsCode = error.kind === "code-needed";
        const isFirstTime = needsCode && this.#codeField.hidden;
        if (needsCode) this.#codeField.hidden = false;
        const text = needsCode ? "Invalid code. Enter the current code from your authenticator app" : error.message;
        this.#problem.textContent = isFirstTime ? "" : text;
        const field = needsCode ? this.#code : this.#password;
        field.select();
        field.focus();
    }
}
