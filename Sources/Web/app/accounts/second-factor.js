// The card with the second factor: codes from an app, which the user needs besides the password.

import {proposeSecondFactor, hasSecondFactor, removeSecondFactor, setSecondFactor} from "../core/session.js";
import {button, element} from "../core/dom.js";
import {copyField} from "../parts/copy-field.js";
import {ask, askForm, openDialog} from "../parts/dialog.js";
import {field} from "../parts/form.js";
import {notify, report} from "../parts/notices.js";
import {qrCode} from "../parts/qr-code.js";

export function codeField(hint = null) {
    return field("Code from your app", "code",
        {required: true, maxlength: 64, autocomplete: "one-time-code", spellcheck: "false", hint});
}

export class SecondFactorCard {
    element = element("section", {class: "card"});
    isOn = false;

    async load() {
        this.isOn = await hasSecondFactor();
        const text = this.isOn ? "On. Signing in takes your password and a code from your app."
            : "Off. With it, nobody can sign in who knows only your password.";
        this.element.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Second factor"),
                this.isOn ? button("Turn off", () => this.#turnOff()) : button("Turn on", () => this.#turnOn())),
            element("p", {class: "hint"}, text));
    }

    async #turnOn() {
        try {
            const {secret, url} = await proposeSecondFactor();
            const codes = await askForm({
                title: "Turn on the second factor", action: "Turn on",
                content: [
                    element("p", {}, "Scan this with an app for codes, such as Aegis or Google Authenticator."),
                    qrCode(url, "QR code with the secret below"),
                    copyField("Secret", secret),
                    codeField("The app shows it now"),
                ],
                save: values => setSecondFactor({secret, code: values.code.trim()}),
            });
            if (codes) await showRecoveryCodes(codes);
            await this.load();
        } catch (error) {
            report(error, "The second factor is still off");
        }
    }

    async #turnOff() {
        const answer = await ask("Turn off the second factor?",
            element("p", {}, "Then your password alone is enough to sign in."), [
                {text: "Cancel", outcome: null},
                {text: "Turn off", outcome: "off", kind: "primary danger"},
            ]);
        if (answer !== "off") return;
        try {
            await removeSecondFactor();
            notify("The second factor is off");
            await this.load();
        } catch (error) {
            report(error, "Couldn’t turn off two-factor authentication");
        }
    }
}

function showRecoveryCodes(codes) {
    const opened = openDialog({
        title: "Your recovery codes",
        content: element("div", {class: "made"},
            element("p", {}, "Each of them signs you in once if you lose your phone."),
            element("ul", {class: "codes"}, codes.map(code => element("li", {}, code))),
            copyField("All codes", codes.join(" ")),
            element("p", {class: "hint"}, "Keep them in a safe place now. Nobody can see them again.")),
        buttons: [button("I have kept them", () => opened.close(null), {kind: "primary"})],
        isLasting: true,
    });
    opened.dialog.querySelector(".copy-field button").focus();
    return opened.finished;
}
