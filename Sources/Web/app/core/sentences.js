// Puts display names into the server's sentences, which have unique names.

import {displayName} from "./display-names.js";

/** The actions whose `name` is that of a user or team. */
const accountActions = ["userChanged", "passwordReset", "memberAdded", "memberRemoved", "driveTransferred"];

/**
 * The user or team that an audit entry mentions, if any.
 *
 * @param {AuditEntry} entry
 */
export function mentionedIn({action, name, details}) {
    return accountActions.includes(action) ? name : details.user;
}

/** @param {AuditEntry} entry */
export function describeEntry(entry) {
    // A file's name may contain anything, but it comes before the user's.
    const before = accountActions.includes(entry.action) ? "“|: " : "” with |”, locked by ";
    return replaceName(entry.description, `.*(?:${before})`, mentionedIn(entry));
}

/** @param {Link} link */
export function whyInactive({detail, status, created_by: creator}) {
    // The name of a removed account may be somebody else's by now.
    const before = {"creator-disabled": "the account of ", "creator-lost-role": "^"}[status];
    return before ? replaceName(detail, before, creator) : detail;
}

function replaceName(text, before, name) {
    return text.replace(new RegExp(`(${before})([a-z0-9.-]+)`, "s"),
        (all, start, found) => found === name ? start + displayName(name) : all);
}
