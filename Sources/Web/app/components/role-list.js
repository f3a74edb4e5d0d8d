// An editable list of users and teams with their roles, and a form to add more.

import {element, icon, iconButton} from "../core/dom.js";
import {titleOfRole} from "../core/roles.js";
import {field, labelled, createForm, select} from "./form.js";
import {toast, showError} from "./toasts.js";

export class RoleList {
    element;
    #options;
    #form;
    #list = element("ul", {class: "plain-list"});
    #suggestions = element("datalist", {id: "known-names"});

    /**
     * Options: the field's `label` and the form's `action`; the available `roles`; `set(name, role)`; `remove(name)`;
     * `load()`, which must call `show`; and `removeLabel(name)`.
     */
    constructor(options) {
        this.#options = options;
        const {label, action, roles} = options;
        this.#form = createForm({
            content: [
                field(label, "username", {required: true, maxlength: 40, autocapitalize: "none",
                    spellcheck: "false", list: this.#suggestions.id}),
                labelled("Role", select(roles, roles[0].key, {name: "role"})),
            ],
            action, send: ({username, role}) => this.#add(username.trim().toLowerCase(), role),
        });
        this.#form.classList.add("inline-form");
        this.element = element("section", {}, this.#form, this.#suggestions, this.#list);
    }

    focus() {
        this.#form.elements.username.focus();
    }

    /** @param entries `{name, displayName}`; browsers match both and insert the name */
    suggest(entries) {
        this.#suggestions.replaceChildren(...entries.map(({name, displayName}) =>
            element("option", {value: name, label: displayName || null})));
    }

    /** @param entries `{name, role, title, detail, isTeam, isFixed, tag}` */
    show(entries) {
        this.#list.replaceChildren(...entries.map(entry => this.#createRow(entry)));
    }

    async #add(name, role) {
        await this.#options.set(name, role);
        this.#form.reset();
        this.focus();
        await this.#options.load();
    }

    #createRow({name, role, title = name, detail = "", isTeam = false, isFixed = false, tag = null}) {
        return element("li", {}, icon(isTeam ? "users" : "user"),
            element("div", {}, element("strong", {}, title), element("small", {}, detail)),
            tag ? element("span", {class: "tag"}, tag)
                : isFixed ? element("span", {class: "hint"}, titleOfRole(role)) : this.#createControls(name, role));
    }

    #createControls(name, role) {
        return [
            select(this.#options.roles, role, {"aria-label": `Role for ${name}`,
                onchange: event => this.#change(name, event.target.value)}),
            iconButton("close", this.#options.removeLabel(name), () => this.#remove(name)),
        ];
    }

    async #change(name, role) {
        try {
            await this.#options.set(name, role);
            toast(`${name}: ${titleOfRole(role).toLowerCase()}`);
        } catch (error) {
            showError(error, `Couldn’t change the role for ${name}`);
            await this.#options.load();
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
