// The user's S3 buckets: usage, public access, keys and expiry.

import {createScopedKey, keyRow, prefixField} from "../accounts/access-keys.js";
import {accessKeys} from "../api/accounts.js";
import {send} from "../api/client.js";
import {currentEdge} from "../api/edges.js";
import {confirmAction, promptForName, showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";

const titles = {
    public: "Public", private: "Private", "per-object": "Objects can be public",
    "custom-public": "Public by custom rules",
};

export class BucketsView {
    element;
    #cards = element("div", {class: "cards"});
    #mayCreate;

    /** @param {Context} context */
    constructor({user}) {
        this.#mayCreate = user.administrator || user.may_create_buckets;
        this.element = element("div", {class: "view"},
            element("header", {class: "top"}, element("h1", {}, "Buckets"), element("div", {class: "tools"},
                this.#mayCreate && this.#action("Create bucket", create, {icon: "plus", kind: "primary"}))),
            this.#cards);
    }

    async open() {
        const [buckets, keys] = await Promise.all([allBuckets(), accessKeys()]);
        const focused = document.activeElement?.closest(".bucket")?.id;
        this.#cards.replaceChildren(
            element("p", {class: "hint"}, buckets.length === 0 && "You have no buckets yet. ",
                `Apps and backup tools reach buckets at the S3 endpoint ${currentEdge().origin}.`,
                !this.#mayCreate && " An administrator can allow you to create them."),
            ...buckets.map(bucket => this.#createCard(bucket, keys.filter(key => key.bucket === bucket.name))));
        if (focused) document.getElementById(focused)?.querySelector("footer button")?.focus();
    }

    /**
     * A button that reloads the view after `run()`, even if that has failed halfway.
     *
     * @param {Attributes} attributes
     */
    #action(text, run, attributes = {}) {
        return button(text, async () => {
            await run().catch(error => showError(error, "Couldn’t change the bucket"));
            await this.open().catch(error => showError(error, "Couldn’t load the buckets"));
        }, attributes);
    }

    /** @param {Reply<"buckets">["buckets"][number]} bucket @param {AccessKey[]} keys */
    #createCard(bucket, keys) {
        const {name, access, other_rules: rules, last_expired_at: expired} = bucket;
        const details = [
            format.size(bucket.size), bucket.object_lock, bucket.custom_policy && "custom policy",
            rules > 0 && format.count(rules, "custom lifecycle rule"),
            expired && `${format.count(bucket.expired_count, "object")} expired, last on ${format.fullDate(expired)}`,
        ];
        const expiry = bucket.expiry.map(({prefix, days}) => element("li", {}, icon("clock"),
            element("div", {}, element("strong", {}, `Delete after ${format.count(days, "day")}`),
                element("small", {}, prefix === "" ? "All objects" : `Objects that start with ${prefix}`)),
            this.#action("Remove", () => setExpiry(name, {prefix, days: null}),
                {"aria-label": `Remove the expiry of ${name}/${prefix}`})));
        return element("section", {class: "card bucket", id: `bucket-${name}`, "aria-label": name},
            element("div", {class: "card-head"}, element("h2", {}, name),
                element("span", {class: `tag ${access}`}, titles[access])),
            element("p", {class: "hint"}, details.filter(Boolean).join(" · ")),
            element("ul", {class: "plain-list"}, expiry, keys.map(key => keyRow(key, () => this.open()))),
            element("footer", {},
                this.#action("Create key", () => createScopedKey(name)),
                this.#action("Set expiry", () => addExpiry(name)),
                access !== "public" && this.#action("Make public", () => setPublic(name, true)),
                access !== "private" && this.#action("Make private", () => setPublic(name, false))));
    }
}

async function allBuckets(cursor = "") {
    const page = await send("GET", "buckets", {query: {cursor}});
    return page.cursor === null ? page.buckets : [...page.buckets, ...await allBuckets(page.cursor)];
}

function create() {
    return promptForName({
        title: "New bucket", label: "Name", name: "", action: "Create",
        save: name => send("POST", "buckets", {body: {name}}),
    });
}

async function setPublic(name, isPublic) {
    const state = isPublic ? "public" : "private";
    const effect = isPublic
        ? `Anyone who knows an object’s name can download it from ${currentEdge().origin}/${name}/ without signing in.`
        : "This removes the policy’s public statements and turns off public ACLs. Keys and signed URLs keep working.";
    const isConfirmed = await confirmAction(`Make “${name}” ${state}?`, effect, `Make ${state}`, "primary");
    if (isConfirmed) await send("PUT", `buckets/${name}/access`, {body: {public: isPublic}});
}

function addExpiry(name) {
    return showFormDialog({
        title: `Delete old objects in “${name}”`, action: "Set expiry", kind: "primary danger",
        content: [
            field("Days after upload", "days", {type: "number", required: true, min: 1, max: 36500,
                hint: "This is permanent, and includes existing objects. "
                    + "Old versions are deleted as many days after they were replaced."}),
            prefixField(),
        ],
        save: ({prefix, days}) => setExpiry(name, {prefix, days: Number(days)}),
    });
}

function setExpiry(name, body) {
    return send("PUT", `buckets/${name}/expiry`, {body});
}
