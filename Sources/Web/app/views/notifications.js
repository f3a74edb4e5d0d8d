// The user's notifications. Seeing them marks them as read.

import {visitProvider} from "../accounts/sign-on.js";
import {markRead} from "../api/sharing.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {titleOfRoot} from "../core/locations.js";
import {faceOf, fullName, nameOf} from "../core/display-names.js";
import {linkTo, linkToFile} from "../core/route.js";
import {causeOf, damageOf, rewindButton} from "../files/mass-changes.js";

const listFormat = new Intl.ListFormat("en");

/** @typedef {import("../files/mass-changes.js").MassChange} MassChange */

/**
 * For each kind: the parts of its sentence around `item`, a link, and an icon if no user's face fits.
 *
 * @type {Record<InboxEntry["kind"] | "addedBySystem",
 *     {icon?: string, text(parts: {who: Child, item: Node, count: number, notification: InboxEntry}): Children}>}
 */
const kinds = {
    shared: {text: ({who, item}) => [who, " shared ", item, " with you"]},
    filesReceived: {icon: "request", text: ({item, count}) => [`${format.count(count, "file")} arrived in `, item]},
    addedToTeam: {text: ({who, item}) => [who, " gave you access to the team drive ", item]},
    addedBySystem: {icon: "teams", text: ({item}) => ["You were added to the team drive ", item]},
    teamJoined: {text: ({who, item}) => [who, " gave themselves access to the team drive ", item]},
    memberAdded: {text: ({who, item, notification: {name}}) => [who, ` gave ${name} a role in your team `, item]},
    passwordReset: {text: ({who}) => [who, " reset your password"]},
    twoFactorReset: {text: ({who}) => [who, " reset your two-factor authentication"]},
    emailChanged: {text: ({who}) => [who, " changed your email address"]},
    passwordRecovered: {icon: "key", text: () => "Your password was reset with a link from an email"},
    configChanged: {icon: "settings", text: ({notification}) => `The server’s settings for “${notification.name}” were changed`},
    identityLinked: {icon: "key", text: () => "Your account was linked to single sign-on"},
    identityUnlinked: {text: ({who}) => [who, " unlinked your account from single sign-on"]},
    signInDue: {icon: "clock", text: ({notification}) =>
        `Sign in again by ${format.fullDate(/** @type {string} */ (notification.deadline))}, `
            + "or your devices, keys and links will be suspended"},
    suspended: {icon: "block", text: () => "Your devices, keys and links were suspended until you signed in again"},
    massChange: {icon: "rewind", text: ({notification}) => element("b", {}, damageOf(/** @type {MassChange} */ (notification)))},
    fileQuarantined: {icon: "warning", text: ({item}) => ["A virus was found in a version of ", item, ", which is now blocked"]},
    virusFound: {icon: "warning", text: ({notification}) => [element("b", {}, notification.name),
        " was found in a file, which is now in ", element("a", {href: linkTo("quarantine")}, "quarantine")]},
    fileBlocked: {icon: "block", text: ({item}) =>
        [item, " couldn’t be scanned for viruses, and is blocked. The administrators were asked to release it"]},
    releaseNeeded: {icon: "block", text: ({notification}) => [`A file in the drive “${notification.name}” couldn’t be scanned for viruses. `,
        "It is blocked until you release it from ", element("a", {href: linkTo("quarantine")}, "quarantine")]},
    fileReleased: {icon: "check", text: ({item}) => ["An administrator released ", item, ", so it can be opened"]},
    fileDamaged: {icon: "warning", text: ({item}) => [item, " doesn’t have the content that was uploaded. Upload it again"]},
    webhookDisabled: {icon: "warning", text: ({notification}) =>
        ["Your ", element("a", {href: linkTo("account", "webhooks")}, "webhook"), ` to ${notification.name} was disabled`]},
    webhookDeleted: {icon: "warning", text: ({notification}) =>
        `Your webhook to ${notification.name} lost access to its folder, and was deleted`},
};

export class NotificationsView {
    element;
    #received;
    #list = element("ul", {class: "plain-list"});
    #message = element("div", {class: "message"});
    /** The IDs of those that were unread during this visit. They stay highlighted. */
    #new = new Set();
    /** @type {string | null} */
    #shown = null;
    #lifetime = new AbortController();

    /** @param {Context} context */
    constructor({received}) {
        const {signal} = this.#lifetime;
        this.#received = received;
        this.element = element("div", {class: "view notifications"},
            element("header", {class: "top"}, element("h1", {tabindex: -1}, "Notifications")),
            element("div", {class: "cards"}, this.#list), this.#message);
        received.addEventListener("change", () => this.#show(), {signal});
        document.addEventListener("visibilitychange", () => this.#show(), {signal});
    }

    open() {
        return this.#received.refresh();
    }

    close() {
        this.#lifetime.abort();
    }

    #show() {
        const {notifications, isLoaded} = this.#received;
        if (!isLoaded || document.hidden) return;
        const unread = notifications.filter(({read}) => !read);
        for (const {id} of unread) this.#new.add(id);
        // If this fails they stay unread, and the next visit tries again.
        if (unread.length > 0) markRead(unread).then(() => this.#received.refresh()).catch(() => {});
        // Rebuilding the list would take the focus from its buttons.
        const shown = notifications.map(({id, time, share_state: state}) => [id, time, state]).join();
        if (shown === this.#shown) return;
        this.#shown = shown;
        const hadFocus = this.#list.contains(document.activeElement);
        this.#list.replaceChildren(...notifications.map(notification => this.#createRow(notification)));
        if (hadFocus) this.element.querySelector("h1")?.focus();
        this.#message.replaceChildren(...(notifications.length > 0 ? [] : [icon("bell"),
            element("h2", {}, "No notifications"),
            element("p", {}, "When someone shares with you or sends you files, it appears here.")]));
    }

    /** @param {InboxEntry} notification */
    #createRow(notification) {
        const {id, kind, file_id: fileID, name, actors, count, time, share_state: state} = notification;
        const {icon: symbol, text} = kinds[kind === "addedToTeam" && actors[0] === "system" ? "addedBySystem" : kind];
        const isWarning = kind === "massChange";
        const file = {id: fileID, name};
        // Uploaders can't open their folder.
        const isUploader = this.#received.shares.some(share => share.id === fileID && share.role === "uploader");
        const item = element("a", {href: isUploader ? linkTo("shared") : linkToFile(file)},
            kind === "memberAdded" ? titleOfRoot(fileID.split(":")[0])
                : ["addedToTeam", "teamJoined"].includes(kind) ? titleOfRoot(name) : name);
        const who = !symbol && element("b", {}, listFormat.formatToParts(actors)
            .map(({type, value}) => type === "element" ? nameOf(value, fullName) : value));
        const details = [
            format.date(time),
            kind === "filesReceived" && actors.length > 0
                && `${count > actors.length && actors.length > 2 ? "Latest from" : "From"} `
                    + listFormat.format(actors.map(sender => `${sender} (guest)`)),
            {pending: "Accept to get it in your sync clients", accepted: "Accepted", declined: "Declined"}[state],
        ];
        const answer = (text, answered, options) => button(text, () => this.#received.answer([file], answered),
            {"aria-label": `${text} “${name}”`, ...options});
        const isNew = this.#new.has(id);
        return element("li", {class: isNew && "new"},
            symbol ? element("span", {class: `avatar large ${isWarning ? "alarm" : "soft"}`}, icon(symbol))
                : faceOf(actors[0], "large"),
            element("div", {}, isNew && element("span", {class: "visually-hidden"}, "New: "),
                element("p", {}, text({who, item, count, notification})),
                element("small", {}, isWarning ? causeOf(/** @type {MassChange} */ (notification))
                    : details.filter(Boolean).join(" · "))),
            isWarning && element("span", {class: "answers"},
                    rewindButton(/** @type {MassChange} */ (notification), this.#received)),
            kind === "signInDue" && element("span", {class: "answers"}, button("Sign in", visitProvider)),
            state === "pending" && element("span", {class: "answers"},
                answer("Decline", "declined"), answer("Accept", "accepted", {kind: "primary"})));
    }
}
