// Everybody who has an account. Only administrators see it.

import * as actions from "../accounts/actions.js";
import {allPeople} from "../core/accounts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {matching} from "../files/order.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {makeTabs} from "../parts/tabs.js";

export class PeopleView {
    element;
    #person;
    #refresh;
    #grid;
    #people = [];
    #field = element("input", {type: "search", placeholder: "Find a person", "aria-label": "Find a person",
        oninput: () => this.#show()});

    constructor({person, refresh}) {
        this.#person = person;
        this.#refresh = refresh;
        this.#grid = new Grid({
            label: "People",
            columns: [
                {key: "name", title: "Username", cell: person => element("div", {class: "names"},
                    element("span", {}, person.username), element("small", {},
                        [person.display_name, describe(person)].filter(Boolean).join(" · ")))},
                {key: "place", title: "Name", cell: person => element("span", {}, person.display_name)},
                {key: "email", title: "E-mail", cell: person => element("span", {}, person.email)},
                {key: "person", title: "Role", cell: person => describe(person)},
                {key: "modified", title: "Since", cell: person => format.date(person.created_at)},
            ],
            picture: () => icon("person"),
            onMenu: ([person], place) => openMenu(this.#entriesFor(person), place),
        });
        const add = button("Invite", () => this.#add(), {icon: "person-plus", kind: "primary"});
        this.element = element("div", {class: "view people"},
            element("header", {class: "top"},
                makeTabs("people"),
                element("div", {class: "tools"},
                    element("label", {class: "search"}, icon("search"), this.#field), add)),
            this.#grid.element);
    }

    async open() {
        this.#people = await allPeople();
        this.#show();
    }

    close() {}

    #show() {
        const entries = this.#people.map(person => ({
            ...person, id: person.username,
            name: [person.username, person.display_name, person.email].join(" "),
        }));
        this.#grid.show(matching(entries, this.#field.value).map(entry => ({...entry, name: entry.id})));
    }

    async #add() {
        const username = await actions.add();
        await this.#refresh();
        if (!username) return;
        this.#field.value = "";
        this.#show();
        this.#grid.reveal({id: username});
    }

    async #run(action) {
        await action;
        await this.#refresh();
    }

    /** Administrators can't lock themselves out. */
    #entriesFor(person) {
        const {username, disabled, administrator} = person;
        const isOther = username !== this.#person.username;
        const others = this.#people.filter(other => other.username !== username);
        const change = (text, name, changes, outcome, command, question) =>
            ({text, icon: name, command, run: () => this.#run(actions.change(person, changes, outcome, question))});
        return [
            {text: "Limit the space", icon: "space", command: `holdfast person quota ${username} --quota BYTES`,
                run: () => this.#run(actions.setQuotaOf(person))},
            isOther && {text: "Reset the password", icon: "key", command: `holdfast person invite ${username}`,
                run: () => this.#run(actions.resetPassword(person))},
            isOther && (administrator
                ? change("End the administrator’s role", "person", {administrator: false},
                    "is no longer an administrator", `holdfast person demote ${username}`,
                    {title: `End the administrator’s role of ${username}?`, answer: "End the role",
                        text: "They can no longer manage people, teams and the space of others."})
                : change("Make an administrator", "people", {administrator: true},
                    "is an administrator now", `holdfast person promote ${username}`,
                    {title: `Make ${username} an administrator?`, answer: "Make an administrator",
                        text: "They can then manage all people and teams, and also remove you."})),
            !administrator && (person.may_create_buckets
                ? change("Don’t allow new buckets", "block", {may_create_buckets: false},
                    "can no longer create buckets", `holdfast person deny-buckets ${username}`)
                : change("Allow creating buckets", "check", {may_create_buckets: true},
                    "can create buckets now", `holdfast person allow-buckets ${username}`)),
            isOther && (disabled
                ? change("Enable", "check", {disabled: false}, "can sign in again",
                    `holdfast person enable ${username}`)
                : change("Disable", "block", {disabled: true}, "is disabled",
                    `holdfast person disable ${username}`, {title: `Disable ${username}?`, answer: "Disable",
                        text: "Their devices, access keys and links stop working until you enable the account. "
                            + "Their files stay."})),
            isOther && null,
            isOther && {text: "Remove", icon: "trash", kind: "danger",
                command: `holdfast person remove ${username} --heir NAME`, run: () => this.#run(actions.remove(person, others))},
        ].filter(entry => entry !== false);
    }
}

function describe({administrator, disabled}) {
    if (disabled) return "Disabled";
    return administrator ? "Administrator" : "Person";
}
