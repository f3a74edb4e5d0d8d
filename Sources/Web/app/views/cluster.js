// The nodes of the cluster, what may fail, and which copies are missing. Only administrators see it.

import {cluster} from "../core/cluster.js";
import {element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {Grid} from "../parts/grid.js";
import {openMenu} from "../parts/menu.js";
import {notify} from "../parts/notices.js";
import {makeTabs} from "../parts/tabs.js";

const pauseMilliseconds = 5_000;

export class ClusterView {
    element;
    #promise = element("section", {class: "card promise"});
    #grid;
    #timer = null;
    /** The most copies that were missing since the view was opened, for the progress. */
    #mostMissing = 0;
    #ending = new AbortController();

    constructor() {
        this.#grid = new Grid({
            label: "Nodes",
            columns: [
                {key: "name", title: "Node", cell: node => element("div", {class: "names"},
                    element("span", {}, `${node.name} · ${node.zone}`),
                    element("small", {}, [stateOf(node), describeDisk(node)].filter(Boolean).join(" · ")))},
                {key: "state", title: "State", cell: node => element("span",
                    {class: node.reachable ? null : "problem"}, stateOf(node))},
                {key: "role", title: "Roles", cell: node => element("span", {}, node.roles.join(", "))},
                {key: "disk", title: "Disk", cell: makeDisk},
                {key: "place", title: "Address", cell: node => element("span", {}, node.address)},
            ],
            picture: () => icon("node"),
            onMenu: ([node], place) => openMenu(commandsFor(node), place),
        });
        this.element = element("div", {class: "view cluster"},
            element("header", {class: "top"}, makeTabs("cluster")), this.#promise, this.#grid.element);
    }

    async open() {
        clearTimeout(this.#timer);
        const {signal} = this.#ending;
        try {
            if (!document.hidden) this.#show(await cluster({signal}));
        } finally {
            if (!signal.aborted) this.#timer = setTimeout(() => this.open().catch(() => {}), pauseMilliseconds);
        }
    }

    close() {
        this.#ending.abort();
        clearTimeout(this.#timer);
    }

    #show(state) {
        this.#promise.replaceChildren(...this.#describe(state));
        this.#grid.show(state.nodes.map(node => ({...node, id: `${node.id}`, name: `Node ${node.id}`})));
    }

    #describe({nodes, copies, tolerated_losses: losses, repairs}) {
        const missing = Number(repairs.missing_copies);
        const lost = Number(repairs.chunks_without_copy);
        this.#mostMissing = missing === 0 ? 0 : Math.max(this.#mostMissing, missing);
        const isKnown = repairs.silent_groups === 0;
        const down = nodes.filter(({reachable}) => !reachable).length;
        const parts = [element("h2", {}, promiseOf(nodes, losses, repairs)),
            element("p", {class: "hint"}, copies === null ? "" : describeCopies(copies, down))];
        if (lost > 0) {
            parts.push(element("p", {class: "problem"},
                `${format.count(lost, "piece")} of files have no copy now. They come back if their nodes do.`));
        }
        if (missing > 0) {
            const made = this.#mostMissing - missing;
            parts.push(element("p", {}, `${format.count(missing, "copy", "copies")} missing `
                + `(${format.size(repairs.missing_bytes)}). The cluster is making them again.`),
            element("progress", {max: this.#mostMissing, value: made, "aria-label": "Copies made again"}));
        } else if (isKnown && lost === 0 && down > 0) {
            parts.push(element("p", {}, `Copies: none to be made unless ${format.count(down, "node")} `
                + `${down === 1 ? "stays" : "stay"} down.`));
        } else if (isKnown && lost === 0) {
            parts.push(element("p", {class: "fine"}, icon("check"), "No copy is missing."));
        }
        if (!isKnown) {
            parts.push(element("p", {class: "problem"}, "Some metadata doesn’t answer, so more may be missing."));
        }
        return parts;
    }
}

function describeCopies(copies, down) {
    const usual = `${copies} copies of every file, each on a node of its own.`;
    if (down === 0) return `There are ${usual}`;
    return `The cluster keeps ${usual} Those on ${down === 1 ? "the node that is" : "nodes that are"} down `
        + "can’t be read now.";
}

/** @param losses how many nodes may fail while all work and no copy is missing */
function promiseOf(nodes, losses, repairs) {
    if (losses === null) return "The cluster is still starting";
    const down = nodes.filter(({reachable}) => !reachable).length;
    const left = Math.max(0, Math.min(losses - down, lossesLeftByCopies(repairs)));
    if (down > 0) {
        const state = `${down} of ${nodes.length} nodes ${down === 1 ? "is" : "are"} down`;
        return left === 0 ? `${state}. No other may fail now: files could be lost`
            : `${state}. ${left} more may fail now, and no file is lost`;
    }
    if (left === 0) return `No node may fail${losses > 0 ? " now" : ""}: files could be lost`;
    return `Any ${left === 1 ? "node" : `${left} nodes`} of ${nodes.length} may fail at once, and no file is lost`;
}

/** A piece that lacks copies has two or more, unless the server counts it among those with fewer. */
function lossesLeftByCopies(repairs) {
    if (Number(repairs.chunks_with_one_copy) + Number(repairs.chunks_without_copy) > 0) return 0;
    return Number(repairs.missing_copies) > 0 ? 1 : Infinity;
}

function stateOf({reachable, draining}) {
    if (!reachable) return "Doesn’t answer";
    return draining ? "Draining" : "Works";
}

/** Empty for a node that can't say it. */
function describeDisk({disk, reachable}) {
    if (!reachable) return "";
    return disk ? `${format.size(disk.free)} free` : "no files";
}

function makeDisk(node) {
    if (!node.disk) return "";
    const {size, free} = node.disk;
    const used = Number(size) - Number(free);
    return element("div", {class: "disk", title: `${format.size(node.disk.chunk_bytes)} of files`},
        element("meter", {min: 0, max: size, value: used, high: size * 0.9, "aria-label": `Disk of ${node.name}`}),
        element("small", {}, `${format.size(free)} of ${format.size(size)} free`));
}

/** Only the command line changes the nodes: it needs the directory that `holdfast init` made. */
function commandsFor({id, draining}) {
    const commands = [
        draining ? ["Cancel the drain", "restore", `holdfast node undrain --dir DIR ${id}`]
            : ["Move its files and votes to others", "move", `holdfast node drain --dir DIR ${id}`],
        ["Remove it for good", "trash", `holdfast node remove --dir DIR ${id}`],
        ["Add another node", "plus", "holdfast node add --dir DIR"],
    ];
    return commands.map(([text, name, command]) => ({text, icon: name, command, run: () => copy(command)}));
}

async function copy(command) {
    try {
        await navigator.clipboard.writeText(command);
        notify("The command is copied. DIR is what holdfast init made");
    } catch {
        notify(`On the command line: ${command}`);
    }
}
