// What this browser knows of the user before the server has said anything.

/** All tabs see this key. It saves a request to find out that nobody is signed in. */
export const userKey = "holdfast.user";
/** What the server last said of the user. */
const profileKey = "holdfast.profile";
/** The names of files that were chosen and not sent, and of those whose upload has begun. */
export const unsentKey = "holdfast.unsent";
export const uploadsKey = "holdfast.uploads";

/**
 * Says the same to the pages of all edges of this host. They share cookies, and so the session, but each port has a
 * storage of its own.
 */
const mark = "holdfast-signed-in=yes";
const markFields = "; Path=/ui/; SameSite=Strict; Max-Age=";
const markSeconds = 365 * 86_400;

export function mayBeSignedIn() {
    return localStorage.getItem(userKey) !== null || document.cookie.split("; ").includes(mark);
}

/** The user as they were when this browser was last here; null if somebody may have to sign in. */
export function rememberedUser() {
    try {
        const user = JSON.parse(localStorage.getItem(profileKey));
        return user?.username === localStorage.getItem(userKey) ? user : null;
    } catch {
        return null;
    }
}

export function remember(user) {
    localStorage.setItem(userKey, user.username);
    localStorage.setItem(profileKey, JSON.stringify(user));
    document.cookie = mark + markFields + markSeconds;
}

export function forgetUser() {
    localStorage.removeItem(userKey);
    localStorage.removeItem(profileKey);
    document.cookie = `${mark}${markFields}0`;
}

/** The next user at this browser must not learn them. They stay if the session only expires. */
export function forgetFileNames() {
    localStorage.removeItem(unsentKey);
    localStorage.removeItem(uploadsKey);
}
