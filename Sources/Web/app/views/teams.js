// The list of teams, for administrators.

import * as actions from "../accounts/teams.js";
import {allUsers} from "../api/accounts.js";
import {teams} from "../api/teams.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {tabs} from "../components/tabs.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {faceOf, remember} from "../core/display-names.js";

export class TeamsView {
    element;
    #refresh;
    #grid;
    #users = [];
    #message = element("div", {class: "message"});

    constructor({refresh, received}) {
        // The navigation lists the teams too.
        this.#refresh = () => refresh().then(() => received.refresh()).catch(showError);
        this.#grid = new Grid({
            label: "Teams",
            columns: [
                {key: "name", title: "Name", cell: team => element("div", {class: "names"},
                    element("span", {}, team.display_name), element("small", {}, describe(team)))},
                {key: "place", title: "ID", cell: team => element("span", {}, team.name)},
                {key: "users", title: "Members", cell: team => element("span", {title: describe(team)},
                    describe(team))},
                {key: "modified", title: "Created", cell: team => format.date(team.created_at)},
            ],
            preview: team => faceOf(team.name),
            onMenu: ([team], place) => openMenu(this.#menuItems(team), place),
        });
        const add = button("New team", () => this.#run(actions.create()), {icon: "plus", kind: "primary"});
        this.element = element("div", {class: "view teams"},
            element("header", {class: "top"}, tabs("teams"), element("div", {class: "tools"}, add)),
            this.#grid.element, this.#message);
    }

    async open() {
        const [known, users] = await Promise.all([teams(), allUsers()]);
        this.#users = users;
        remember([...known, ...users]);
        this.#grid.show(known.map(team => ({...team, id: team.name})));
        this.#message.replaceChildren(...(known.length > 0 ? [] : [icon("users"),
            element("h2", {}, "No teams yet"),
            element("p", {}, "Each team has a shared drive, and you can share files with a whole team.")]));
    }

    async #run(action) {
        await action;
        await this.#refresh();
    }

    #menuItems(team) {
        return [
            {text: "Members and links", icon: "user-plus",
                run: () => this.#run(actions.changeMembers(team, true).catch(showError))},
            {text: "Rename", icon: "rename",
                run: () => this.#run(actions.rename(team))},
            {text: "Drives and quotas", icon: "space",
                run: () => this.#run(actions.changeDrives(team))},
            null,
            {text: "Delete", icon: "trash", kind: "danger",
                run: () => this.#run(actions.remove(team, this.#users.map(({username}) => username)))},
        ];
    }
}

function describe({members}) {
    return members.map(({username, display_name: name}) => name || username).join(", ") || "No members yet";
}
