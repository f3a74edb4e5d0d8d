// The account card for S3 access keys.

import {accessKeys, createAccessKey, deleteAccessKey} from "../api/accounts.js";
import {currentEdge} from "../api/edges.js";
import {copyField} from "../components/copy-field.js";
import {showConfirmDialog, openDialog} from "../components/dialog.js";
import {toast, showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";

export class AccessKeyCard {
    element = element("section");
    #drive;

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
            element("ul", {class: "plain-list"}, keys.map(key => this.#createRow(key))));
    }

    #createRow(key) {
        return element("li", {}, icon("key"),
            element("div", {}, element("strong", {}, key.id),
                key.active ? null : element("small", {}, "Disabled by an administrator")),
            button("Delete", () => this.#delete(key), {"aria-label": `Delete the key ${key.id}`}));
    }

    async #create() {
        try {
            const {id, secret} = await createAccessKey();
            await this.load();
            const opened = openDialog({
                title: "Your new access key",
                content: element("div", {class: "result"},
                    copyField("Access key ID", id), copyField("Secret key", secret),
                    element("p", {class: "hint"}, "Copy the secret key now. It won’t be shown again.")),
                buttons: [button("Done", () => opened.close(null), {kind: "primary"})],
                isPersistent: true,
            });
        } catch (error) {
            showError(error, "Couldn’t create an access key");
        }
    }

    async #delete(key) {
        const choice = await showConfirmDialog("Delete this access key?",
            element("p", {}, `Apps that use ${key.id} will lose access to your files.`), [
                {text: "Cancel", outcome: null},
                {text: "Delete key", outcome: "delete", kind: "primary danger"},
            ]);
        if (choice !== "delete") return;
        try {
            await deleteAccessKey(key);
            toast("Access key deleted");
            await this.load();
        } catch (error) {
            showError(error, "Couldn’t delete the access key");
        }
    }
}
