// The scrolling area of the Photos view. It renders only the boxes near the viewport.

import {element, icon, setAttributes} from "../core/dom.js";
import {linkTo} from "../core/route.js";
import {favoriteMark} from "../files/favorites.js";
import {viewerOf} from "../files/file-types.js";
import {thumbnailOf} from "../files/thumbnails.js";
import {dayOf, dayTitle, monthTitle, shortDayTitle, timeTitle, videoLength} from "./dates.js";
import {headingPixels, layOut, neighbor} from "./layout.js";
import {Scrubber} from "./scrubber.js";

const overscanPixels = 500;
const maxPhonePixels = 600;
const minWeekdayPixels = 200;
const longPressMilliseconds = 450;

export class Timeline {
    element;
    #selection;
    #onScroll;
    #body = element("div", {class: "days"});
    #scroller = element("div", {class: "timeline", tabindex: -1, onscroll: () => this.#scrolled()}, this.#body);
    #scrubber = new Scrubber(this.#scroller);
    #resizes = new ResizeObserver(() => this.show(this.#layouts.map(({section}) => section)));
    /** For each section: `{section, key, top, height, boxes}`, and the `files` and `width` that they result from. */
    #layouts = [];
    #nodes = new Map();
    /** @type {string | null} The photo at which Tab stops. */
    #activeID = null;

    constructor(selection, onScroll) {
        this.#selection = selection;
        this.#onScroll = onScroll;
        this.element = element("div", {class: "timeline-frame"}, this.#scroller, this.#scrubber.element);
        this.#resizes.observe(this.#scroller);
    }

    close() {
        this.#resizes.disconnect();
    }

    /** The sections that need loading. The end of a long one above the viewport would take all its pages. */
    get wanted() {
        const isWanted = ({section, isMissing, top, height}) =>
            section.isStale || isMissing && top + height > this.#scroller.scrollTop + 1;
        return [...new Set(this.#boxes().filter(isWanted).map(({section}) => section))];
    }

    /** Lays out the sections, while what the user is looking at stays in place. */
    show(sections) {
        const {scrollTop, scrollHeight, clientHeight} = this.#scroller;
        const visible = this.#boxes(0);
        const old = new Map(this.#layouts.map(layout => [layout.section, layout]));
        const width = Math.max(1, this.#body.clientWidth);
        const metrics = width > maxPhonePixels ? {width, rowHeight: 180, gap: 4} : {width, rowHeight: 116, gap: 2};
        let bottom = 0;
        this.#layouts = sections.map(section => {
            const {key, files, missing} = section;
            const last = old.get(section);
            const {boxes, height} = last?.files === files && last.width === width ? last : layOut(files, missing, metrics);
            bottom += height;
            return {section, key, files, width, boxes, height, top: bottom - height};
        });
        this.#body.style.height = `${bottom}px`;
        const hasJumpedToEnd = visible.at(-1)?.isMissing && scrollTop + clientHeight >= scrollHeight - 1;
        const target = hasJumpedToEnd ? this.#scroller.scrollHeight : scrollTop + this.#shift(visible, old);
        // Even setting the same position would stop a flick on iOS.
        if (scrollTop > 0 && target !== scrollTop) this.#scroller.scrollTop = target;
        this.#scrubber.showYears(this.#layouts);
        this.#scrolled();
    }

    /** How far the visible boxes have moved. A photo that has just got its date doesn't take the viewport along. */
    #shift(visible, oldLayouts) {
        for (const {file, top} of visible) {
            const box = file && this.#boxOf(file);
            if (box?.file.taken_at === file?.taken_at && box) return box.top - top;
        }
        const old = oldLayouts.get(visible[0]?.section);
        const layout = old && this.#layouts.find(({key}) => key.slice(0, old.key.length) <= old.key);
        if (!layout) return 0;
        const fraction = Math.max(0, this.#scroller.scrollTop - old.top) / old.height;
        return layout.top - old.top + fraction * (layout.height - old.height);
    }

    /** @param {Photo} photo */
    #boxOf({id, taken_at: time}) {
        const layout = this.#layouts.find(({key}) => time.startsWith(key));
        const box = layout?.boxes.find(({file}) => file?.id === id);
        return box && {...box, top: layout.top + box.top};
    }

    /** The boxes within a margin around the viewport, with their positions in the whole timeline. */
    #boxes(margin = overscanPixels) {
        const {scrollTop, clientHeight} = this.#scroller;
        const isNear = (top, height) => top + height > scrollTop - margin + 1 && top < scrollTop + clientHeight + margin;
        return this.#layouts.filter(({top, height}) => isNear(top, height)).flatMap(({section, top, boxes}) =>
            boxes.filter(box => isNear(top + box.top, box.height)).map(box => ({...box, section, top: top + box.top})));
    }

    /**
     * Scrolls to a photo, and gives it the focus unless a dialog is open.
     *
     * @param {Photo} file
     */
    reveal(file) {
        const box = this.#boxOf(file);
        if (!box) return;
        const {scrollTop, clientHeight} = this.#scroller;
        this.#scroller.scrollTop = Math.min(box.top - headingPixels, Math.max(scrollTop, box.top + box.height - clientHeight));
        this.#activeID = file.id;
        this.render();
        this.#nodes.get(keyOf(box))?.firstChild.focus({preventScroll: true});
    }

    #scrolled() {
        this.render();
        this.#onScroll();
    }

    render() {
        const visible = this.#boxes(0);
        const files = visible.flatMap(({file}) => file ?? []);
        const active = files.find(({id}) => id === this.#activeID) ?? files[0];
        const date = visible[0]?.day ?? visible[0]?.file?.taken_at ?? visible[0]?.section.key ?? "";
        this.#scrubber.showPosition(date.includes("-") ? monthTitle(date) : date);
        const old = this.#nodes;
        const hadFocus = this.#body.contains(document.activeElement);
        // Thumbnails load in the order of their creation.
        for (const box of visible) if (!old.has(keyOf(box))) old.set(keyOf(box), this.#create(box));
        this.#nodes = new Map(this.#boxes().map(box => {
            const node = old.get(keyOf(box)) ?? this.#create(box);
            for (const side of ["top", "left", "width", "height"]) node.style[side] = `${box[side]}px`;
            if (!box.isMissing) this.#update(node, box, active);
            return [keyOf(box), node];
        }));
        for (const [key, node] of old) if (!this.#nodes.has(key)) node.remove();
        // Screen readers follow the order in the DOM, and moving a node would take its focus.
        let next = this.#body.firstElementChild;
        for (const node of this.#nodes.values()) {
            if (node === next) next = node.nextElementSibling;
            else this.#body.insertBefore(node, next);
        }
        if (hadFocus && !this.#body.contains(document.activeElement)) this.#scroller.focus();
    }

    #update(node, {file, day, files = [file]}, active) {
        const count = files.filter(each => this.#selection.has(each)).length;
        setAttributes(node.lastChild, {
            "aria-checked": count === files.length ? "true" : count > 0 ? "mixed" : "false",
            tabindex: active && day === dayOf(active) ? 0 : -1,
        });
        if (file) node.firstChild.tabIndex = file === active ? 0 : -1;
    }

    #create({file, day, width}) {
        if (file) return this.#createTile(file);
        if (!day) return element("div", {class: "missing"});
        return element("div", {class: "day", onclick: () => this.#selection.toggleDay(day)},
            element("h2", {}, width < minWeekdayPixels ? shortDayTitle(day) : dayTitle(day)), circle(dayTitle(day)));
    }

    /** @param {Photo} file */
    #createTile(file) {
        const badge = [...new Set(file.companions?.map(other => viewerOf(other) === "video" ? "Live" : "RAW"))].join(" · ");
        const label = [file.name, timeTitle(file.taken_at), badge].filter(Boolean).join(", ");
        const link = element("a", {href: linkTo("photos", file.id), "aria-label": label, draggable: "false"},
            thumbnailOf(file, "medium"), favoriteMark(file), viewerOf(file) === "video"
                && element("span", {class: "length"}, icon("play"), file.duration_ms ? videoLength(file.duration_ms) : null),
            badge !== "" && element("span", {class: "length"}, badge));
        link.style.backgroundColor = file.color ?? "";
        // iOS has no event for a long press.
        let press = {};
        const release = () => clearTimeout(press.timer);
        return element("div", {
            class: file.color ? "photo decoded" : "photo", onkeydown: event => this.#handleKey(event, file),
            onpointerup: release, onpointercancel: release,
            onpointerdown: ({pointerType}) => {
                release();
                press = {timer: pointerType === "touch" && setTimeout(() => {
                    press.isLong = true;
                    this.#selection.extendTo(file);
                }, longPressMilliseconds)};
            },
            oncontextmenu: event => { if (press.timer) event.preventDefault(); },
            onclick: event => {
                const isKey = event.detail === 0;
                if (link.contains(event.target) && (isKey || this.#selection.isEmpty && !event.shiftKey)) return;
                event.preventDefault();
                if (event.shiftKey) this.#selection.extendTo(file);
                else if (!press.isLong) this.#selection.toggle([file]);
            },
        }, link, circle(file.name));
    }

    /** @param {Photo} file */
    #handleKey(event, file) {
        if (event.altKey || event.metaKey || !(event.key === " " || event.key.startsWith("Arrow"))) return;
        event.preventDefault();
        if (event.key === " ") return this.#selection.toggle([file]);
        const boxes = this.#boxes().filter(box => box.file);
        const next = neighbor(boxes, boxes.find(box => box.file.id === file.id), event.key)?.file;
        if (!next) return;
        this.reveal(next);
        if (event.shiftKey) this.#selection.extendTo(next, file);
    }
}

/** Changes whenever a box needs a new node. */
function keyOf({file, day, width, section}) {
    if (file) return [file.id, file.version_id, file.path, file.taken_at, file.color, file.companions?.map(({id}) => id)].join();
    return day ? `${day} ${width < minWeekdayPixels}` : section.key;
}

function circle(name) {
    return element("button", {type: "button", class: "circle", role: "checkbox", "aria-label": `Select ${name}`}, icon("check"));
}
