// The display names and faces of users and teams. The API's documents have only their unique names.

import {send, sessionEvents} from "../api/client.js";
import {avatar} from "../components/avatar.js";
import {element, visible} from "./dom.js";

const freshMilliseconds = 60_000;
const timeoutMilliseconds = 3_000;

/** `{title, isTeam, email}` by name. */
const accounts = new Map();
/** The latest lookup of each name: `{time, finished}`. */
const lookups = new Map();

sessionEvents.addEventListener("signed-out", () => [accounts, lookups].forEach(cache => cache.clear()));

/**
 * Saves the lookups for documents of users, teams or the directory.
 *
 * @param {Partial<DirectoryEntry & Omit<API.User, "email"> & Pick<API.Team, "members"> & {granted_by: string}>[]}
 * documents
 */
export function remember(documents) {
    for (const {username, name = username, display_name: title, kind, members, email, granted_by} of documents) {
        const known = accounts.get(name);
        // Only the directory's addresses are confirmed.
        accounts.set(name, {title, isTeam: known?.isTeam || kind === "team" || Boolean(members),
            email: kind ? email : known?.email});
        // A grant doesn't say whether it is a team's.
        if (!granted_by) lookups.set(name, {time: Date.now()});
    }
}

/** Never fails: a name that can't be looked up stands for itself. */
export function loadNames(names) {
    return Promise.all(names.filter(Boolean).map(name => {
        if (!(Date.now() - lookups.get(name)?.time < freshMilliseconds)) {
            const finished = send("GET", "directory", {query: {q: name, exact: true}, timeoutMilliseconds})
                .then(({results}) => remember(results), () => {});
            lookups.set(name, {time: Date.now(), finished});
        }
        return lookups.get(name).finished;
    }));
}

export function displayName(name) {
    return accounts.get(name)?.title || name;
}

export function isTeam(name) {
    return accounts.get(name)?.isTeam ?? false;
}

/** Anybody can choose any display name, so this adds the unique one. Use it where a user decides whom to trust. */
export function fullName(name) {
    return displayName(name) === name ? name : `${displayName(name)} (${name})`;
}

/** The line below a display name, which its owner can't choose. */
export function identityOf(name) {
    return [isTeam(name) && "Team", name, accounts.get(name)?.email].filter(Boolean).join(" · ");
}

/**
 * An element with `describe(name)`, which it updates after the lookup.
 *
 * @param {string} name
 */
export function nameOf(name, describe = displayName) {
    const node = element("span", {title: name, dir: "auto"}, describe(name));
    loadNames([name]).then(() => { node.textContent = visible(describe(name)); });
    return node;
}

/** @param size "small" or "large" */
export function faceOf(name, size = "") {
    const draw = () => avatar(name, displayName(name), isTeam(name) ? `team ${size}` : size);
    const node = draw();
    loadNames([name]).then(() => {
        node.classList.toggle("team", isTeam(name));
        node.dataset.initials = draw().dataset.initials;
    });
    return node;
}

export function faceAndName(name, describe) {
    return element("span", {class: "named-face"}, faceOf(name, "small"), nameOf(name, describe));
}
