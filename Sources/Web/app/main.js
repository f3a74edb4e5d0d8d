// Starts the page: signs somebody in, and then shows the place that the URL names.

import {onReauthenticationRequired, sessionEvents} from "./core/api.js";
import {button, element} from "./core/dom.js";
import {forgetEarlyAnswers} from "./core/early-answers.js";
import {reloadPage} from "./core/edges.js";
import {forgetUser, mayBeSignedIn, rememberedUser} from "./core/remembered.js";
import {currentRoute} from "./core/route.js";
import {currentUser, onUserChanged} from "./core/session.js";

const root = element("div", {class: "root"});
document.body.prepend(root);
let shell = null;
/** Uploads of somebody whose session has ended. They go on when the same user signs in here again. */
let suspended = null;

async function start() {
    if (isInvitation()) return welcome();
    const remembered = rememberedUser();
    const answer = remembered || mayBeSignedIn() ? currentUser() : null;
    if (!remembered) {
        const user = await answer;
        return user ? enter(user) : askToSignIn();
    }
    // The page doesn't wait to hear that nothing has changed. Its views report what fails.
    answer.then(user => { if (user) refresh(user, remembered); }, () => {});
    await enter(remembered);
}

/** Shows what has changed since the browser was last here. */
function refresh(user, remembered) {
    const isSame = user.username === remembered.username && user.administrator === remembered.administrator
        && user.drive.id === remembered.drive.id;
    if (isSame) shell?.showUse(user.drive);
    else reloadPage();
}

function isInvitation() {
    return currentRoute()[0] === "invitation";
}

async function welcome() {
    const {InvitationView} = await import("./views/invitation.js");
    const view = new InvitationView(currentRoute().slice(1));
    root.replaceChildren(view.element);
    view.focus();
}

async function enter(user) {
    const {Shell} = await import("./views/shell.js");
    const isSame = suspended?.username === user.username;
    if (!isSame) suspended?.stop();
    shell = new Shell(user, isSame ? suspended : null);
    suspended = null;
    root.replaceChildren(shell.element);
    shell.start();
}

async function askToSignIn() {
    leave();
    forgetUser();
    forgetEarlyAnswers();
    const {SignInView} = await import("./views/sign-in.js");
    const view = new SignInView(user => enter(user).catch(showFailure));
    root.replaceChildren(view.element);
    view.focus();
}

function leave() {
    if (shell) suspended = shell.close();
    shell = null;
}

/** Another tab has signed in or out. After a reload this one could not read the files that wait here. */
async function follow(username) {
    if (username === null && suspended) return;
    if (username === null && shell?.isUploading) return askToSignIn();
    if (username !== null && username === suspended?.username) {
        const user = await currentUser();
        if (user && !shell) return enter(user);
    }
    leave();
    suspended?.stop();
    suspended = null;
    reloadPage();
}

function showFailure(error) {
    const again = button("Try again", reloadPage, {kind: "primary"});
    root.replaceChildren(element("main", {class: "message whole"},
        element("h1", {}, "Holdfast can’t be shown"), element("p", {}, error.message), again));
}

sessionEvents.addEventListener("signed-out", () => { if (shell) askToSignIn().catch(showFailure); });
onReauthenticationRequired(async () => (await import("./accounts/password.js")).confirmPassword());
onUserChanged(username => follow(username).catch(showFailure));
// Invitations are not a part of what surrounds the other views.
const startedWithInvitation = isInvitation();
addEventListener("hashchange", () => {
    if (startedWithInvitation || isInvitation()) reloadPage();
});
// In a task of its own: the browser lays the page out when this script ends, and the early answers wait behind it.
setTimeout(() => start().catch(showFailure));
