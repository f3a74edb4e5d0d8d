// The user's account: the use of space, how they sign in, access keys, and the devices that are signed in.

import {AccessKeyCard} from "../accounts/access-keys.js";
import {createAppPassword} from "../accounts/app-password.js";
import {askForPassword} from "../accounts/password.js";
import {askForProfile} from "../accounts/profile.js";
import {SecondFactorCard} from "../accounts/second-factor.js";
import {send} from "../core/api.js";
import {button, element, icon, iconButton} from "../core/dom.js";
import * as format from "../core/format.js";
import {titleOfRole} from "../core/roles.js";
import {currentUser, signOut} from "../core/session.js";
import {notify, report} from "../parts/notices.js";

export class AccountView {
    element;
    #profile = element("section", {class: "card user"});
    #space = element("section", {class: "card"});
    #uploads = element("section", {class: "card", hidden: true});
    #sessions = element("section", {class: "card"});
    #keys;
    #factor = new SecondFactorCard();
    #user;
    #refresh;

    constructor({user, refresh}) {
        this.#user = user;
        this.#refresh = refresh;
        this.#keys = new AccessKeyCard(user);
        this.element = element("div", {class: "view account"},
            element("header", {class: "top"}, element("h1", {}, "Account")),
            element("div", {class: "cards"},
                this.#profile, this.#space, this.#uploads, this.#factor.element, this.#sessions,
                this.#keys.element));
        this.#showUser();
        this.showUse(user.drive);
    }

    async open() {
        const user = await currentUser();
        if (!user) return;
        this.#user = user;
        this.#showUser();
        this.showUse(user.drive);
        await Promise.all([this.#loadSessions(), this.#loadUploads(), this.#keys.load(), this.#factor.load()]);
    }

    close() {}

    #showUser() {
        const {username, display_name: name, email, administrator} = this.#user;
        const details = [email, administrator && "Administrator"].filter(Boolean).join(" · ");
        this.#profile.replaceChildren(
            element("span", {class: "initial", "aria-hidden": "true"}, initialOf(name || username)),
            element("div", {}, element("h2", {}, name || username),
                element("p", {}, name ? username : "", name && details ? " · " : "", details)),
            iconButton("rename", "Edit profile", () => this.#changeProfile()),
            button("Change password", () => this.#changePassword(), {icon: "key"}),
            button("Sign out", () => signOut().catch(error => report(error, "You are still signed in")),
                {icon: "sign-out"}));
    }

    async #changeProfile() {
        if (await askForProfile(this.#user)) await this.#refresh();
    }

    async #changePassword() {
        if (await askForPassword(this.#user, {needsCode: this.#factor.isOn})) await this.#refresh();
    }

    showUse(drive) {
        const parts = [
            {key: "files", title: "Files", bytes: drive.file_bytes},
            {key: "versions", title: "Older versions", bytes: drive.version_bytes},
            {key: "trash", title: "Trash", bytes: drive.trash_bytes},
            ...[
                {key: "buckets", title: "Buckets", bytes: drive.bucket_bytes},
                {key: "unfinished", title: "Unfinished uploads", bytes: drive.upload_bytes},
            ].filter(({bytes}) => Number(bytes) > 0),
        ];
        const used = parts.reduce((sum, {bytes}) => sum + Number(bytes), 0);
        const quota = drive.quota_bytes === null ? null : Number(drive.quota_bytes);
        const whole = Math.max(used, quota ?? 0, 1);
        const bar = element("div", {class: "space-bar", "aria-hidden": "true"}, parts.map(({key, bytes}) => {
            const piece = element("span", {class: key});
            piece.style.width = `${Number(bytes) / whole * 100}%`;
            return piece;
        }));
        this.#space.replaceChildren(
            element("h2", {}, "Space"),
            element("p", {}, quota === null ? `${format.size(used)} in use`
                : `${format.size(drive.file_bytes)} of ${format.size(quota)} in use by files`),
            bar,
            element("dl", {class: "legend"}, parts.map(({key, title, bytes}) => element("div", {class: key},
                element("dt", {}, title), element("dd", {}, format.size(bytes))))),
            element("p", {class: "hint"},
                `${format.count(drive.files, "file")} in ${format.count(drive.folders, "folder")}. `
                + "Versions and trash are kept for 30 days and make room when it is needed."));
    }

    /** Lists everybody's unfinished uploads to the drive, since they count against its quota. */
    async #loadUploads() {
        const {uploads} = await send("GET", `uploads?drive=${this.#user.username}`);
        this.#uploads.hidden = uploads.length === 0;
        this.#uploads.replaceChildren(...uploads.length === 0 ? [] : [
            element("h2", {}, "Unfinished uploads"),
            element("ul", {class: "plain-list"}, uploads.map(upload => element("li", {},
                element("div", {}, element("strong", {}, upload.name), element("small", {},
                    `${format.size(upload.size)} · ${upload.username} · ${format.fullDate(upload.created_at)}`)),
                button("Cancel", () => this.#cancel(upload), {"aria-label": `Cancel the upload of ${upload.name}`})))),
        ]);
    }

    async #cancel(upload) {
        try {
            await send("DELETE", `uploads/${upload.id}`);
            await this.open();
        } catch (error) {
            report(error, `Couldn’t cancel the upload of “${upload.name}”`);
        }
    }

    async #loadSessions() {
        const {sessions} = await send("GET", "sessions");
        const rows = sessions
            .toSorted((one, two) => two.current - one.current || (one.last_used_at < two.last_used_at ? 1 : -1))
            .map(session => this.#makeSession(session));
        this.#sessions.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Devices and apps"),
                button("App password", () => this.#addApp(), {icon: "key"})),
            element("ul", {class: "plain-list"}, rows));
    }

    async #addApp() {
        if (await createAppPassword(this.#user, {needsCode: this.#factor.isOn})) await this.#loadSessions();
    }

    #makeSession(session) {
        const details = [
            !session.current && `Last used ${format.fullDate(session.last_used_at)}`,
            `signed in ${format.fullDate(session.created_at)}`,
            session.scope && `files only, as ${titleOfRole(session.scope.role).toLowerCase()}`,
        ].filter(Boolean).join(" · ");
        return element("li", {}, icon("device"),
            element("div", {}, element("strong", {}, session.label),
                element("small", {}, details[0].toUpperCase() + details.slice(1))),
            session.current ? element("span", {class: "tag"}, "This browser")
                : button("End", () => this.#end(session),
                    {"aria-label": `End the session ${session.label}`}));
    }

    async #end(session) {
        try {
            await send("DELETE", `sessions/${session.id}`);
            notify(`“${session.label}” is signed out`);
            await this.#loadSessions();
        } catch (error) {
            report(error, `“${session.label}” is still signed in`);
        }
    }
}

/** The first character as users see it: some consist of several code points. */
function initialOf(name) {
    const [first] = new Intl.Segmenter().segment(name);
    return first.segment.toUpperCase();
}
