// The web app's entry point: signs the user in, and shows the view that the URL names.

import {onReauthenticationRequired, sessionEvents} from "./api/client.js";
import {reloadPage} from "./api/edges.js";
import {clearPrefetched} from "./api/prefetch.js";
import {currentUser, onUserChanged} from "./api/session.js";
import {loadDeferred} from "./core/deferred.js";
import {button, element} from "./core/dom.js";
import {currentRoute} from "./core/route.js";
import {clearCachedUser, mayBeSignedIn, cachedUser} from "./core/storage.js";
import {Shell} from "./views/shell.js";
import {SignInView} from "./views/sign-in.js";

const root = element("div", {class: "root"});
document.body.prepend(root);
// While an input method composes text, Enter picks a candidate and Escape drops it, so no handler may see those keys.
// Safari ends the composition before the last key's event, which only the code 229 identifies.
addEventListener("keydown", event => {
    if (!event.isComposing && event.keyCode !== 229) return;
    event.stopPropagation();
    // The browser itself would close the dialog around the field.
    if (event.key === "Escape") event.preventDefault();
}, {capture: true});
let shell = null;
/** The upload queue of an expired session. It resumes when the same user signs in again in this tab. */
let suspended = null;

async function start() {
    if (standaloneView()) return showStandalone();
    const cached = cachedUser();
    const pending = cached || mayBeSignedIn() ? currentUser() : null;
    if (!cached) {
        const user = await pending;
        return user ? showShell(user) : showSignIn();
    }
    // Render from the cached profile without waiting for the response. Views report their own errors.
    pending?.then(user => { if (user) refresh(user, cached); }, () => {});
    await showShell(cached);
}

/**
 * Applies the differences between the cached profile and the current one.
 *
 * @param {Me} user
 */
function refresh(user, cached) {
    const isSame = user.username === cached.username && user.administrator === cached.administrator
        && user.drive.id === cached.drive.id && !user.needs_two_factor === !cached.needs_two_factor;
    if (isSame) shell?.showUser(user);
    else reloadPage();
}

/** The name of the current route's view, if that needs no session. */
function standaloneView() {
    return new Map([["invitation", "InvitationView"], ["reset", "PasswordResetView"]]).get(currentRoute()[0]);
}

async function showStandalone() {
    const View = (await loadDeferred())[/** @type {string} */ (standaloneView())];
    const view = new View(currentRoute().slice(1));
    root.replaceChildren(view.element);
    view.focus();
}

/** @param {Me} user */
async function showShell(user) {
    if (user.needs_two_factor) {
        return root.replaceChildren((await loadDeferred()).twoFactorSetupPage(restart));
    }
    const isSame = suspended?.username === user.username;
    if (!isSame) suspended?.stop();
    shell = new Shell(user, isSame ? suspended : null);
    suspended = null;
    root.replaceChildren(shell.element);
    shell.start();
}

async function showSignIn() {
    closeShell();
    clearCachedUser();
    clearPrefetched();
    const view = new SignInView(user => showShell(user).catch(showFailure));
    root.replaceChildren(view.element);
    view.focus();
}

/** Shows the page that fits the session, after its permissions have changed. Uploads resume afterwards. */
function restart() {
    closeShell();
    currentUser().then(user => user ? showShell(user) : showSignIn()).catch(showFailure);
}

function closeShell() {
    if (shell) suspended = shell.close();
    shell = null;
}

/** Follows a sign-in or sign-out in another tab. Avoids reloading during uploads, which would lose the files. */
async function switchUser(username) {
    if (username === null && suspended) return;
    if (username === null && shell?.isUploading) return showSignIn();
    if (username !== null && username === suspended?.username) {
        const user = await currentUser();
        if (user && !shell) return showShell(user);
    }
    closeShell();
    suspended?.stop();
    suspended = null;
    reloadPage();
}

function showFailure(error) {
    const retry = button("Try again", reloadPage, {kind: "primary"});
    root.replaceChildren(element("main", {class: "message full-page"},
        element("h1", {}, "Couldn’t load Holdfast"), element("p", {}, error.message), retry));
}

sessionEvents.addEventListener("signed-out", () => { if (shell) showSignIn().catch(showFailure); });
sessionEvents.addEventListener("two-factor-required", () => { if (shell) restart(); });
onReauthenticationRequired(async () => (await loadDeferred()).confirmPassword());
onUserChanged(username => switchUser(username).catch(showFailure));
// Standalone views are outside the shell, so entering or leaving one reloads the app.
const startedStandalone = standaloneView();
addEventListener("hashchange", () => {
    if (startedStandalone || standaloneView()) reloadPage();
});
// Start in a separate task. Otherwise the prefetched responses would wait for the layout that follows this script.
setTimeout(() => start().catch(showFailure));
