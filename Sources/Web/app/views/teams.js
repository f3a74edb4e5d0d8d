// The list of teams, for administrators.

import * as actions from "../accounts/teams.js";
import {searchDirectory} from "../api/accounts.js";
import {getTeam, pageOfTeams} from "../api/teams.js";
import {Grid} from "../components/grid.js";
import {openMenu} from "../components/menu.js";
import {PagedList, pageSize} from "../components/paged-list.js";
import {tabs} from "../components/tabs.js";
import {showError} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {faceOf, remember} from "../core/display-names.js";

export class TeamsView {
    element;
    searchLabel = "Search teams";
    #search;
    #refresh;
    /** @type {Grid<API.Team & {id: string}>} */
    #grid;
    #teams = new PagedList({
        read: cursor => pageOfTeams({limit: pageSize, cursor}), find: findTeams, show: teams => this.#show(teams),
    });
    #message = element("div", {class: "message"});

    /** @param {Context} context */
    constructor({refresh, received, search}) {
        this.#search = search;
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
        const add = button("New team", () => this.#add(), {icon: "plus", kind: "primary"});
        this.element = element("div", {class: "view teams"},
            element("header", {class: "top"}, tabs("teams"), element("div", {class: "tools"}, this.#teams.more, add)),
            this.#teams.status, this.#grid.element, this.#message);
    }

    open() {
        return this.#teams.reload();
    }

    submitSearch() {
        this.#grid.element.focus();
    }

    find(text) {
        this.#teams.searchSoon(text);
    }

    #show(teams) {
        remember(teams);
        this.#grid.show(teams.map(team => ({...team, id: team.name})));
        this.#message.replaceChildren(...(teams.length > 0 || this.#teams.text ? [] : [icon("users"),
            element("h2", {}, "No teams yet"),
            element("p", {}, "Each team has a shared drive, and you can share files with a whole team.")]));
    }

    async #add() {
        const name = await actions.create();
        await this.#refresh();
        if (!name || this.#teams.items.some(team => team.name === name)) return;
        this.#search.text = name;
        await this.#teams.search(name).catch(showError);
    }

    async #run(action) {
        await action;
        await this.#refresh();
    }

    /** @param {API.Team} team */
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
                run: () => this.#run(actions.remove(team))},
        ];
    }
}

async function findTeams(text) {
    const {results, truncated} = await searchDirectory(text);
    const teams = await Promise.all(results.filter(({kind}) => kind === "team").map(({name}) => getTeam(name)));
    return {items: teams.filter(Boolean), truncated};
}

/** @param {API.Team} team */
function describe({members}) {
    return members.map(({username, display_name: name}) => name || username).join(", ") || "No members yet";
}
