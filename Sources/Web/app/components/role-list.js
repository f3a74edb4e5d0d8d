// An editable list of users and teams with their roles, and a form to add more.

import {element} from "../core/dom.js";
import {faceAndName, faceOf, fullName, identityOf, nameOf} from "../core/display-names.js";
import {count} from "../core/format.js";
import {titleOfRole} from "../core/roles.js";
import {recipientPicker} from "../sharing/recipient-picker.js";
import {createForm, select} from "./form.js";
import {choice} from "./saving-dialog.js";

export class RoleList {
    element;
    #options;
    #form;
    #list = element("ul", {class: "role-list"});
    #picker;

    /**
     * Options: the saving `dialog`; the list's `heading`, the field's `label` and the form's `action`; the available
     * `roles`; `set(name, role)`; `remove(name)`; and `load()`, which must call `show`. Optional: `defaultRole`, a
     * `note` that replaces the form, the picker's `teams` and `exclude`, and `invite(address, role)`, which handles an
     * email address without an account and returns whether it did.
     */
    constructor(options) {
        this.#options = options;
        const {heading, label, action, roles, defaultRole = roles[0].key, note, teams, exclude} = options;
        this.#picker = recipientPicker({label, name: "username", teams, exclude});
        this.#form = createForm({
            content: [this.#picker.element, select(roles, defaultRole, {name: "role", "aria-label": "Role"})],
            action, send: () => this.#add(),
        });
        options.dialog.confirm = async () => !this.#picker.input.value.trim() || this.#add();
        this.#form.classList.add("inline-form");
        this.element = element("section", {}, note ? element("p", {class: "hint"}, note) : this.#form,
            element("h3", {}, heading), this.#list);
    }

    /**
     * @param entries `{name, role, isSelf, details, fixed, more, members}`; `fixed` replaces the menu, `more` extends it,
     * and `members` are the `{name, role}` of those who have access through a team
     */
    show(entries) {
        const focused = this.#list.querySelector("li:focus-within")?.dataset.name;
        this.#list.replaceChildren(...entries.flatMap(entry =>
            [this.#createRow(entry), ...entry.members?.length > 0 ? [this.#createMembers(entry)] : []]));
        if (focused) (this.#list.querySelector(`[data-name="${focused}"] button`) ?? this.#picker.input).focus();
    }

    async #add() {
        const role = new FormData(this.#form).get("role");
        let recipient;
        try {
            recipient = await this.#picker.resolve();
        } catch (error) {
            if (!error.address || !this.#options.invite) throw error;
            const isInvited = await this.#options.invite(error.address, role);
            if (isInvited) this.#form.reset();
            return isInvited;
        }
        return this.#save(async () => {
            await this.#options.set(recipient.name, role);
            this.#form.reset();
            this.#picker.input.focus();
        });
    }

    #save(work) {
        return this.#options.dialog.save(() => work().finally(this.#options.load));
    }

    #createMembers({name: team, members}) {
        return element("li", {class: "members"}, element("details", {},
            element("summary", {}, `${count(members.length, "member")} of `, nameOf(team)),
            element("ul", {}, members.map(({name, role}) => element("li", {},
                faceAndName(name, fullName), element("span", {class: "hint"}, titleOfRole(role)))))));
    }

    /**
     * @param {{name: string, role: API.Role, isSelf?: boolean, details?: Child[], fixed?: string, more?: MenuItem[]}}
     * options
     */
    #createRow({name, role, isSelf, details = [], fixed, more = []}) {
        const {roles, set, remove} = this.#options;
        const entries = () => [
            ...roles.map(({key, title}) =>
                ({text: title, icon: key === role ? "check" : "none", run: () => this.#save(() => set(name, key))})),
            null, ...more,
            {text: "Remove", icon: "close", kind: "danger", run: () => this.#save(() => remove(name))},
        ];
        return element("li", {class: "entry", "data-name": name}, faceOf(name, "large"),
            element("p", {}, element("b", {}, nameOf(name), isSelf ? " (you)" : null),
                element("small", {}, nameOf(name, () => [identityOf(name), ...details].filter(Boolean).join(" · ")))),
            fixed ? element("span", {class: "hint"}, fixed)
                : choice(titleOfRole(role), entries, {"aria-label": `${titleOfRole(role)}: ${fullName(name)}`}));
    }
}
