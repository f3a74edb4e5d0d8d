// API calls for email.

import {send} from "./client.js";

/** @returns `{available, shares, files, sign_ins, health}` */
export function mailPreferences() {
    return send("GET", "me/mail");
}

export function updateMailPreferences(changes) {
    return send("PATCH", "me/mail", {body: changes});
}

export function requestConfirmation() {
    return send("POST", "me/email-confirmation");
}

export function confirmEmail(token) {
    return send("PUT", "me/email-confirmation", {body: {token}});
}

/** @param username a username or an email address */
export function requestPasswordReset(username) {
    return send("POST", "password-reset", {body: {username}});
}

export function resetPassword(username, token, password) {
    return send("PUT", "password-reset", {body: {username, token, password}});
}

/** @param {Item} file @param {{id: string}} link */
export function mailLink(file, link, addresses) {
    return send("POST", `files/${file.id}/links/${link.id}/mail`, {body: {to: addresses}});
}
