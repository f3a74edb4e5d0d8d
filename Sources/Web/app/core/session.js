// Who is signed in. The session itself is in a cookie that scripts can't read.

import {Problem, send, sessionEvents} from "./api.js";
import {forgetFileNames, userKey, remember} from "./remembered.js";

/** The user, with their drive; null where the session has ended. */
export async function currentUser() {
    try {
        const user = await send("GET", "me");
        remember(user);
        return user;
    } catch (error) {
        if (error instanceof Problem && error.status === 401) return null;
        throw error;
    }
}

/** @param code from the user's app; the problem `code-needed` asks for it */
export async function signIn(username, password, code = null) {
    await send("POST", "sessions", {body: {username, password, code, label: deviceLabel()}});
    return currentUser();
}

/** Sets the password of a user who was invited, and signs them in. */
export async function acceptInvitation(username, token, password) {
    await send("POST", "invitations", {body: {username, token, password, label: deviceLabel()}});
    return currentUser();
}

/** @param profile `{display_name, email}` */
export function changeProfile(profile) {
    return send("PATCH", "me", {body: profile});
}

/** All other sessions end; with a code, this one too. */
export function changePassword(current, password, code = null) {
    return send("PUT", "me/password", {body: {current_password: current, password, code}});
}

/** Allows sensitive actions for ten minutes. */
export function reauthenticate(password, code = null) {
    return send("POST", "me/reauthenticate", {body: {password, code}});
}

export function hasSecondFactor() {
    return send("GET", "me/two-factor").then(answer => answer.enabled);
}

/** @returns `{secret, url}`; apps read the URL from a QR code */
export function proposeSecondFactor() {
    return send("POST", "me/two-factor");
}

/** @returns the recovery codes */
export function setSecondFactor(proof) {
    return send("PUT", "me/two-factor", {body: proof}).then(answer => answer.recovery_codes);
}

export function removeSecondFactor() {
    return send("DELETE", "me/two-factor");
}

export async function signOut() {
    await send("DELETE", "sessions/current");
    sessionEvents.dispatchEvent(new Event("signed-out"));
    forgetFileNames();
}

/** Calls back when another tab signs in or out, with the username or null. */
export function onUserChanged(callback) {
    addEventListener("storage", event => {
        if (event.key === userKey && event.newValue !== event.oldValue) callback(event.newValue);
    });
}

/** What users know the device by in the list of their sessions, such as "Firefox on Windows". */
function deviceLabel() {
    const agent = navigator.userAgent;
    const find = (names, usual) => names.find(([mark]) => agent.includes(mark))?.[1] ?? usual;
    const browser = find([["Edg/", "Edge"], ["Firefox/", "Firefox"], ["Chrome/", "Chrome"],
        ["Safari/", "Safari"]], "Browser");
    const system = find([["Android", "Android"], ["iPhone", "iPhone"], ["iPad", "iPad"],
        ["Windows", "Windows"], ["Mac OS", "Mac"], ["CrOS", "ChromeOS"], ["Linux", "Linux"]],
    "another system");
    return `${browser} on ${system}`;
}

/** Passwords must not cross a network in the clear. The own machine is no network. */
export function isConnectionSafe({protocol, hostname} = location) {
    return protocol === "https:" || /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
}
