// An editable list of users and teams with their roles, and a form to add more.

import {element, icon, iconButton} from "../core/dom.js";
import {titleOfRole} from "../core/roles.js";
import {recipientPicker} from "../sharing/recipient-picker.js";
import {labelled, createForm, select} from "./form.js";
import {toast, showError} from "./toasts.js";

export class RoleList {
    element;
    #options;
    #form;
    #list = element("ul", {class: "plain-list"});
    #picker;
    /** The last change. Arrow keys step through the roles, and an earlier request must not overtake a later one. */
    #saving = Promise.resolve();

    /**
     * Options: the field's `label` and the form's `action`; the available `roles`; `set(name, role)`; `remove(name)`;
     * `load()`, which must call `show`; and `removeLabel(name)`. Optional: `defaultRole`, and the picker's `teams` and
     * `exclude`.
     */
    constructor(options) {
        this.#options = options;
        const {label, action, roles, defaultRole = roles[0].key, teams, exclude} = options;
        this.#picker = recipientPicker({label, name: "username", teams, exclude});
        this.#form = createForm({
            content: [this.#picker.element, labelled("Role", select(roles, defaultRole, {name: "role"}))],
            action, send: ({role}) => this.#add(role),
        });
        this.#form.classList.add("inline-form");
        this.element = element("section", {}, this.#form, this.#list);
    }

    focus() {
        this.#picker.input.focus();
    }

    /** @param entries `{name, role, title, detail, isTeam, isFixed, tag, control}`; `control` is an additional button */
    show(entries) {
        this.#list.replaceChildren(...entries.map(entry => this.#createRow(entry)));
    }

    async #add(role) {
        const recipient = await this.#picker.resolve();
        if (!recipient) throw new Error(`Couldn’t find “${this.#picker.input.value.trim()}”`);
        await this.#saving;
        await this.#options.set(recipient.name, role);
        this.#form.reset();
        this.focus();
        await this.#options.load();
    }

    #createRow({name, role, title = name, detail = "", isTeam = false, isFixed = false, tag = null, control = null}) {
        return element("li", {}, icon(isTeam ? "users" : "user"),
            element("div", {}, element("strong", {}, title), element("small", {}, detail)),
            tag ? element("span", {class: "tag"}, tag)
                : isFixed ? element("span", {class: "hint"}, titleOfRole(role))
                    : this.#createControls(name, role, control));
    }

    #createControls(name, role, control) {
        const change = async (menu, wanted) => {
            if (await this.#change(name, wanted)) role = wanted;
            else if (menu.value === wanted) menu.value = role;
        };
        return [
            select(this.#options.roles, role, {"aria-label": `Role for ${name}`,
                onchange: ({target, target: {value}}) => this.#enqueue(() => change(target, value))}),
            control,
            iconButton("close", this.#options.removeLabel(name), () => this.#enqueue(() => this.#remove(name))),
        ];
    }

    #enqueue(work) {
        this.#saving = this.#saving.then(work);
    }

    /** @returns whether the role was saved */
    async #change(name, role) {
        try {
            await this.#options.set(name, role);
            toast(`${name}: ${titleOfRole(role).toLowerCase()}`);
            return true;
        } catch (error) {
            showError(error, `Couldn’t change the role for ${name}`);
            this.#enqueue(this.#options.load);
            return false;
        }
    }

    async #remove(name) {
        try {
            await this.#options.remove(name);
            this.focus();
        } catch (error) {
            showError(error, `Couldn’t remove ${name}`);
        }
        await this.#options.load();
    }
}
