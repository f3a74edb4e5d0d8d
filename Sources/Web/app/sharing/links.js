// The links that open a file or folder without an account.

import {button, element, icon} from "../core/dom.js";
import {edgeURL} from "../core/edges.js";
import * as format from "../core/format.js";
import {changeLink, createLink, endLink, linksTo} from "../core/sharing.js";
import {copyField} from "../parts/copy-field.js";
import {ask} from "../parts/dialog.js";
import {checkbox, field, labelled, makeForm, select} from "../parts/form.js";
import {notify, report} from "../parts/notices.js";

const millisecondsOfDay = 86_400_000;
/** The server ends links after ten years at the latest. */
const mostDays = 3_649;

/** The server counts from when the request arrives, by its own clock. */
const marginSeconds = 300;

const mostDownloads = 1_000;
const linkUses = [
    {key: "viewer", title: "Open and download"},
    {key: "uploader", title: "Only send files: collect files"},
];

export class LinksOfFile {
    element;
    #file;
    #new = element("div");
    #list = element("ul", {class: "plain-list"});
    /** The link whose form is open, or whose address is shown. */
    #edited = null;

    constructor(file) {
        this.#file = file;
        this.element = element("section", {},
            element("h3", {}, "Links"),
            element("p", {class: "hint"}, "Everybody who has a link can use it, also without an account."),
            this.#list, this.#new);
        this.#offer();
    }

    async load() {
        try {
            this.#list.replaceChildren(...(await linksTo(this.#file)).map(link => this.#makeLink(link)));
        } catch (error) {
            report(error, "The links can’t be shown");
        }
    }

    #offer() {
        this.#edited = null;
        this.#new.replaceChildren(button("Create a link", () => this.#edit(null), {icon: "link"}));
    }

    /** Closes the form. The next key goes on where it was opened. */
    #close(link = null) {
        this.#offer();
        this.#focus(link);
    }

    #focus(link) {
        const row = [...this.#list.children].find(({dataset}) => dataset.id === link?.id);
        (row ?? this.#new).querySelector("button").focus();
    }

    #edit(link) {
        this.#edited = link;
        const form = this.#makeForm(link);
        this.#new.replaceChildren(form);
        form.elements.label.focus();
        form.scrollIntoView({block: "nearest"});
    }

    /** @param link null for a new one */
    #makeForm(link) {
        const downloads = field("Most downloads", "mostDownloads", {type: "number", min: 1, max: mostDownloads,
            value: link?.max_downloads ?? "", hint: "Optional. Later ones are refused"});
        // Only a folder can collect files.
        const uses = link?.role === "editor" ? [...linkUses, {key: "editor", title: "Open and change"}] : linkUses;
        const use = select(uses, link?.role ?? "viewer", {
            name: "role", onchange: () => { downloads.hidden = use.value === "uploader"; },
        });
        downloads.hidden = use.value === "uploader";
        const form = makeForm({
            content: [
                field("Label", "label", {maxlength: 60, value: link?.label ?? "",
                    hint: "Optional. Only managers see it"}),
                this.#file.kind === "folder" && labelled("Visitors", use),
                makeLastDay(link),
                makePassword(link),
                downloads,
            ],
            action: link ? "Save" : "Create",
            buttons: [button("Cancel", () => this.#close(link))],
            send: values => link ? this.#change(link, values) : this.#create(optionsOf(values)),
        });
        form.classList.add("link-form");
        return form;
    }

    async #change(link, values) {
        const options = optionsOf({role: link.role, ...values});
        if (!options.password && !values.open) delete options.password;
        // It may end within the day.
        if (values.lastDay === lastDayOf(link)) delete options.lifetime_seconds;
        await changeLink(this.#file, link, options);
        await this.load();
        this.#close(link);
    }

    async #create(options) {
        const made = await createLink(this.#file, options);
        this.#edited = made;
        // The path, at the address that this user uses: it is one that works.
        const url = edgeURL(made.path);
        const shown = copyField("Address of the link", url);
        this.#new.replaceChildren(element("div", {class: "made"}, shown,
            element("p", {class: "hint"}, "Copy it now. Nobody can see it again."),
            button("Done", () => this.#close())));
        shown.querySelector("button").focus();
        await this.load();
    }

    #makeLink(link) {
        const name = link.label || "Link without a label";
        const details = [
            `By ${link.created_by} on ${format.day(link.created_at)}`,
            link.ends_at && `ends on ${format.day(link.ends_at)}`,
            link.password && "needs a password",
            link.role === "uploader" && "collects files",
            link.max_downloads && `${link.downloads} of ${format.count(link.max_downloads, "download")}`,
            link.detail && `doesn’t work: ${link.detail}`,
        ];
        return element("li", {"data-id": link.id}, icon("link"),
            element("div", {}, element("strong", {}, name),
                element("small", {}, details.filter(Boolean).join(" · "))),
            button("Change", () => this.#edit(link), {"aria-label": `Change “${name}”`}),
            button("End", () => this.#end(link, name), {"aria-label": `End “${name}”`}));
    }

    async #end(link, name) {
        const answer = await ask(`End “${name}”?`,
            element("p", {}, "Its address opens nothing from then on. Nobody can undo this."), [
                {text: "Cancel", outcome: null},
                {text: "End the link", outcome: "end", kind: "primary danger"},
            ]);
        if (answer !== "end") return;
        try {
            await endLink(this.#file, link);
            notify(`“${name}” has ended`);
            if (this.#edited?.id === link.id) this.#offer();
        } catch (error) {
            report(error, `“${name}” still works`);
        }
        await this.load();
        this.#focus(link);
    }
}

/** A link that has ended keeps its day until somebody chooses another one. */
function makeLastDay(link) {
    const dayAfter = days => dayOf(new Date(Date.now() + days * millisecondsOfDay));
    const kept = lastDayOf(link);
    const today = dayAfter(0);
    const earliest = day => day !== "" && day === kept && day < today ? day : today;
    return field("Last day", "lastDay", {
        type: "date", value: kept, min: earliest(kept), max: dayAfter(mostDays),
        hint: "Optional. Then the link ends by itself",
        oninput: ({target}) => { target.min = earliest(target.value); },
    });
}

/** A link with a password gets another one, or none. */
function makePassword(link) {
    const password = field("Password", "password", {maxlength: 200,
        hint: link?.password ? "Empty: it stays the same" : "Optional. Send it by another way"});
    if (!link?.password) return password;
    const open = checkbox("No password from now on", "open");
    const input = password.querySelector("input");
    open.addEventListener("change", ({target}) => {
        input.disabled = target.checked;
        if (target.checked) input.value = "";
    });
    password.append(open);
    return password;
}

/** What the server asks for. Null means none. */
function optionsOf({label, role = "viewer", lastDay, password, mostDownloads: most}) {
    return {
        label: label.trim() || null, role, password: password || null,
        max_downloads: role !== "uploader" && most ? Number(most) : null,
        lifetime_seconds: lastDay ? secondsUntilEndOf(lastDay) : null,
    };
}

function lastDayOf(link) {
    return link?.ends_at ? dayOf(new Date(link.ends_at)) : "";
}

/** The day in the user's time zone, as fields for dates write it. */
function dayOf(time) {
    const two = number => String(number).padStart(2, "0");
    return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
}

/** Some minutes less, so that the link ends on this day in any case. */
function secondsUntilEndOf(day) {
    const left = (new Date(`${day}T23:59:59`) - Date.now()) / 1000;
    return Math.max(1, Math.floor(Math.max(left - marginSeconds, left / 2)));
}
