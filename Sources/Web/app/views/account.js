// The account view: profile, storage, two-factor authentication, devices and access keys.

import {AccessKeyCard} from "../accounts/access-keys.js";
import {createAppPassword} from "../accounts/app-password.js";
import {showConnectDialog} from "../accounts/connect-device.js";
import {MailCard} from "../accounts/mail.js";
import {showPasswordDialog} from "../accounts/password.js";
import {showProfileDialog} from "../accounts/profile.js";
import {SignOnCard} from "../accounts/sign-on.js";
import {TwoFactorCard} from "../accounts/two-factor.js";
import {WebhookCard} from "../accounts/webhooks.js";
import {send} from "../api/client.js";
import {wholeList} from "../api/lists.js";
import {confirmEmail} from "../api/mail.js";
import {currentUser} from "../api/session.js";
import {avatar} from "../components/avatar.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {retentionNote} from "../files/retention.js";
import {nameOf} from "../core/display-names.js";
import {titleOfRole} from "../core/roles.js";
import {linkTo} from "../core/route.js";
import {cacheUser} from "../core/storage.js";

export class AccountView {
    element;
    #profile = element("section", {class: "card user"});
    #retention = retentionNote(time =>
        `Previous versions and trash are kept for ${time}, or until the space is needed.`);
    #storage = element("section", {class: "card"});
    #uploads = element("section", {class: "card", hidden: true});
    #sessions = element("section", {class: "card"});
    #keys;
    #twoFactor = new TwoFactorCard();
    #webhooks = new WebhookCard();
    #mail = new MailCard();
    #signOn = new SignOnCard();
    #user;
    #refresh;
    #onLoad;

    /** @param {Context} context */
    constructor({user, refresh, showUser}) {
        this.#onLoad = showUser;
        this.#user = user;
        this.#refresh = refresh;
        this.#keys = new AccessKeyCard(user);
        this.element = element("div", {class: "view account"},
            element("header", {class: "top"}, element("h1", {}, "Settings")),
            element("div", {class: "cards"},
                this.#profile, this.#storage, this.#uploads, this.#mail.element, this.#signOn.element,
                this.#twoFactor.element, this.#sessions,
                element("details", {class: "card"}, element("summary", {}, "Advanced"),
                    element("section", {},
                        element("h3", {}, element("a", {href: linkTo("buckets")}, "Buckets")),
                        element("p", {class: "hint"}, "S3 storage for your apps and backups.")),
                    this.#keys.element, this.#webhooks.element)));
        this.#showUser();
        this.showUsage(user.drive);
    }

    async open([action, token] = []) {
        if (action === "confirm" && token) await this.#confirmEmail(token);
        const before = this.#user;
        const loaded = await currentUser();
        if (!loaded) return;
        // A profile that was saved in the meantime is newer.
        const user = this.#user === before ? loaded : this.#user;
        this.#setUser(user);
        this.showUsage(user.drive);
        await Promise.all([this.#loadSessions(), this.#loadUploads(), this.#keys.load(), this.#twoFactor.load(),
            this.#webhooks.load(), this.#mail.load(user), this.#signOn.load(user)]);
        if (action === "webhooks") this.#revealWebhooks();
    }

    #revealWebhooks() {
        const advanced = this.#webhooks.element.closest("details");
        if (!advanced || advanced.open) return;
        advanced.open = true;
        this.#webhooks.element.scrollIntoView();
    }

    /** @param {Me} user */
    #setUser(user) {
        this.#onLoad(user);
        this.#user = user;
        this.#showUser();
    }

    #showUser() {
        const {username, display_name: name, email, administrator, may_have_password: hasPassword} = this.#user;
        const details = [email, administrator && "Administrator"].filter(Boolean).join(" · ");
        this.#profile.replaceChildren(
            avatar(username, name),
            element("div", {}, element("h2", {}, name || username),
                element("p", {}, name ? username : "", name && details ? " · " : "", details)),
            button("Edit profile", () => this.#changeProfile(), {icon: "rename"}),
            hasPassword ? button("Change password", () => this.#changePassword(), {icon: "key"}) : "");
        this.#twoFactor.element.hidden = !hasPassword;
    }

    async #changeProfile() {
        const before = this.#user.email;
        const user = await showProfileDialog(this.#user, this.#mail.isAvailable);
        if (!user) return;
        // Reading the profile again could reach another edge, whose cache has the old one for a second.
        this.#setUser({...this.#user, ...user});
        cacheUser(this.#user);
        const needsConfirmation = user.email && user.email !== before && !user.email_confirmed;
        if (needsConfirmation && this.#mail.isAvailable) await this.#mail.confirm(user.email);
        await this.#mail.load(this.#user).catch(showError);
    }

    async #confirmEmail(token) {
        try {
            await confirmEmail(token);
            toast("Your email address is confirmed");
        } catch (error) {
            if (error.isTransient) throw error;
            showError(error, "Couldn’t confirm the address");
        }
        history.replaceState(null, "", linkTo("account"));
    }

    async #changePassword() {
        if (await showPasswordDialog(this.#user, {needsCode: this.#twoFactor.isOn})) await this.#refresh();
    }

    /** @param {API.Drive} drive */
    showUsage(drive) {
        const parts = [
            {key: "files", title: "Files", bytes: drive.file_bytes},
            {key: "versions", title: "Previous versions", bytes: drive.version_bytes},
            {key: "trash", title: "Trash", bytes: drive.trash_bytes},
            ...[
                {key: "buckets", title: "Buckets", bytes: drive.bucket_bytes},
                {key: "unfinished", title: "Incomplete uploads", bytes: drive.upload_bytes},
            ].filter(({bytes}) => Number(bytes) > 0),
        ];
        const used = parts.reduce((sum, {bytes}) => sum + Number(bytes), 0);
        const quota = drive.quota_bytes === null ? null : Number(drive.quota_bytes);
        const total = Math.max(used, quota ?? 0, 1);
        const bar = element("div", {class: "usage-bar", "aria-hidden": "true"}, parts.map(({key, bytes}) => {
            const piece = element("span", {class: key});
            piece.style.width = `${Number(bytes) / total * 100}%`;
            return piece;
        }));
        this.#storage.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Storage"),
                element("a", {class: "button plain", href: linkTo("storage")}, "Free up space")),
            element("p", {}, quota === null ? `${format.size(used)} in total`
                : `${format.size(drive.file_bytes)} of ${format.size(quota)} used by files`),
            quota === null ? "" : bar,
            element("dl", {class: "legend"}, parts.map(({key, title, bytes}) => element("div", {class: key},
                element("dt", {}, title), element("dd", {}, format.size(bytes))))),
            element("p", {class: "hint"},
                `${format.count(drive.files, "file")} in ${format.count(drive.folders, "folder")}. `, this.#retention));
    }

    /** Lists all users' incomplete uploads to the drive, since they count against its quota. */
    async #loadUploads() {
        const {uploads} = await wholeList("uploads", ["uploads"], {query: {drive: this.#user.username}});
        this.#uploads.hidden = uploads.length === 0;
        this.#uploads.replaceChildren(...uploads.length === 0 ? [] : [
            element("h2", {}, "Incomplete uploads"),
            element("ul", {class: "plain-list"}, uploads.map(upload => element("li", {},
                element("div", {}, element("strong", {}, upload.name), element("small", {},
                    `${format.size(upload.size)} · `, nameOf(upload.username),
                    ` · ${format.fullDate(upload.created_at)}`)),
                button("Cancel", () => this.#cancel(upload), {"aria-label": `Cancel the upload of ${upload.name}`})))),
        ]);
    }

    /** @param {API.Upload} upload */
    async #cancel(upload) {
        try {
            await send("DELETE", `uploads/${upload.id}`);
            await this.open();
        } catch (error) {
            showError(error, `Couldn’t cancel the upload of “${upload.name}”`);
        }
    }

    async #loadSessions() {
        const {sessions} = await send("GET", "sessions");
        const rows = sessions
            .toSorted((one, two) => Number(two.current) - Number(one.current) || (one.last_used_at < two.last_used_at ? 1 : -1))
            .map(session => this.#createSession(session));
        this.#sessions.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Devices and apps"), element("span", {class: "spacer"}),
                button("Connect a device", () => showConnectDialog(this.#user).catch(showError), {icon: "device"}),
                button("Create app password", () => this.#addApp(), {icon: "key"})),
            element("ul", {class: "plain-list"}, rows));
    }

    async #addApp() {
        if (await createAppPassword(this.#user, {needsCode: this.#twoFactor.isOn})) await this.#loadSessions();
    }

    /** @param {Reply<"sessions">["sessions"][number]} session */
    #createSession(session) {
        const details = [
            !session.current && `Last used ${format.fullDate(session.last_used_at)}`,
            `signed in on ${format.fullDate(session.created_at)}`,
            session.scope && `files only: ${titleOfRole(session.scope.role).toLowerCase()}`,
        ].filter(Boolean).join(" · ");
        return element("li", {}, element("span", {class: "avatar large soft"}, icon("device")),
            element("div", {}, element("strong", {}, session.label),
                element("small", {}, details[0].toUpperCase() + details.slice(1))),
            session.current ? element("span", {class: "tag"}, "This browser")
                : button("Sign out", () => this.#revoke(session),
                    {"aria-label": `Sign out ${session.label}`}));
    }

    /** @param {Reply<"sessions">["sessions"][number]} session */
    async #revoke(session) {
        try {
            await send("DELETE", `sessions/${session.id}`);
            toast(`Signed out “${session.label}”`);
            await this.#loadSessions();
        } catch (error) {
            showError(error, `Couldn’t sign out “${session.label}”`);
        }
    }
}
