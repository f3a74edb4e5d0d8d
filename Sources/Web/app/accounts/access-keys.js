// S3 access keys: the account card, and the rows and dialogs that the buckets view shares.

import {accessKeys, createAccessKey, deleteAccessKey} from "../api/accounts.js";
import {currentEdge} from "../api/edges.js";
import {copyField} from "../components/copy-field.js";
import {confirmAction, openResultDialog, showFormDialog} from "../components/dialog.js";
import {field, labelled, select} from "../components/form.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";

const modes = [
    {key: "read-write", title: "Read and write"}, {key: "read", title: "Read only"}, {key: "write", title: "Upload only"},
];

export class AccessKeyCard {
    element = element("section");
    #drive;

    /** @param {Me} user */
    constructor({drive}) {
        this.#drive = drive;
    }

    async load() {
        const keys = await accessKeys();
        this.element.replaceChildren(
            element("div", {class: "card-head"}, element("h3", {}, "S3 access keys"),
                button("Create key", () => this.#create(), {icon: "key"})),
            element("p", {class: "hint"}, "S3 clients use access keys to reach your files. "
                + `Use the bucket “${this.#drive.name}” and the endpoint ${currentEdge().origin}.`),
            element("ul", {class: "plain-list"}, keys.map(key => keyRow(key, () => this.load()))));
    }

    async #create() {
        try {
            showSecret(await createAccessKey());
            await this.load();
        } catch (error) {
            showError(error, "Couldn’t create an access key");
        }
    }
}

/**
 * A key's list item. `reload()` is called after its deletion.
 *
 * @param {AccessKey} key
 */
export function keyRow(key, reload) {
    const details = [
        key.bucket ? `${modes.find(mode => mode.key === key.access)?.title ?? "Limited"}: ${key.bucket}/${key.prefix ?? ""}*`
            : "All your files and buckets",
        key.expires_at && `${key.expired ? "Expired" : "Expires"} ${format.fullDate(key.expires_at)}`,
        !key.active && "Disabled by an administrator",
    ];
    return element("li", {}, icon(key.expired ? "block" : "key"),
        element("div", {}, element("strong", {}, key.id), element("small", {}, details.filter(Boolean).join(" · "))),
        button("Delete", () => deleteKey(key, reload), {"aria-label": `Delete the key ${key.id}`}));
}

/** Asks for the limits of a key for one bucket, creates it and shows its secret. */
export async function createScopedKey(bucket) {
    const key = await showFormDialog({
        title: `New key for “${bucket}”`, action: "Create",
        content: [
            labelled("Access", select(modes, "read-write", {name: "access"})),
            prefixField(),
            field("Days until it expires", "days", {type: "number", min: 1, max: 3650, placeholder: "Never"}),
        ],
        save: ({access, prefix, days}) =>
            createAccessKey({bucket, access: /** @type {"read" | "write" | "read-write"} */ (access), prefix,
                lifetime_seconds: days === "" ? null : Number(days) * 86400}),
    });
    if (key) showSecret(key);
}

export function prefixField() {
    return field("Prefix", "prefix", {maxlength: 1024, placeholder: "All objects", autocapitalize: "none",
        hint: "Only objects whose names start with this, such as logs/"});
}

/** @param {Reply<"access-keys", "POST">} key */
function showSecret({id, secret}) {
    openResultDialog("Your new access key", [
        copyField("Access key ID", id), copyField("Secret key", secret),
        element("p", {class: "hint"}, "Copy the secret key now. It won’t be shown again."),
    ]);
}

/** @param {AccessKey} key */
async function deleteKey(key, reload) {
    const isConfirmed = await confirmAction("Delete this access key?",
        `Apps that use ${key.id} will lose access to your files.`, "Delete key");
    if (!isConfirmed) return;
    try {
        await deleteAccessKey(key);
        toast("Access key deleted");
        await reload();
    } catch (error) {
        showError(error, "Couldn’t delete the access key");
    }
}
