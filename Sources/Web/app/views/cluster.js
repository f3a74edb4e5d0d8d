// The cluster view for administrators: failing health checks, nodes, fault tolerance, operations, caches and tenants.

import {awaitedPackages} from "../api/cluster.js";
import {Grid} from "../components/grid.js";
import {tabs} from "../components/tabs.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";

const packagesIntervalMilliseconds = 60_000;

/**
 * A row of the table: a node of the cluster, or a cache node, which has only some of the fields.
 *
 * @typedef {Partial<Omit<API.Node, "id" | "roles">> & {id: string, name: string, zone: string, roles: string[],
 *     site?: API.Cache["site"], cache?: API.Cache, isStale: boolean}} NodeRow
 */

export class ClusterView {
    element;
    /** The view is needed most when the change feed can't connect. */
    awaitsFeed = true;
    #health = element("section", {class: "card health"});
    #packages = element("section", {class: "card packages", hidden: true});
    #packagesRequested = -Infinity;
    #usage = element("table");
    #tenants = element("details", {class: "card figures"},
        element("summary", {}, "Busiest users in the last minute"), this.#usage);
    #diskTable = element("table");
    #disks = element("details", {class: "card figures"}, element("summary", {}, "Disks"), this.#diskTable);
    #operationTable = element("table");
    #operations = element("details", {class: "card figures operations", open: true},
        element("summary", {}, "Operations"), this.#operationTable);
    /** @type {Grid<NodeRow>} */
    #grid;
    #watch;
    #lifetime = new AbortController();
    #unlock = button("Show details", () => this.#watch.unlock(), {kind: "primary"});

    /** @param {Context} context */
    constructor({cluster}) {
        this.#watch = cluster;
        cluster.addEventListener("change", () => this.#show(), {signal: this.#lifetime.signal});
        this.#grid = new Grid({
            label: "Nodes",
            columns: [
                {key: "name", title: "Node", cell: node => element("div", {class: "names"},
                    element("span", {}, `${node.name} · ${node.zone}`),
                    element("small", {}, [stateOf(node), describeDisk(node)].filter(Boolean).join(" · ")))},
                {key: "state", title: "Status", cell: node => element("span",
                    {class: node.reachable && !node.isStale && !hasDiskProblem(node) ? null : "problem"}, stateOf(node))},
                {key: "role", title: "Roles", cell: node => element("span", {}, node.roles.join(", "))},
                {key: "disk", title: "Disk", cell: diskCell},
                {key: "cache", title: "Cache", cell: cacheCell},
                {key: "place", title: "Address", cell: ({address}) => element("span", {title: address}, address ?? "")},
            ],
            preview: () => icon("node"),
        });
        this.element = element("div", {class: "view cluster"},
            element("header", {class: "top"}, tabs("cluster"), element("div", {class: "tools"}, this.#unlock)),
            this.#health, this.#packages, this.#operations, this.#disks, this.#tenants, this.#grid.element);
    }

    open() {
        this.#show();
        if (!this.#watch.state) this.#watch.unlock();
    }

    close() {
        this.#lifetime.abort();
    }

    #show() {
        const {state, updated, isStale, isLocked, problems} = this.#watch;
        const summary = isStale ? describeStaleness(updated) : !state ? []
            : [...isSingleNode(state) ? describeServer(state) : this.#describe(state),
                ...describeCapacity(state), describeBackup(state)];
        this.#health.replaceChildren(...summary, ...problems.map(describeProblem));
        this.#unlock.hidden = !isLocked;
        this.#health.hidden = !this.#health.hasChildNodes();
        this.#grid.element.hidden = !state || isSingleNode(state);
        this.#tenants.hidden = this.#grid.element.hidden || isStale;
        this.#disks.hidden = !state || isStale || state.nodes.flatMap(({disks}) => disks).length < 2;
        this.#operations.hidden = isStale || !state?.operations?.length;
        if (!state) return this.#grid.show([]);
        if (!isStale) this.#showPackages();
        this.#operationTable.replaceChildren(...operationRows(state.operations ?? []));
        this.#diskTable.replaceChildren(...diskRows(state.nodes));
        this.#usage.replaceChildren(...usageRows(state.tenants));
        const cacheNodes = state.caches.filter(({site}) => site)
            .map(({id, zone, up, site}) => ({id, zone, roles: ["cache"], reachable: up, address: site?.url, site}));
        this.#grid.show([...state.nodes, ...cacheNodes].map(node => ({
            ...node, id: `${node.id}`, name: `Node ${node.id}`, cache: state.caches.find(({id}) => id === node.id),
            isStale,
        })));
    }

    /** Keeps the last list after an error, which the health checks explain. */
    async #showPackages() {
        if (performance.now() - this.#packagesRequested < packagesIntervalMilliseconds) return;
        this.#packagesRequested = performance.now();
        const packages = await awaitedPackages(this.#lifetime.signal).catch(() => null);
        if (!packages) return;
        this.#packages.hidden = packages.length === 0;
        this.#packages.replaceChildren(element("h2", {}, "Missing for previews and search"),
            ...packages.map(({name, files}) =>
                element("p", {}, `${format.count(files, "file waits", "files wait")} for `, element("strong", {}, name))),
            element("p", {class: "hint"}, "Add what is missing on every edge. The files are then processed automatically."));
    }

    /** @param {Cluster} cluster */
    #describe({nodes, copies, tolerated_losses: losses, repairs, problems}) {
        const missing = Number(repairs.missing_copies);
        const isKnown = repairs.uncounted_groups === 0 && losses !== null;
        const isWhole = isKnown && !problems.some(({check}) =>
            ["data_unavailable", "data_lost", "copies_missing"].includes(check));
        const down = nodes.filter(({reachable}) => !reachable).length;
        const parts = [element("h2", {}, describeTolerance(nodes, losses)),
            element("p", {class: "hint"}, copies === null || !isKnown || missing > 0 ? "" : describeCopies(copies, down))];
        if (missing > 0) {
            parts.push(element("p", {}, `${format.count(missing, "replica")} missing `
                + `(${format.size(repairs.missing_bytes)}).`));
        } else if (isWhole && down > 0) {
            parts.push(element("p", {}, `No repair is needed unless ${format.count(down, "node")} `
                + `${down === 1 ? "stays" : "stay"} down.`));
        } else if (isWhole && !nodes.some(node => node.disk_trouble)) {
            parts.push(element("p", {class: "healthy"}, icon("check"), "All data is fully replicated."));
        }
        if (!isKnown) parts.push(element("p", {}, "Some replicas haven’t been counted yet, so more may be missing."));
        return parts;
    }
}

/** @param {Cluster} cluster */
function isSingleNode({nodes, caches}) {
    return nodes.length === 1 && !caches.some(({site}) => site);
}

/** @param {Cluster} cluster */
function describeServer({nodes: [node], problems}) {
    return [problems.length > 0 ? element("h2", {}, "The server needs attention")
        : element("h2", {class: "healthy"}, icon("check"), "The server is healthy"),
    diskCell({...node, name: "the server"})];
}

/** @param {Cluster} cluster */
function describeBackup({backup_age_seconds: age}) {
    return element("p", {class: "hint"},
        age === null ? "No backup has been made yet." : `Last backup: ${format.fullDate(Date.now() - age * 1000)}`);
}

/** @param {Cluster} cluster */
function describeCapacity({capacity}) {
    if (!capacity) return [];
    const {used, free, growth_per_day: growth, days_left: days} = capacity;
    const trend = growth ? ` ${growth < 0 ? "Shrinking" : "Growing"} by ${format.size(Math.abs(growth))} a day.` : "";
    const end = days === null ? "" : days < 2 ? " Full within 2 days." : ` Full in about ${format.count(days, "day")}.`;
    return [element("p", {}, `Usable capacity: ${format.size(used)} used, ${format.size(free)} free.${trend}${end}`)];
}

function row(tag, cells) {
    return element("tr", {}, ...cells.map(cell => element(tag, {}, `${cell}`)));
}

/** @param {NonNullable<Cluster["operations"]>} operations */
function operationRows(operations) {
    /** @param {typeof operations[0]} typeof */
    const state = ({reason, stalled, seconds_left: left}) => reason ? `${stalled ? "Stalled" : "Waiting"}: ${reason}`
        : left === null ? "Running" : `Running, ${format.duration(left)} left`;
    return [row("th", ["Operation", "Progress", "Status"]),
        ...operations.map(operation => row("td", [operation.name, operation.progress, state(operation)]))];
}

/** @param {API.Node[]} nodes */
function diskRows(nodes) {
    return [row("th", ["Disk", "Node", "Status", "Size", "Free", "Used"]),
        ...nodes.flatMap(({id, reachable, disks}) => disks.map(({path, state, size, free}) =>
            row("td", [path, id, reachable ? state : "unknown", ...["offline", "opening"].includes(state) ? ["", "", ""]
                : [format.size(size), format.size(free), `${Math.floor(100 - 100 * Number(free) / Number(size)) || 0}%`]])))];
}

/** @param {Cluster["tenants"]} tenants */
function usageRows(tenants) {
    return [row("th", ["User", "Requests", "Traffic", "Metadata rows", "Longest wait", "Refused"]),
        ...tenants.map(({name, requests, bytes, rows, wait_milliseconds: wait, refusals}) =>
            row("td", [name, requests, format.size(bytes), rows, `${(Number(wait) / 1000).toFixed(1)} s`, refusals]))];
}

function describeStaleness(updated) {
    const age = updated && format.duration((Date.now() - updated) / 1000);
    return [element("h2", {}, "The cluster’s state is unknown"),
        element("p", {class: "hint"}, updated ? `The figures below are out of date. Last update: ${age} ago.` : "")];
}

/** @param {Context["cluster"]["problems"][number]} problem */
function describeProblem({summary, details, advice}) {
    const text = details.length > 0 ? `: ${details.join("; ")}` : "";
    return element("p", {}, element("strong", {class: "problem"}, summary), `${text}. ${advice}`);
}

function describeCopies(copies, down) {
    const text = copies === 1 ? "Every file has one replica."
        : `Every file has at least ${copies} replicas, each on a different node.`;
    return down === 0 ? text : `${text} Replicas on nodes that are down are unavailable.`;
}

/**
 * @param {API.Node[]} nodes
 * @param left how many more nodes can fail, or null if that is unknown
 */
function describeTolerance(nodes, left) {
    const down = nodes.filter(({reachable}) => !reachable).length;
    const state = `${down} of ${nodes.length} nodes ${down === 1 ? "is" : "are"} down`;
    if (left === null) return down > 0 ? state : "It isn’t known yet whether a node can fail";
    if (down > 0) {
        return left === 0 ? `${state}. Another failure could lose data`
            : `${state}. ${left} more can fail without data loss`;
    }
    if (left === 0) return "A node failure could lose data";
    return `Any ${left === 1 ? "node" : `${left} nodes`} of ${nodes.length} can fail without data loss`;
}

/** @param {Partial<Pick<API.Node, "disk_trouble" | "disks">>} node */
function hasDiskProblem(node) {
    return node.disk_trouble || node.disks?.some(({state}) => state === "offline");
}

/** @param {NodeRow} node */
function stateOf(node) {
    const {reachable, draining, isStale, stale_seconds: age} = node;
    if (isStale) return "Unknown";
    if (!reachable) return "Unreachable";
    if (age) return "Not responding";
    if (hasDiskProblem(node)) return "Disk problem";
    return draining ? "Draining" : "Healthy";
}

/**
 * Empty for an unreachable node.
 *
 * @param {NodeRow} row
 */
function describeDisk({disk, reachable, site, cache}) {
    if (!reachable) return "";
    if (site && cache) return describeHits(cache);
    return disk ? `${format.size(disk.free)} free` : "no storage";
}

/** @param {API.Cache} cache */
function describeHits({hit_ratio: ratio}) {
    return ratio === null ? "no reads yet" : `${Math.round(ratio * 100)}% hits`;
}

/**
 * The hit ratio and the bytes saved by each tier, since the node started.
 *
 * @param {{cache?: API.Cache}} options
 */
function cacheCell({cache}) {
    if (!cache?.up) return "";
    const saved = [`${format.size(cache.memory_bytes)} RAM`, `${format.size(cache.disk_bytes)} disk`];
    const lines = [describeHits(cache), ...cache.hit_ratio === null ? [] : saved];
    const title = `Saved: ${saved.join(", ")}. Fetched: ${format.size(cache.origin_bytes)}`;
    return element("div", {class: "disk", title}, ...lines.map(line => element("small", {}, line)));
}

function diskCell(node) {
    if (node.site && node.reachable && Number(node.cache.disk_size) > 0) {
        return element("small", {}, `${format.size(node.cache.disk_used)} of ${format.size(node.cache.disk_size)} used`);
    }
    if (!node.disk) return "";
    const {size, free} = node.disk;
    const used = Number(size) - Number(free);
    return element("div", {class: "disk", title: `${format.size(node.disk.chunk_bytes)} of files`},
        element("progress",
            {max: size, value: used, class: used >= size * 0.85 && "full", "aria-label": `Disk of ${node.name}`}),
        element("small", {}, `${format.size(free)} of ${format.size(size)} free`),
        node.stale_seconds ? element("small", {}, `as of ${format.duration(node.stale_seconds)} ago`) : null);
}
