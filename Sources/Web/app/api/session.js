// API calls for the session and the user's own account. The session token is in an HttpOnly cookie.

import {clearFileNames, userKey, cacheUser} from "../core/storage.js";
import {Problem, send, sessionEvents} from "./client.js";

/** Returns the user and their drive, or null if the session has expired. */
export async function currentUser() {
    try {
        const user = /** @type {Me} */ (await send("GET", "me"));
        cacheUser(user);
        return user;
    } catch (error) {
        if (error instanceof Problem && error.status === 401) return null;
        throw error;
    }
}

/** @param {string | null} code the authentication code, required after the problem `code-needed` */
export async function signIn(username, password, code = null) {
    await send("POST", "sessions", {body: {username, password, code, label: deviceLabel()}});
    return currentUser();
}

/** Sets an invited user's password and signs them in. */
export async function acceptInvitation(username, token, password) {
    await send("POST", "invitations", {body: {username, token, password, label: deviceLabel()}});
    return currentUser();
}

/** @param profile `{display_name, email}` */
export function updateProfile(profile) {
    return send("PATCH", "me", {body: profile});
}

/**
 * Revokes all other sessions, and with two-factor authentication this one too.
 *
 * @param {string | null} code
 */
export function changePassword(current, password, code = null) {
    return send("PUT", "me/password", {body: {current_password: current, password, code}});
}

/**
 * Allows sensitive actions for ten minutes.
 *
 * @param {string | null} code
 */
export function reauthenticate(password, code = null) {
    return send("POST", "me/reauthenticate", {body: {password, code}});
}

/** @returns `{provider, passwords, recent_sign_in}` */
export function signInMethods() {
    return send("GET", "sso");
}

/** @returns the URL at which the user signs in at the provider */
export function beginSignOn(request) {
    return send("POST", "sso/sign-ins", {body: {...request, label: deviceLabel()}}).then(response => response.url);
}

/**
 * Like `beginSignOn`, for a signed-in user. Without a route, the browser ends on a page that says to close it.
 *
 * @param {string | null} route
 */
export function beginConfirmation(route = null) {
    return send("POST", "me/sso", {body: {route}}).then(response => response.url);
}

/** @returns `{enabled, required}` */
export function twoFactorStatus() {
    return send("GET", "me/two-factor");
}

/** @returns `{secret, url}`, with the URL for the QR code */
export function startTwoFactorSetup() {
    return send("POST", "me/two-factor");
}

/** @returns the recovery codes */
export function enableTwoFactor(proof) {
    return send("PUT", "me/two-factor", {body: proof}).then(response => response.recovery_codes);
}

export function disableTwoFactor() {
    return send("DELETE", "me/two-factor");
}

/** @param cleanUp runs before other tabs learn of the sign-out */
export async function signOut(cleanUp = () => {}) {
    await send("DELETE", "sessions/current");
    cleanUp();
    sessionEvents.dispatchEvent(new Event("signed-out"));
    clearFileNames();
}

/** Calls back when another tab signs in or out, with the username or null. */
export function onUserChanged(callback) {
    addEventListener("storage", event => {
        if (event.key === userKey && event.newValue !== event.oldValue) callback(event.newValue);
    });
}

/** The session's name in the list of devices, such as "Firefox on Windows". */
function deviceLabel() {
    const agent = navigator.userAgent;
    const find = (names, fallback) => names.find(([token]) => agent.includes(token))?.[1] ?? fallback;
    const browser = find([["Edg/", "Edge"], ["Firefox/", "Firefox"], ["Chrome/", "Chrome"],
        ["Safari/", "Safari"]], "Browser");
    const system = find([["Android", "Android"], ["iPhone", "iPhone"], ["iPad", "iPad"],
        ["Windows", "Windows"], ["Mac OS", "Mac"], ["CrOS", "ChromeOS"], ["Linux", "Linux"]],
    "unknown device");
    return `${browser} on ${system}`;
}

/** Whether passwords can be sent safely: over HTTPS or loopback. */
export function isConnectionSecure({protocol, hostname} = location) {
    return protocol === "https:" || /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
}
