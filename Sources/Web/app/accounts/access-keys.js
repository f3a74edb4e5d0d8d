// The card with the user's keys for programs that speak S3.

import {accessKeys, createAccessKey, deleteAccessKey} from "../core/accounts.js";
import {button, element, icon} from "../core/dom.js";
import {currentEdge} from "../core/edges.js";
import {copyField} from "../parts/copy-field.js";
import {ask, openDialog} from "../parts/dialog.js";
import {notify, report} from "../parts/notices.js";

export class AccessKeyCard {
    element = element("section", {class: "card"});
    #drive;

    constructor({drive}) {
        this.#drive = drive;
    }

    async load() {
        const keys = await accessKeys();
        this.element.replaceChildren(
            element("div", {class: "card-head"}, element("h2", {}, "Access keys"),
                button("Create a key", () => this.#create(), {icon: "key"})),
            element("p", {class: "hint"}, "Programs that speak S3 open your files with such a key. "
                + `They find them in the bucket “${this.#drive.name}” at ${currentEdge().origin}.`),
            element("ul", {class: "plain-list"}, keys.map(key => this.#makeKey(key))));
    }

    #makeKey(key) {
        return element("li", {}, icon("key"),
            element("div", {}, element("strong", {}, key.id),
                key.active ? null : element("small", {}, "Opens nothing: an administrator has disabled it")),
            button("Delete", () => this.#delete(key), {"aria-label": `Delete the key ${key.id}`}));
    }

    async #create() {
        try {
            const {id, secret} = await createAccessKey();
            await this.load();
            const opened = openDialog({
                title: "Your new access key",
                content: element("div", {class: "made"}, copyField("Key", id), copyField("Secret", secret),
                    element("p", {class: "hint"}, "Copy the secret now. Nobody can see it again.")),
                buttons: [button("Done", () => opened.close(null), {kind: "primary"})],
                isLasting: true,
            });
        } catch (error) {
            report(error, "There is no new key");
        }
    }

    async #delete(key) {
        const answer = await ask("Delete this access key?",
            element("p", {}, `Programs that use ${key.id} can’t open your files any more.`), [
                {text: "Cancel", outcome: null},
                {text: "Delete the key", outcome: "delete", kind: "primary danger"},
            ]);
        if (answer !== "delete") return;
        try {
            await deleteAccessKey(key);
            notify("The access key is deleted");
            await this.load();
        } catch (error) {
            report(error, "The key still works");
        }
    }
}
