// What the browser stores about the user between visits.

/** The signed-in username. All tabs watch it, and its absence saves a request when signed out. */
export const userKey = "holdfast.user";
/** The last response of `/v1/me`. */
const profileKey = "holdfast.profile";
/** The names of files that weren't uploaded, and of files whose upload has started. */
export const unsentKey = "holdfast.unsent";
export const uploadsKey = "holdfast.uploads";
/** The titles of team drives, for the first view after a reload. */
export const drivesKey = "holdfast.drives";

/** Signals a session to the other edges on this host, which share cookies but not localStorage. */
const cookie = "holdfast-signed-in=yes";
const cookieAttributes = "; Path=/ui/; SameSite=Strict; Max-Age=";
const cookieSeconds = 365 * 86_400;

export function mayBeSignedIn() {
    return localStorage.getItem(userKey) !== null || document.cookie.split("; ").includes(cookie);
}

/** The cached profile, or null if the user may have to sign in. */
export function cachedUser() {
    try {
        const user = JSON.parse(localStorage.getItem(profileKey) ?? "null");
        return user?.username === localStorage.getItem(userKey) ? user : null;
    } catch {
        return null;
    }
}

/** @param {Me} user */
export function cacheUser(user) {
    localStorage.setItem(userKey, user.username);
    localStorage.setItem(profileKey, JSON.stringify(user));
    document.cookie = cookie + cookieAttributes + cookieSeconds;
}

export function clearCachedUser() {
    localStorage.removeItem(userKey);
    localStorage.removeItem(profileKey);
    localStorage.removeItem(drivesKey);
    document.cookie = `${cookie}${cookieAttributes}0`;
}

/** Hides file names from the browser's next user. Called on sign-out, but not when a session expires. */
export function clearFileNames() {
    localStorage.removeItem(unsentKey);
    localStorage.removeItem(uploadsKey);
}
