// The account card for email: confirming the address, and choosing what is sent.

import {mailPreferences, requestConfirmation, updateMailPreferences} from "../api/mail.js";
import {checkbox} from "../components/form.js";
import {toast, showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";

const topics = {
    shares: "Shares that I haven’t seen yet",
    files: "Files that arrive through my file requests",
    sign_ins: "New sign-ins to my account",
    health: "Problems of the cluster",
};

export class MailCard {
    element = element("section", {class: "card", hidden: true});
    isAvailable = false;
    /** @type {Promise<unknown>} Changes are saved one after the other, so that none overwrites another. */
    #saving = Promise.resolve();

    /** @param {Me} user */
    async load({email, email_confirmed: isConfirmed, administrator, may_have_password: hasPassword}) {
        const preferences = await mailPreferences();
        this.isAvailable = preferences.available;
        this.element.hidden = !preferences.available;
        const purpose = hasPassword ? "to get email, and to be able to reset your password" : "to get email";
        const text = isConfirmed ? `Sent to ${email}. Changes to your password and security settings are always sent.`
            : email ? `Confirm ${email} ${purpose}.` : `Add an address to your profile ${purpose}.`;
        const names = Object.keys(topics).filter(name => isConfirmed && (administrator || name !== "health"));
        this.element.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Email notifications"),
                email && !isConfirmed ? button("Send confirmation", () => this.confirm(email)) : null),
            element("p", {class: "hint"}, text),
            element("div", {onchange: ({target}) => this.#save(target)},
                names.map(name => checkbox(topics[name], name, preferences[name]))));
    }

    async confirm(email) {
        try {
            await requestConfirmation();
            toast(`Open the link that we’re sending to ${email}`);
        } catch (error) {
            showError(error, "Couldn’t send the confirmation");
        }
    }

    #save(input) {
        const {name, checked} = input;
        this.#saving = this.#saving.then(() => updateMailPreferences({[name]: checked})).catch(error => {
            input.checked = !checked;
            showError(error, "Couldn’t save the setting");
        });
    }
}
