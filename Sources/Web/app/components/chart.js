// A chart of values by day, with a legend, and the same values as a table for those who can't see it.

import {element} from "../core/dom.js";
import * as format from "../core/format.js";
import {dateFormat} from "../core/locale.js";
import {loadLibraries} from "../vendor/load.js";

// Reports count in days of UTC. In the browser's zone, "2027-01-04" would be 3 January in America.
export const formatDay = dateFormat({dateStyle: "medium", timeZone: "UTC"});
const shortDay = dateFormat({month: "short", day: "numeric", timeZone: "UTC"});
const monthAndYear = dateFormat({month: "short", year: "numeric", timeZone: "UTC"});
/** With fewer days, an area would be a dot or a few long lines, so the chart has bars. */
const minAreaDays = 7;
/** With more days, the axis names months. */
const maxNamedDays = 200;

/** @typedef {{key: string, title: string, values: number[]}} Series `key` is the class that gives it a colour */

export class DayChart {
    element = element("div", {class: "chart"});
    #options;
    #chart;
    #canvas = element("canvas", {role: "img"});
    #legend = element("ul", {class: "key"});
    #table = element("details", {ontoggle: () => this.#fillTable()});
    /** @type {string[]} */
    #days = [];
    /** @type {Series[]} */
    #series = [];
    #signal;

    /**
     * @param {{label: string, isArea?: boolean, isCount?: boolean}} options `isArea`: the values are levels, not
     * amounts per day; `isCount`: they aren't bytes
     * @param {AbortSignal} signal frees the chart
     */
    constructor(options, signal) {
        this.#options = options;
        this.#signal = signal;
        // A canvas doesn't follow the theme by itself.
        matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#draw(), {signal});
        signal.addEventListener("abort", () => this.#chart?.destroy());
    }

    /**
     * Stacks the series.
     *
     * @param {string[]} days
     * @param {Series[]} series
     */
    show(days, series) {
        // Drawing again would close a tooltip, and scroll the table to its top.
        if (days.length > 0 && JSON.stringify([days, series]) === JSON.stringify([this.#days, this.#series])) return;
        [this.#days, this.#series] = [days, series];
        if (days.length === 0) {
            return this.element.replaceChildren(element("p", {class: "nothing"}, "Nothing has been recorded yet."));
        }
        const last = series.map(({title, values}) => `${title} ${this.#text(values.at(-1))}`).join(", ");
        this.#canvas.ariaLabel = `${this.#options.label}. ${formatDay(days[days.length - 1])}: ${last}`;
        this.#legend.replaceChildren(...series.map(({key, title}) => element("li", {class: `tone-${key}`}, title)));
        this.#fillTable();
        if (!this.element.contains(this.#canvas)) {
            this.element.replaceChildren(element("div", {class: "plot"}, this.#canvas), this.#legend, this.#table);
        }
        this.#draw();
    }

    #text(value) {
        return this.#options.isCount ? format.number(value) : format.size(Math.round(value));
    }

    #fillTable() {
        const cells = (day, index) => element("tr", {}, element("th", {scope: "row"}, formatDay(day)),
            this.#series.map(({values}) => element("td", {}, this.#text(values[index]))));
        const summary = this.#table.firstChild ?? this.#table.appendChild(element("summary", {}, "Show as table"));
        summary.nextSibling?.remove();
        if (!this.#table.open) return;
        const head = [{title: "Day"}, ...this.#series].map(({title}) => element("th", {scope: "col"}, title));
        this.#table.append(element("div", {tabindex: 0, role: "group", "aria-label": this.#options.label},
            element("table", {}, element("tr", {}, head), this.#days.map(cells).reverse())));
    }

    async #draw() {
        const library = await loadLibraries("charts.js").catch(() => null);
        if (this.#signal.aborted || !this.#canvas.isConnected) return;
        this.element.classList.toggle("undrawn", !library);
        if (!library) return void (this.#table.open = true);
        const isArea = this.#options.isArea && this.#days.length >= minAreaDays;
        // Only a computed colour has `light-dark()` resolved.
        const datasets = this.#series.map(({title, values}, index) => {
            const color = getComputedStyle(this.#legend.children[index], "::before").backgroundColor;
            return {label: title, data: values, borderColor: color, pointBackgroundColor: color,
                fill: index ? "-1" : "origin",
                backgroundColor: isArea ? color.replace(")", ", .3)") : color, borderWidth: isArea ? 1.5 : 0};
        });
        this.#chart?.destroy();
        this.#chart = new library.Chart(this.#canvas,
            {type: isArea ? "line" : "bar", data: {labels: this.#days, datasets}, options: this.#chartOptions()});
    }

    #chartOptions() {
        const {color, borderTopColor: line, fontFamily: family} = getComputedStyle(this.#canvas);
        const ticks = {color, font: {family}, padding: 8};
        const nameOf = this.#days.length > maxNamedDays ? monthAndYear : shortDay;
        const isEmpty = this.#series.every(({values}) => values.every(value => value === 0));
        return {
            animation: false, maintainAspectRatio: false, interaction: {mode: "index", intersect: false},
            datasets: {bar: {maxBarThickness: 56, categoryPercentage: this.#days.length > 100 ? 1 : .85, barPercentage: 1},
                line: {pointRadius: 0, borderJoinStyle: "round"}},
            scales: {
                x: {stacked: true, grid: {display: false, drawBorder: false, tickLength: 0},
                    ticks: {...ticks, maxRotation: 0, autoSkipPadding: 24, callback: index => nameOf(this.#days[index])}},
                y: {stacked: true, min: 0, suggestedMax: isEmpty ? this.#options.isCount ? 4 : 1e6 : 0,
                    grid: {color: line, drawBorder: false, tickLength: 0},
                    ticks: {...ticks, maxTicksLimit: 5, precision: 0, callback: value => this.#text(value)}},
            },
            plugins: {tooltip: {padding: 10, boxPadding: 4, multiKeyBackground: "transparent", callbacks: {
                title: ([{label}]) => formatDay(label), label: ({dataset, raw}) => `${dataset.label}: ${this.#text(raw)}`}}},
        };
    }
}
