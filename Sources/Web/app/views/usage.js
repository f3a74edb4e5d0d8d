// For administrators: the storage, traffic and active users of the cluster, or of one user or team.

import {send} from "../api/client.js";
import {DayChart, formatDay} from "../components/chart.js";
import {
    bar, Choice, countingNote, legend, periods, reportCard, reportList, rowsPerPage, storageSeries, storedBytes,
} from "../components/report.js";
import {tabs} from "../components/tabs.js";
import {faceOf, fullName, nameOf} from "../core/display-names.js";
import {button, element, icon} from "../core/dom.js";
import * as format from "../core/format.js";
import {linkTo} from "../core/route.js";

/** @typedef {Reply<"cluster/usage/accounts">["accounts"][number]} Account */

const dayMilliseconds = 86_400_000;
/** A cluster that will be full within this time gets a warning colour. */
const warningDays = 30;

export class UsageView {
    element;
    #refresh;
    /** @type {string | undefined} The user or team that is shown instead of the cluster. */
    #account;
    #lifetime = new AbortController();
    #summary = element("section", {class: "card summary wide", "aria-label": "Summary"});
    #counting = countingNote();
    #period = new Choice("Period", periods, () => this.#loadReport(), "90");
    #storage = new DayChart({label: "Storage", isArea: true}, this.#lifetime.signal);
    #traffic = new DayChart({label: "Traffic per day"}, this.#lifetime.signal);
    #active = new DayChart({label: "Active users per day", isCount: true}, this.#lifetime.signal);
    #kind = new Choice("Kind", {users: "Users", teams: "Teams"}, () => {
        this.#order.element.hidden = this.#kind.value === "teams";
        return this.#accounts.pages.search("");
    });
    #order = new Choice("Order", {storage: "By storage", traffic: "By traffic"}, () => this.#accounts.pages.search(""));
    #accounts = reportList(
        cursor => send("GET", "cluster/usage/accounts", {query: {...this.#listQuery, limit: rowsPerPage, cursor}})
            .then(page => ({...page, items: page.accounts.map(account => ({...account, ...this.#listQuery}))})),
        (account, [first]) => this.#accountRow(account, first), () => `No ${this.#kind.value} have stored anything yet.`);
    #list = reportCard("Users and teams", () => ["cluster/usage/accounts", this.#listQuery],
        element("div", {class: "card-head"}, this.#kind.element, this.#order.element), this.#accounts.element);
    #cards = element("div", {class: "cards report", hidden: true});
    #message = element("div", {class: "message"});

    /** @param {Context} context */
    constructor({refresh}) {
        this.#refresh = refresh;
        const card = (title, chart) => reportCard(title, () => ["cluster/usage", this.#query], chart.element);
        this.#cards.append(this.#summary, this.#counting, element("div", {class: "wide"}, this.#period.element),
            card("Storage", this.#storage), card("Traffic", this.#traffic), card("Active users", this.#active), this.#list);
        this.element = element("div", {class: "view usage"}, element("header", {class: "top"}, tabs("usage")),
            this.#cards, this.#message);
    }

    get #query() {
        return {days: Number(this.#period.value), account: this.#account};
    }

    /** Only users can be ordered by traffic. */
    get #listQuery() {
        const kind = this.#kind.value;
        return {kind, order: kind === "teams" ? "storage" : this.#order.value};
    }

    async open([account]) {
        if (account !== this.#account) this.#cards.hidden = true;
        this.#account = account;
        await Promise.all([this.#loadReport(), account ?? this.#accounts.pages.reload()]);
        if (account !== this.#account) return;
        this.#list.hidden = Boolean(account);
        this.#message.replaceChildren();
        this.#cards.hidden = false;
    }

    fail({message}) {
        this.#cards.hidden = true;
        this.#message.replaceChildren(icon("space"), element("h2", {}, "Couldn’t load the report"), element("p", {}, message),
            button("Retry", this.#refresh, {icon: "retry"}));
    }

    close() {
        this.#lifetime.abort();
    }

    async #loadReport() {
        const query = this.#query;
        const {complete, capacity, days} = await send("GET", "cluster/usage", {query});
        if (JSON.stringify(query) !== JSON.stringify(this.#query)) return;
        const dates = days.map(({date}) => date);
        const series = (member, key, title) => ({key, title, values: days.map(day => Number(day[member]))});
        const traffic = [series("downloaded_bytes", "files", "Downloaded"), series("uploaded_bytes", "uploads", "Uploaded")];
        this.#counting.hidden = complete;
        this.#storage.show(dates, storageSeries(days));
        this.#traffic.show(dates, traffic);
        this.#active.show(dates, [series("active_users", "versions", "Active users")]);
        const today = days.at(-1);
        const tile = (name, key, value, title) => element("div", {class: `tile tone-${key}`}, icon(name),
            element("p", {}, element("strong", {}, value), " ", element("small", {}, title)));
        const moved = traffic.flatMap(({values}) => values).reduce((sum, bytes) => sum + bytes, 0);
        this.#summary.classList.toggle("full", !query.account && (capacity?.days_left ?? Infinity) <= warningDays);
        this.#summary.replaceChildren(
            element("div", {}, query.account ? [
                element("a", {href: linkTo("usage")}, "All users and teams"),
                element("h2", {class: "headline"}, element("strong", {}, nameOf(query.account, fullName))),
                element("p", {}, `${format.size(today ? storedBytes(today) : 0)} stored`),
            ] : describeCapacity(capacity)),
            element("div", {class: "tiles"},
                tile("download", "files", format.size(moved), `Traffic in ${periods[query.days]}`),
                tile("users", "versions", format.number(today?.active_users ?? 0), "Active today")));
    }

    /** @param {Account & {order: string}} account @param {Account} first */
    #accountRow(account, first) {
        const {name, owner, quota_bytes: quota, last_active: active} = account;
        const amountOf = account.order === "traffic" ? trafficBytes : storedBytes;
        const details = [
            amountOf === trafficBytes ? `${format.size(storedBytes(account))} stored`
                : `${format.size(trafficBytes(account))} traffic this month`,
            quota !== null && `${format.size(quota)} quota`, active && `active ${formatDay(active)}`,
            owner !== name && `owned by ${owner}`];
        return element("li", {}, faceOf(name),
            element("div", {}, element("a", {href: linkTo("usage", name)}, nameOf(name, fullName)),
                element("small", {}, details.filter(Boolean).join(" · "))),
            element("span", {class: "amount"}, format.size(amountOf(account)),
                bar([{key: "files", bytes: amountOf(account)}], amountOf(first))));
    }
}

/** @param {Account} account */
function trafficBytes(account) {
    return Number(account.uploaded_bytes) + Number(account.downloaded_bytes);
}

/** @param {API.Capacity} capacity */
function describeCapacity(capacity) {
    if (!capacity) return [element("p", {class: "hint"}, "The nodes haven’t reported their capacity yet.")];
    const {used, free, growth_per_day: growth, days_left: days} = capacity;
    const total = Number(used) + Number(free);
    const parts = [{key: "files", title: "Used", bytes: used}];
    const forecast = days !== null ? (days < 2 ? "Full within 2 days."
        : `Full in about ${format.count(days, "day")}, around ${format.day(Date.now() + days * dayMilliseconds)}.`)
        : growth === null ? "There isn’t enough history for a forecast yet."
        : growth > 0 ? "Not full within ten years." : "Storage isn’t growing.";
    return [
        element("p", {class: "headline"}, element("strong", {}, format.size(used)), ` of ${format.size(total)} used`),
        bar(parts, total), legend([...parts, {key: "free", title: "Free", bytes: free}]),
        element("p", {}, element("strong", {class: "forecast"}, forecast),
            growth !== null && growth > 0 && ` It grew by ${format.size(growth)} a day over the last week.`),
        element("p", {class: "hint"}, "Usable capacity, after compression and before replication."),
    ];
}
