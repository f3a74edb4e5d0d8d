// The page for users who have to set up two-factor authentication before they continue.

import {setUpTwoFactor} from "../accounts/two-factor.js";
import {brandHeading} from "../components/brand.js";
import {showError} from "../components/toasts.js";
import {button, element} from "../core/dom.js";
import {userKey} from "../core/storage.js";
import {signOutAfterDrafts} from "../editing/drive-editor.js";

export function twoFactorSetupPage(onFinished) {
    const start = async () => { if (await setUpTwoFactor()) onFinished(); };
    const leave = () => signOutAfterDrafts(localStorage.getItem(userKey))
        .then(isSignedOut => isSignedOut && onFinished(), error => showError(error, "Couldn’t sign out"));
    return element("main", {class: "sign-in"}, element("div", {class: "card"},
        brandHeading("Protect your account"),
        element("form", {},
            element("p", {}, "Your administrator requires two-factor authentication. "
                + "You will need an authenticator app on your phone."),
            button("Set up two-factor authentication", start, {kind: "primary"}), button("Sign out", leave))));
}
