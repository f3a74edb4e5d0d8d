// All teams, with their members. Only administrators see it.

import * as actions from "../accounts/teams.js";
import {allUsers} from "../core/accounts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {teams} from "../core/teams.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {makeTabs} from "../parts/tabs.js";

export class TeamsView {
    element;
    #refresh;
    #grid;
    #users = [];
    #message = element("div", {class: "message"});

    constructor({refresh}) {
        this.#refresh = refresh;
        this.#grid = new Grid({
            label: "Teams",
            columns: [
                {key: "name", title: "Name", cell: team => element("div", {class: "names"},
                    element("span", {}, team.name), element("small", {}, describe(team)))},
                {key: "users", title: "Members", cell: team => element("span", {title: describe(team)},
                    describe(team))},
                {key: "modified", title: "Since", cell: team => format.date(team.created_at)},
            ],
            picture: () => icon("users"),
            onMenu: ([team], place) => openMenu(this.#entriesFor(team), place),
        });
        const add = button("New team", () => this.#run(actions.create()), {icon: "plus", kind: "primary"});
        this.element = element("div", {class: "view teams"},
            element("header", {class: "top"}, makeTabs("teams"), element("div", {class: "tools"}, add)),
            this.#grid.element, this.#message);
    }

    async open() {
        const [known, users] = await Promise.all([teams(), allUsers()]);
        this.#users = users;
        this.#grid.show(known.map(team => ({...team, id: team.name})));
        this.#message.replaceChildren(...(known.length > 0 ? [] : [icon("users"),
            element("h2", {}, "There are no teams"),
            element("p", {}, "A team has a drive for all its members, and files can be shared with it.")]));
    }

    close() {}

    async #run(action) {
        await action;
        await this.#refresh();
    }

    #entriesFor(team) {
        return [
            {text: "Members", icon: "user-plus", command: `holdfast team add ${team.name} USER`,
                run: () => this.#run(actions.changeMembers(team, this.#users))},
            {text: "Drives and space", icon: "space", command: `holdfast team drive ${team.name} NAME`,
                run: () => this.#run(actions.changeDrives(team))},
            null,
            {text: "Remove", icon: "trash", kind: "danger", command: `holdfast team delete ${team.name} --heir NAME`,
                run: () => this.#run(actions.remove(team, this.#users.map(({username}) => username)))},
        ];
    }
}

function describe({members}) {
    return members.map(({username}) => username).join(", ") || "No members yet";
}
