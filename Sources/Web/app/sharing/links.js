// A link's row and settings. The row always describes what the server has saved.

import {edgeURL} from "../api/edges.js";
import {mailLink, mailPreferences} from "../api/mail.js";
import {updateLink, deleteLink, revealLink} from "../api/sharing.js";
import {copyField} from "../components/copy-field.js";
import {confirmAction, openDialog, showFormDialog} from "../components/dialog.js";
import {field as inputField, labelled, select} from "../components/form.js";
import {choice} from "../components/saving-dialog.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {whyInactive} from "../core/sentences.js";

const millisecondsPerDay = 86_400_000;
/** The server allows a lifetime of at most ten years. */
const maxDays = 3_649;

/** Allows for latency and clock skew, since the server counts from when the request arrives. */
const marginSeconds = 300;

const maxDownloads = 1_000;
const cacheTimes = new Map([[0, "Off"], [300, "5 minutes"], [3_600, "1 hour"], [86_400, "1 day"]]);

/** @param {Pick<Link, "role"> & Partial<Link>} link */
export function titleOfLink({role, detail}) {
    if (detail) return "Inactive link";
    return `Anyone with the link can ${{viewer: "view", uploader: "upload", editor: "view, upload and edit text"}[role]}`;
}

/** @param {Link} link */
export function isActive({status}) {
    return status === "active";
}

/** @param {Link} link */
export function summaryOf(link) {
    const isExpired = link.expires_at !== null && Date.parse(link.expires_at) < Date.now();
    return [
        link.detail && `Inactive: ${whyInactive(link)}`,
        link.password && "Password required",
        link.expires_at && `${isExpired ? "Expired" : "Expires"} ${format.day(link.expires_at)}`,
        link.max_downloads && `${link.downloads} of ${format.count(link.max_downloads, "download")}`,
        link.public_cache_seconds && "Public caching",
    ].filter(Boolean).join(" · ") || "No password · Never expires";
}

/**
 * Explains the administrators' rules, or returns "" if there are none.
 *
 * @param {Rules} rules
 */
export function describeRules({allow_links: isAllowed, require_password: needsPassword, max_lifetime_days: days}) {
    if (!isAllowed) return "An administrator has turned off public links";
    const parts = [needsPassword && "need a password", days && `expire at most ${format.count(days, "day")} after they are created`]
        .filter(Boolean);
    return parts.length > 0 ? `Your administrator’s rules: links ${parts.join(" and ")}` : "";
}

/** @param {Rules} rules */
export function passwordField(rules) {
    return inputField("Password", "password",
        {required: true, maxlength: 200, autocapitalize: "none", spellcheck: "false", hint: describeRules(rules)});
}

export class LinkCard {
    element;
    #file;
    /** @type {Link} */
    #link;
    #dialog;
    #settings;
    #title = element("strong");
    #summary = element("small");

    /** @param {Item} file @param {Link} link @param {Rules} rules */
    constructor(file, link, rules, dialog, onRemove) {
        this.#file = file;
        this.#dialog = dialog;
        this.#settings = rules.allow_links ? settingsOf(link, rules).map(createSetting) : [];
        this.#show(link);
        const menu = () => [
            rules.allow_links && link.role === "viewer" && !this.#link.password && !this.#link.max_downloads
                && {text: "Public caching", icon: "settings", run: () => this.#chooseCaching()},
            {text: "Remove link", icon: "trash", kind: "danger", run: () => this.#remove(onRemove)},
        ];
        const mail = element("div", {class: "setting", hidden: true}, icon("share"), element("span", {}, "Email"),
            button("Send link…", () => this.#mail()));
        // Without an answer, the link can still be copied.
        mailPreferences().then(({available}) => { mail.hidden = !available || !rules.allow_links; }, () => {});
        const events = {onchange: () => this.#save(), oninput: () => dialog.showStatus()};
        this.element = element("div", {class: "link-card", ...events},
            element("div", {class: "entry"}, element("span", {class: "avatar large on"}, icon("link")),
                element("p", {}, choice(this.#title, menu), this.#summary),
                button("Copy link", () => this.#copy(), {icon: "copy", disabled: !rules.allow_links})),
            this.#settings.map(({row}) => row), mail,
            rules.allow_links && describeRules(rules) !== "" && element("p", {class: "hint"}, describeRules(rules)));
    }

    get isChanged() {
        return this.#settings.some(({read, saved}) => read() !== saved);
    }

    /** Saves what the fields show, and returns whether the link now has those settings. */
    async flush() {
        await this.#save();
        this.#settings.find(({read, saved}) => read() !== saved)?.input.reportValidity();
        return !this.isChanged;
    }

    /** @param {Link} link */
    #show(link) {
        this.#link = link;
        this.#title.textContent = titleOfLink(link);
        const label = link.role !== "uploader" && link.label ? `${link.label} · ` : "";
        this.#summary.replaceChildren(element("span", {}, label + summaryOf(link)));
    }

    /** Sends only what has changed, which keeps the password and the exact time of expiry. */
    #save() {
        return this.#dialog.save(async () => {
            const changes = this.#settings.map(setting => /** @type {const} */ ([setting, setting.read()]))
                .filter(([{saved, input}, value]) => value !== saved && (value === null || input.validity.valid));
            if (changes.length === 0) return;
            const options = changes.map(([{key, parse}, value]) => [key, value && parse(value)]);
            await this.#update(Object.fromEntries(options));
            for (const [setting, value] of changes) {
                setting.saved = value;
                setting.input.placeholder = "";
                if (setting.isEnforced) setting.row.querySelector(".switch")?.setAttribute("disabled", "");
            }
        });
    }

    async #update(options) {
        this.#show(await updateLink(this.#file, this.#link, options));
    }

    #copy() {
        const pending = this.flush().then(async isSaved => isSaved
            && {...await revealLink(this.#file, this.#link), note: summaryOf(this.#link)});
        copy(pending, () => this.#dialog.showStatus("Link copied"))
            .catch(error => showError(error, "Couldn’t copy the link"));
    }

    async #mail() {
        if (!await this.flush()) return;
        const isSent = await showFormDialog({
            title: "Send link by email", action: "Send",
            content: [inputField("To", "to", {type: "email", multiple: true, required: true, autocomplete: "email",
                hint: "Separate addresses with commas"}), element("p", {class: "hint"}, `${summaryOf(this.#link)}.`)],
            save: ({to}) => mailLink(this.#file, this.#link, to.split(",").map(text => text.trim())).then(() => true),
        });
        if (isSent) this.#dialog.showStatus("Email is on its way");
    }

    /** Also offers the link's current time, which the command line may have set. */
    #chooseCaching() {
        const current = this.#link.public_cache_seconds ?? 0;
        const times = [...new Set(cacheTimes.keys()).add(current)].map(key => ({key, title: cacheTimeTitle(key)}));
        showFormDialog({
            title: "Public caching", action: "Save",
            content: labelled("Browsers and proxies may keep files this long, even if you remove the link",
                select(times, current, {name: "time"})),
            save: ({time}) => this.#dialog.save(() => this.#update({public_cache_seconds: Number(time) || null})),
        });
    }

    async #remove(onRemove) {
        const seconds = this.#link.public_cache_seconds;
        const copies = seconds ? `, but cached copies may be available for ${cacheTimeTitle(seconds)}` : "";
        const isConfirmed = await confirmAction("Remove the link?",
            `It will stop working${copies}. This can’t be undone.`, "Remove link");
        if (!isConfirmed) return;
        this.#dialog.save(async () => {
            await deleteLink(this.#file, this.#link);
            this.#settings = [];
            await onRemove();
        });
    }
}

/**
 * `saved` is the text of a setting's field, or null if it is off. The server never reveals a password.
 *
 * @param {Link} link
 * @param {Rules} rules
 */
function settingsOf({role, label, password, created_at: created, expires_at: expires, max_downloads: limit}, rules) {
    const lastDay = rules.max_lifetime_days
        && format.inputDay(new Date(Date.parse(created) + rules.max_lifetime_days * millisecondsPerDay));
    const dayAfter = days => format.inputDay(new Date(Date.now() + days * millisecondsPerDay));
    return [
        role === "uploader" && {key: "label", title: "Title", symbol: "rename", saved: label,
            field: {maxlength: 80, required: false}},
        {key: "password", title: "Password", symbol: "lock", toggle: "Require a password", saved: password ? "" : null,
            isEnforced: rules.require_password,
            field: {maxlength: 200, placeholder: password && "••••••••", autocapitalize: "none", spellcheck: "false"}},
        {key: "lifetime_seconds", title: "Expiration", symbol: "calendar", toggle: "Let the link expire", isEnforced: Boolean(lastDay),
            saved: expires ? format.inputDay(new Date(expires)) : null, parse: secondsUntilEndOf,
            field: {type: "date", value: dayAfter(30), min: dayAfter(0), max: lastDay || dayAfter(maxDays)}},
        role !== "uploader" && {key: "max_downloads", title: "Download limit", symbol: "download",
            toggle: "Limit downloads", saved: limit ? String(limit) : null, parse: Number,
            field: {type: "number", value: 10, min: 1, max: maxDownloads}},
    ].filter(Boolean);
}

/**
 * @param {{key: string, title: string, symbol: string, toggle?: string, saved: string | null, field: Attributes,
 * isEnforced?: boolean, parse?(text: string): unknown}} options
 */
function createSetting({key, title, symbol, toggle, saved, field, isEnforced = false, parse = String}) {
    const input = element("input", {type: "text", autocomplete: "off", required: true, "aria-label": title,
        hidden: saved === null, ...field, value: saved ?? field.value});
    const onchange = ({target}) => {
        input.hidden = !target.checked;
        if (!input.value) input.focus();
    };
    const row = element("div", {class: "setting"}, icon(symbol), element("span", {}, title), input,
        toggle ? element("input", {type: "checkbox", role: "switch", class: "switch", "aria-label": toggle,
            checked: saved !== null, disabled: isEnforced && saved !== null, onchange}) : null);
    return {key, saved, isEnforced, parse, row, input, read: () => input.hidden ? null : input.value};
}

function cacheTimeTitle(seconds) {
    return cacheTimes.get(seconds) ?? format.duration(seconds);
}

/** Subtracts a margin, so that the link never expires on the following day. */
function secondsUntilEndOf(day) {
    const left = (Date.parse(`${day}T23:59:59`) - Date.now()) / 1000;
    return Math.max(1, Math.floor(Math.max(left - marginSeconds, left / 2)));
}

/**
 * @param pending a promise of `{path, note}` or null; Safari allows writing to the clipboard only during the click
 * @param {(text: string) => unknown} onCopy
 */
export async function copy(pending, onCopy = note => toast(`Link copied. ${note}`)) {
    const text = pending.then(link => link ? new Blob([edgeURL(link.path)], {type: "text/plain"}) : Promise.reject());
    // `pending` reports its error below.
    text.catch(() => {});
    let isCopied = true;
    try {
        await navigator.clipboard.write([new ClipboardItem({"text/plain": text})]);
    } catch {
        isCopied = false;
    }
    if (!await pending) return;
    const {path, note} = await pending;
    if (isCopied) return onCopy(note);
    const shown = copyField("Link URL", edgeURL(path));
    openDialog({title: "Copy link", content: [shown, element("p", {class: "hint"}, `${note}.`)]});
    shown.querySelector("input")?.focus();
}
