// The button for single sign-on, on the pages that otherwise ask for a password.

import {beginSignOn, signInMethods} from "../api/session.js";
import {button, element} from "../core/dom.js";

/**
 * Wraps a password form. If there is a provider, its button appears above the form, which is folded away while
 * passwords are off.
 *
 * @param request the members of `POST /v1/sso/sign-ins`
 */
export function withProviderButton(form, request) {
    const methods = element("div", {class: "methods"}, form);
    // If this fails, the form reports the problem when it is used.
    signInMethods().then(({provider, passwords}) => {
        if (provider === null) return;
        const problem = element("p", {class: "problem", role: "alert", hidden: true});
        const begin = () => beginSignOn(request).then(url => location.assign(url),
            error => Object.assign(problem, {textContent: error.message, hidden: false}));
        const first = button(`Continue with ${provider}`, begin, {kind: "primary"});
        form.querySelector(".primary")?.classList.remove("primary");
        methods.prepend(first, problem, passwords ? element("p", {class: "hint"}, "or")
            : element("details", {}, element("summary", {}, "Administrator sign-in"), form));
        if (!passwords) first.focus();
    }, () => {});
    return methods;
}
