// The share dialog's section for links.

import {edgeURL} from "../api/edges.js";
import {updateLink, createLink, deleteLink, linksTo, revealLink} from "../api/sharing.js";
import {copyField} from "../components/copy-field.js";
import {showConfirmDialog} from "../components/dialog.js";
import {checkbox, field, labelled, createForm, select} from "../components/form.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";

const millisecondsPerDay = 86_400_000;
/** The server allows a lifetime of at most ten years. */
const maxDays = 3_649;

/** Allows for latency and clock skew, since the server counts from when the request arrives. */
const marginSeconds = 300;

const maxDownloads = 1_000;
const linkRoles = [
    {key: "viewer", title: "Can view and download"},
    {key: "uploader", title: "Can upload only (file request)"},
];

const cacheTimes = new Map([[0, "Off"], [300, "5 minutes"], [3_600, "1 hour"], [86_400, "1 day"]]);

export class LinksSection {
    element;
    #file;
    #new = element("div");
    #list = element("ul", {class: "plain-list"});
    /** The link whose form or URL is shown. */
    #edited = null;

    constructor(file) {
        this.#file = file;
        this.element = element("section", {},
            element("h3", {}, "Links"),
            element("p", {class: "hint"}, "Anyone with a link can use it without signing in."),
            this.#list, this.#new);
        this.#showCreateButton();
    }

    async load() {
        try {
            this.#list.replaceChildren(...(await linksTo(this.#file)).map(link => this.#createRow(link)));
            this.#updateRows();
        } catch (error) {
            showError(error, "Couldn’t load links");
        }
    }

    #show(content, link) {
        this.#edited = link;
        this.#new.replaceChildren(content);
        this.#updateRows();
    }

    /** While a form is open, a copied link would lack the settings on the screen, and "Edit" would discard them. */
    #updateRows() {
        for (const control of this.#list.querySelectorAll("button:not(:last-child)")) {
            control.disabled = this.#new.querySelector("form") !== null;
        }
    }

    #showCreateButton() {
        this.#show(button("Create link", () => this.#edit(null), {icon: "link"}), null);
    }

    /** Closes the form and returns the focus to the button that opened it. */
    #close(link = null, action = "Edit") {
        this.#showCreateButton();
        this.#focus(link, action);
    }

    #focus(link, action = "Edit") {
        const row = [...this.#list.children].find(({dataset}) => dataset.id === link?.id);
        (row?.querySelector(`button[aria-label^="${action}"]`) ?? this.#new.querySelector("button")).focus();
    }

    #edit(link) {
        const form = this.#createForm(link);
        this.#show(form, link);
        form.elements.label.focus();
        form.scrollIntoView({block: "nearest"});
    }

    /** @param link null to create a link */
    #createForm(link) {
        const downloads = field("Download limit", "downloadLimit", {type: "number", min: 1, max: maxDownloads,
            value: link?.max_downloads ?? "", hint: "Optional"});
        // The form doesn't offer "editor", but keeps it for links that have it.
        const roles = link?.role === "editor" ? [...linkRoles, {key: "editor", title: "Can edit"}] : linkRoles;
        const title = field("Title", "title", {maxlength: 80, value: link?.title ?? "",
            hint: "Optional. Tells visitors what to send"});
        const caching = cachingField(link);
        const showFields = () => {
            downloads.hidden = roleSelect.value === "uploader";
            title.hidden = !downloads.hidden;
        };
        const roleSelect = select(roles, link?.role ?? "viewer", {name: "role", onchange: showFields});
        showFields();
        const form = createForm({
            content: [
                field("Label", "label", {maxlength: 60, value: link?.label ?? "",
                    hint: "Optional. Not shown to visitors"}),
                this.#file.kind === "folder" && labelled("Anyone with the link", roleSelect),
                title,
                expiryField(link),
                passwordField(link),
                downloads,
                caching,
            ],
            action: link ? "Save" : "Create",
            buttons: [button("Cancel", () => this.#close(link))],
            send: values => link ? this.#change(link, values) : this.#create(optionsOf(values)),
        });
        form.classList.add("link-form");
        const showCaching = () => {
            const {password, removePassword, downloadLimit, public_cache_seconds: cacheTime} = form.elements;
            caching.hidden = roleSelect.value !== "viewer";
            cacheTime.disabled = caching.hidden
                || Boolean(password.value || downloadLimit.value || removePassword?.checked === false);
        };
        for (const type of ["input", "change"]) form.addEventListener(type, showCaching);
        showCaching();
        return form;
    }

    async #change(link, values) {
        const options = optionsOf({role: link.role, ...values});
        if (!options.password && !values.removePassword) delete options.password;
        // If the date is unchanged, keep the exact expiry time.
        if (values.expiryDate === expiryDateOf(link)) delete options.lifetime_seconds;
        // The server's maximum may have been lowered since.
        if (options.public_cache_seconds === link.public_cache_seconds) delete options.public_cache_seconds;
        await updateLink(this.#file, link, options);
        await this.load();
        this.#close(link);
    }

    async #create(options) {
        this.#showURL(await createLink(this.#file, options));
        await this.load();
        this.#new.scrollIntoView({block: "nearest"});
    }

    async #copy(link, name) {
        try {
            const revealed = await revealLink(this.#file, link);
            if (!this.#new.querySelector("form")) this.#showURL(revealed, link).click();
        } catch (error) {
            showError(error, `Couldn’t copy “${name}”`);
        }
    }

    /**
     * @param opener the link whose row gets the focus back, or null
     * @returns the button that copies the URL
     */
    #showURL(link, opener = null) {
        // Use the origin that works for this user.
        const shown = copyField("Link URL", edgeURL(link.path));
        const done = button("Done", () => this.#close(opener, "Copy link"));
        this.#show(element("div", {class: "result"}, shown, done), link);
        const copy = shown.querySelector("button");
        copy.focus();
        return copy;
    }

    #createRow(link) {
        const name = link.label || link.title || "Untitled link";
        const details = [
            `Created by ${link.created_by} on ${format.day(link.created_at)}`,
            link.expires_at && `expires on ${format.day(link.expires_at)}`,
            link.password && "password protected",
            {viewer: "can view", uploader: "file request", editor: "can edit"}[link.role],
            link.max_downloads && `${link.downloads} of ${format.count(link.max_downloads, "download")}`,
            link.public_cache_seconds && "public caching",
            link.detail && `inactive: ${link.detail}`,
        ];
        return element("li", {"data-id": link.id}, icon("link"),
            element("div", {}, element("strong", {}, name),
                element("small", {}, details.filter(Boolean).join(" · "))),
            button("Copy link", () => this.#copy(link, name), {"aria-label": `Copy link “${name}”`}),
            button("Edit", () => this.#edit(link), {"aria-label": `Edit “${name}”`}),
            button("Delete", () => this.#delete(link, name), {"aria-label": `Delete “${name}”`}));
    }

    async #delete(link, name) {
        const copies = link.public_cache_seconds
            ? `, but cached copies may be available for ${cacheTimeTitle(link.public_cache_seconds)}` : "";
        const choice = await showConfirmDialog(`Delete “${name}”?`,
            element("p", {}, `The link will stop working${copies}. This can’t be undone.`), [
                {text: "Cancel", outcome: null},
                {text: "Delete link", outcome: "delete", kind: "primary danger"},
            ]);
        if (choice !== "delete") return;
        try {
            await deleteLink(this.#file, link);
            toast(`Deleted “${name}”`);
            if (this.#edited?.id === link.id) this.#showCreateButton();
        } catch (error) {
            showError(error, `Couldn’t delete “${name}”`);
        }
        await this.load();
        this.#focus(link);
    }
}

/** An expired link may keep its past date until the user picks another. */
function expiryField(link) {
    const dayAfter = days => format.inputDay(new Date(Date.now() + days * millisecondsPerDay));
    const kept = expiryDateOf(link);
    const today = dayAfter(0);
    const earliest = day => day !== "" && day === kept && day < today ? day : today;
    return field("Expiry date", "expiryDate", {
        type: "date", value: kept, min: earliest(kept), max: dayAfter(maxDays),
        hint: "Optional. Includes this day",
        oninput: ({target}) => { target.min = earliest(target.value); },
    });
}

function cacheTimeTitle(seconds) {
    return cacheTimes.get(seconds) ?? format.duration(seconds);
}

/** Also offers the link's current time, which the command line may have set. */
function cachingField(link) {
    const current = link?.public_cache_seconds ?? 0;
    const times = [...new Set(cacheTimes.keys()).add(current)].map(key => ({key, title: cacheTimeTitle(key)}));
    const caching = labelled("Public caching",
        select(times, current, {name: "public_cache_seconds", "aria-describedby": "caching-hint"}));
    caching.classList.add("caching");
    caching.append(element("small", {id: "caching-hint"}, "Browsers and proxies may keep files this long, even if "
        + "you delete the link. Not available with a password or download limit"));
    return caching;
}

/** An existing password can be kept, replaced or removed. */
function passwordField(link) {
    const password = field("Password", "password", {maxlength: 200,
        hint: link?.password ? "Leave empty to keep the current password"
            : "Optional. Share it separately"});
    if (!link?.password) return password;
    const remove = checkbox("Remove password", "removePassword");
    const input = password.querySelector("input");
    remove.addEventListener("change", ({target}) => {
        input.disabled = target.checked;
        if (target.checked) input.value = "";
    });
    password.append(remove);
    return password;
}

/** Converts form values to the API's options, in which null clears a setting. */
function optionsOf({label, title, role = "viewer", expiryDate, password, downloadLimit, public_cache_seconds}) {
    return {
        label: label.trim() || null, title: role === "uploader" && title.trim() || null, role,
        password: password || null,
        max_downloads: role !== "uploader" && downloadLimit ? Number(downloadLimit) : null,
        public_cache_seconds: Number(public_cache_seconds) || null,
        lifetime_seconds: expiryDate ? secondsUntilEndOf(expiryDate) : null,
    };
}

function expiryDateOf(link) {
    return link?.expires_at ? format.inputDay(new Date(link.expires_at)) : "";
}

/** Subtracts a margin, so that the link never expires on the following day. */
function secondsUntilEndOf(day) {
    const left = (new Date(`${day}T23:59:59`) - Date.now()) / 1000;
    return Math.max(1, Math.floor(Math.max(left - marginSeconds, left / 2)));
}
