// The account menu.

import {avatar} from "../components/avatar.js";
import {openMenu} from "../components/menu.js";
import {showError} from "../components/toasts.js";
import {loadDeferred} from "../core/deferred.js";
import {element} from "../core/dom.js";
import {linkTo, navigate} from "../core/route.js";
import {showConnectDialog} from "./connect-device.js";

/**
 * @param {Me} user
 * @param usage a description of the storage used
 */
export function openAccountMenu(user, usage, anchor) {
    const {username, display_name: name, email, administrator} = user;
    openMenu([
        element("div", {class: "entry"}, avatar(username, name, "large"), element("p", {},
            element("b", {}, name || username), element("small", {}, email || (name ? username : "")),
            element("small", {}, usage))),
        null,
        {text: "Settings", icon: "settings", run: () => navigate(linkTo("account"))},
        {text: "Storage", icon: "space", run: () => navigate(linkTo("storage"))},
        {text: "Connect a device", icon: "device", run: () => showConnectDialog(user).catch(showError)},
        ...administrator ? [{text: "Admin console", icon: "shield", run: () => navigate(linkTo("users"))}] : [],
        null,
        {text: "Sign out", icon: "sign-out", run: () => loadDeferred()
            .then(({signOutAfterDrafts}) => signOutAfterDrafts(username)).catch(error => showError(error, "Couldn’t sign out"))},
    ], anchor, "Account");
}
