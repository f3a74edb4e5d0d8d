// Users and teams with their roles, which can be changed, and a form that adds others.

import {element, icon, iconButton} from "../core/dom.js";
import {titleOfRole} from "../core/roles.js";
import {field, labelled, makeForm, select} from "./form.js";
import {notify, report} from "./notices.js";

export class RoleList {
    element;
    #options;
    #form;
    #list = element("ul", {class: "plain-list"});
    /** Suggestions for the field. */
    #known = element("datalist", {id: "known-names"});

    /**
     * Options: `label` of the field and `action` of the form; `roles` that can be chosen; `set(name, role)`,
     * `remove(name)` and `load()`, which calls `show`; `ending(name)`, what the button to remove somebody says.
     */
    constructor(options) {
        this.#options = options;
        const {label, action, roles} = options;
        this.#form = makeForm({
            content: [
                field(label, "username", {required: true, maxlength: 40, autocapitalize: "none",
                    spellcheck: "false", list: this.#known.id}),
                labelled("Role", select(roles, roles[0].key, {name: "role"})),
            ],
            action, send: ({username, role}) => this.#add(username.trim().toLowerCase(), role),
        });
        this.#form.classList.add("in-line");
        this.element = element("section", {}, this.#form, this.#known, this.#list);
    }

    focus() {
        this.#form.elements.username.focus();
    }

    /** @param entries `{name, displayName}`. Browsers find both, and enter the name. */
    suggest(entries) {
        this.#known.replaceChildren(...entries.map(({name, displayName}) =>
            element("option", {value: name, label: displayName || null})));
    }

    /** @param entries `{name, role, title, detail, isTeam, isFixed, tag}` */
    show(entries) {
        this.#list.replaceChildren(...entries.map(entry => this.#makeRow(entry)));
    }

    async #add(name, role) {
        await this.#options.set(name, role);
        this.#form.reset();
        this.focus();
        await this.#options.load();
    }

    #makeRow({name, role, title = name, detail = "", isTeam = false, isFixed = false, tag = null}) {
        return element("li", {}, icon(isTeam ? "users" : "user"),
            element("div", {}, element("strong", {}, title), element("small", {}, detail)),
            tag ? element("span", {class: "tag"}, tag)
                : isFixed ? element("span", {class: "hint"}, titleOfRole(role)) : this.#makeControls(name, role));
    }

    #makeControls(name, role) {
        return [
            select(this.#options.roles, role, {"aria-label": `Role of ${name}`,
                onchange: event => this.#change(name, event.target.value)}),
            iconButton("close", this.#options.ending(name), () => this.#remove(name)),
        ];
    }

    async #change(name, role) {
        try {
            await this.#options.set(name, role);
            notify(`${name}: ${titleOfRole(role).toLowerCase()}`);
        } catch (error) {
            report(error, `The role of ${name} stays`);
            await this.#options.load();
        }
    }

    async #remove(name) {
        try {
            await this.#options.remove(name);
            this.focus();
        } catch (error) {
            report(error, `${name} keeps the role`);
        }
        await this.#options.load();
    }
}
