// Single sign-on for a user who is signed in: linking their identity, and signing in at the provider again.

import {beginConfirmation, signInMethods} from "../api/session.js";
import {confirmAction, openDialog} from "../components/dialog.js";
import {showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";

const pollMilliseconds = 1_000;

/**
 * Has the user sign in at the provider before a sensitive action. That happens in a new tab, so that this one keeps its
 * uploads and what has been typed.
 *
 * @returns false if the user cancels
 */
export async function confirmAtProvider() {
    const {provider} = await signInMethods();
    const problem = element("p", {class: "problem", role: "alert"});
    const begin = async () => {
        // Browsers allow a new tab only during the click.
        const tab = open();
        if (!tab) return void (problem.textContent = "Allow pop-ups for this site, and try again");
        tab.opener = null;
        try {
            tab.location = await beginConfirmation();
        } catch (error) {
            tab.close();
            problem.textContent = error.message;
        }
    };
    const action = button(`Continue with ${provider ?? "single sign-on"}`, begin, {kind: "primary"});
    const opened = openDialog({
        title: "Confirm that it’s you",
        content: [element("p", {}, "This is a sensitive action. Sign in again in a new tab, and then return here."), problem],
        buttons: [button("Cancel", () => opened.close(null)), action],
    });
    action.focus();
    const timer = setInterval(() => signInMethods().then(({recent_sign_in: isRecent}) => {
        if (isRecent) opened.close(true);
    }, () => {}), pollMilliseconds);
    const isConfirmed = await opened.finished;
    clearInterval(timer);
    return isConfirmed === true;
}

/** Leaves for the provider, and returns to the settings. This links an identity, or postpones a suspension. */
export function visitProvider() {
    return beginConfirmation("account").then(url => location.assign(url), error => showError(error, "Couldn’t sign in"));
}

export class SignOnCard {
    element = element("section", {class: "card", hidden: true});

    /** @param {Me} user */
    async load({sso: isLinked, administrator}) {
        const {provider} = await signInMethods();
        this.element.hidden = provider === null;
        if (provider === null) return;
        const link = async () => {
            const text = administrator ? "As an administrator, you keep your password."
                : "Your password and two-factor authentication will be removed. WebDAV then needs an app password.";
            if (await confirmAction(`Link your account to ${provider}?`, text, "Link", "primary")) await visitProvider();
        };
        this.element.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Single sign-on"), !isLinked && button("Link account", link)),
            element("p", {class: "hint"}, isLinked ? `Linked. You sign in with ${provider}.`
                : `Link your account to sign in with ${provider}.`));
    }
}
