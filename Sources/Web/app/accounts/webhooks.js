// Webhooks: the card in a user's settings, and the administrators' list.

import {send} from "../api/client.js";
import {copyField} from "../components/copy-field.js";
import {confirmAction, openDialog, openResultDialog, showFormDialog} from "../components/dialog.js";
import {field} from "../components/form.js";
import {PagedList, pageSize} from "../components/paged-list.js";
import {showError, toast} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {ownDrivePath} from "../core/locations.js";
import {linkToFile} from "../core/route.js";
import {pickFolder} from "../files/folder-picker.js";

const titles = {active: "Active", retrying: "Retrying", suspended: "Suspended", disabled: "Disabled"};

export class WebhookCard {
    element = element("section", {class: "webhooks"});
    /** @type {"webhooks" | "cluster/webhooks"} */
    #path;
    #isOwn;
    #webhooks = new PagedList({
        read: cursor => send("GET", this.#path, {query: this.#isOwn ? undefined : {limit: pageSize, cursor}})
            .then(page => ({...page, items: page.webhooks})),
        show: webhooks => this.#show(webhooks),
    });

    constructor({ofAllUsers = false} = {}) {
        this.#isOwn = !ofAllUsers;
        this.element.classList.toggle("card", ofAllUsers);
        this.#path = ofAllUsers ? "cluster/webhooks" : "webhooks";
    }

    async load() {
        await this.#webhooks.reload();
        return this.#webhooks.items;
    }

    #show(webhooks) {
        const {more} = this.#webhooks;
        this.element.replaceChildren(
            element("div", {class: "card-head"}, this.#isOwn ? element("h3", {}, "Webhooks") : element("h2", {}, "All webhooks"),
                this.#isOwn && button("Add webhook", () => this.#create(), {icon: "plus"})),
            element("p", {class: "hint"}, this.#isOwn ? "A webhook tells another app about the changes in a folder."
                : `Users have ${more.hidden ? "" : "at least "}${format.count(webhooks.length, "webhook")}.`),
            element("ul", {class: "plain-list"}, webhooks.map(webhook => this.#createRow(webhook))), more);
    }

    #createRow(webhook) {
        const {host, url, path, status, detail, folder_id: id, created_by: creator} = webhook;
        const action = (text, run) => button(text, async ({currentTarget: pressed}) => {
            pressed.disabled = true;
            await run().catch(error => showError(error, `Couldn’t ${text.toLowerCase()} the webhook`));
            pressed.disabled = false;
        }, {"aria-label": `${text} the webhook to ${host}`});
        const place = !this.#isOwn ? `Created by ${creator} in the drive ${id.split(":")[0]}`
            : path === null ? "Folder in the trash"
            : element("a", {href: linkToFile({id})}, path.split("/").at(-1).replace(/^.+:.+$/, "Shared folder"));
        return element("li", {},
            element("div", {}, element("strong", {}, url ?? host),
                element("small", {}, place, ` · ${titles[status]}`, detail && ` · ${detail}`)),
            button("Deliveries", () => this.#showDeliveries(webhook).catch(showError),
                {"aria-label": `Deliveries to ${host}`}),
            this.#isOwn && action("Test", () => this.#test(webhook)),
            this.#isOwn && status === "disabled" && action("Enable", () => this.#enable(webhook)),
            action("Delete", () => this.#delete(webhook)));
    }

    async #create() {
        const folder = await pickFolder({
            title: "Choose the folder to watch", action: "Next", start: {path: `${ownDrivePath()}/`}, excluded: [],
            /** @param {Item} file */
            allows: ({role}) => role !== "uploader",
        });
        const created = folder && await showFormDialog({
            title: "New webhook", action: "Create",
            content: field("URL", "url", {type: "url", required: true, maxlength: 1024,
                placeholder: "https://example.com/hook", hint: "It will receive the names of the files that change."}),
            save: ({url}) => send("POST", "webhooks", {body: {folder_id: folder.id, url: url.trim()}}),
        });
        if (!created) return;
        openResultDialog("Your new webhook", [
            copyField("Signing secret", created.secret),
            element("p", {class: "hint"}, "Copy the secret now. It won’t be shown again. "
                + "The receiver uses it to verify messages, with any Standard Webhooks library."),
        ]);
        await this.load().catch(showError);
    }

    /** @param {API.Webhook} webhook */
    async #showDeliveries({id, host}) {
        const deliveries = (await this.load()).find(webhook => webhook.id === id)?.deliveries ?? [];
        openDialog({
            title: `Recent deliveries to ${host}`,
            content: deliveries.length === 0 ? element("p", {}, "Nothing has been sent yet.")
                : element("ul", {class: "plain-list", tabindex: 0}, deliveries.map(({time, test, succeeded, detail}) =>
                    element("li", {}, icon(succeeded ? "check" : "warning"),
                        element("div", {}, element("strong", {}, detail),
                            element("small", {}, format.exactDate(time), test && " · Test"))))),
        });
    }

    /** @param {API.Webhook} webhook */
    async #test({id}) {
        const {succeeded, detail} = await send("POST", `webhooks/${id}/test`);
        toast(detail, succeeded ? {} : {kind: "problem"});
        await this.load();
    }

    /** @param {API.Webhook} webhook */
    async #enable({id}) {
        await send("POST", `webhooks/${id}/enable`);
        toast("Webhook enabled");
        await this.load();
    }

    /** @param {API.Webhook} webhook */
    async #delete({id, host}) {
        const isConfirmed = await confirmAction("Delete this webhook?",
            `${host} will no longer be told about changes.`, "Delete webhook");
        if (!isConfirmed) return;
        await send("DELETE", `${this.#path}/${id}`);
        toast("Webhook deleted");
        await this.load();
    }
}

/** The webhooks of all users, for administrators. */
export function webhookPanel() {
    const card = new WebhookCard({ofAllUsers: true});
    card.load().catch(error => showError(error, "Couldn’t load the webhooks"));
    return card.element;
}
