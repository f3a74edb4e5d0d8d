// The account card for two-factor authentication.

import {startTwoFactorSetup, twoFactorStatus, disableTwoFactor, enableTwoFactor} from "../api/session.js";
import {copyField} from "../components/copy-field.js";
import {confirmAction, openResultDialog, showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {qrCode} from "../components/qr-code.js";
import {toast, showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";

/** @param {string | null} hint */
export function codeField(hint = null) {
    return field("Authentication code", "code",
        {required: true, maxlength: 64, autocomplete: "one-time-code", spellcheck: "false", hint});
}

export class TwoFactorCard {
    element = element("section", {class: "card"});
    isOn = false;

    async load() {
        const {enabled, required} = await twoFactorStatus();
        this.isOn = enabled;
        const text = this.isOn ? "On. Signing in requires your password and an authentication code."
            : "Off. Turn it on to require a code from an authenticator app when you sign in.";
        this.element.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Two-factor authentication"),
                !enabled ? button("Turn on", () => this.#turnOn())
                    : required ? button("Set up again", () => this.#turnOn())
                        : button("Turn off", () => this.#turnOff())),
            element("p", {class: "hint"}, text, required && " Your administrator requires it."));
    }

    async #turnOn() {
        if (await setUpTwoFactor()) await this.load();
    }

    async #turnOff() {
        const isConfirmed = await confirmAction("Turn off two-factor authentication?",
            "You will only need your password to sign in.", "Turn off");
        if (!isConfirmed) return;
        try {
            await disableTwoFactor();
            toast("Two-factor authentication is off");
            await this.load();
        } catch (error) {
            showError(error, "Couldn’t turn off two-factor authentication");
        }
    }
}

/** @returns whether it was turned on */
export async function setUpTwoFactor() {
    try {
        const {secret, url} = await startTwoFactorSetup();
        const codes = await showFormDialog({
            title: "Turn on two-factor authentication", action: "Turn on",
            content: [
                element("p", {}, "Scan this QR code with an authenticator app, such as Google Authenticator."),
                await qrCode(url, "QR code with the setup key below"),
                copyField("Setup key", secret),
                codeField("Enter the 6-digit code from the app"),
            ],
            save: values => enableTwoFactor({secret, code: values.code.trim()}),
        });
        if (codes) await showRecoveryCodes(codes);
        return codes !== null;
    } catch (error) {
        showError(error, "Couldn’t turn on two-factor authentication");
        return false;
    }
}

function showRecoveryCodes(codes) {
    const opened = openResultDialog("Your recovery codes", [
        element("p", {}, "If you lose your phone, you can use each code once to sign in."),
        element("ul", {class: "codes"}, codes.map(code => element("li", {}, code))),
        copyField("All codes", codes.join(" ")),
        element("p", {class: "hint"}, "Save them somewhere safe. They won’t be shown again."),
    ], {action: "I’ve saved them"});
    opened.dialog.querySelector(".copy-field button")?.focus();
    return opened.finished;
}
