// A field that suggests users and teams (the WAI-ARIA combobox pattern).

import {lookUp, searchDirectory} from "../api/accounts.js";
import {element, icon, setAttributes} from "../core/dom.js";
import {displayName, faceOf, identityOf, remember} from "../core/display-names.js";

const typingPauseMilliseconds = 120;
/** Having a timeout also turns off the retries, which would delay the note that suggestions are unavailable. */
const timeoutMilliseconds = 5_000;
let lastNumber = 0;

/**
 * @param {{label: string, name?: string, teams?: boolean, exclude?(entry: {name: string}): boolean}} options
 * `teams`: whether to offer teams; `exclude(entry)`: whether to leave an entry out of the suggestions
 * @returns `{element, input, resolve}`. `resolve()` returns the directory entry for the field's text, or throws.
 * If that is an email address, the error has it as `address`
 */
export function recipientPicker({label, name = "recipient", teams = true, exclude = () => false}) {
    const id = `recipients-${lastNumber += 1}`;
    let entries = [];
    let active = -1;
    let search = null;
    const list = element("ul", {id, class: "suggestions", role: "listbox", "aria-label": "Suggestions", hidden: true,
        // Keeps the focus in the field.
        onmousedown: event => event.preventDefault()});
    const input = element("input", {
        name, type: "text", role: "combobox", required: true, maxlength: 256, autocomplete: "off",
        autocapitalize: "none", spellcheck: "false", placeholder: label, "aria-label": label,
        "aria-autocomplete": "list", "aria-controls": id, "aria-expanded": "false",
        oninput: suggest, onkeydown: onKey, onblur: close,
    });
    const note = element("small", {class: "hint", "aria-live": "polite"});
    /** @param {DirectoryEntry} entry */
    const isOffered = entry => teams || entry.kind === "user";

    /** Never fails, since the field works without suggestions. */
    async function find(text, signal) {
        const answer = await searchDirectory(text, {signal, timeoutMilliseconds}).catch(() => null);
        if (!signal?.aborted) {
            note.textContent = answer ? "" : "Suggestions aren’t available. Enter a whole username or email address.";
            setAttributes(list, {"data-note": answer?.truncated ? "Keep typing to see more" : null});
        }
        return answer?.results.filter(isOffered) ?? [];
    }

    function suggest() {
        search?.abort();
        const {signal} = search = new AbortController();
        // Enter must not choose a suggestion for earlier text.
        activate(-1);
        setTimeout(async () => {
            if (signal.aborted) return;
            const found = await find(input.value.trim(), signal);
            // With nothing left to choose, the list would only cover the rest of the form.
            const isComplete = found.length === 1 && found[0].name === input.value;
            if (!signal.aborted) show(isComplete ? [] : found.filter(entry => !exclude(entry)));
        }, typingPauseMilliseconds);
    }

    /** @param {DirectoryEntry[]} found */
    function show(found) {
        entries = found;
        remember(found);
        list.replaceChildren(...entries.map((entry, index) =>
            element("li", {id: `${id}-${index}`, role: "option", onclick: () => choose(entry)}, describe(entry))));
        list.hidden = entries.length === 0;
        input.setAttribute("aria-expanded", !list.hidden);
        // The list is fixed, because a dialog would clip it.
        const {left, bottom, width} = input.getBoundingClientRect();
        Object.assign(list.style, {left: `${left}px`, top: `${bottom + 4}px`, width: `${width}px`,
            maxHeight: `${Math.max(innerHeight - bottom - 16, 96)}px`});
        // Enter must not choose between users, who may have the same display name.
        activate(entries.length === 1 && !entries[0].exact ? 0 : -1);
    }

    function activate(index) {
        active = index;
        [...list.children].forEach((option, place) => option.setAttribute("aria-selected", place === index));
        setAttributes(input, {"aria-activedescendant": list.children[index]?.id});
        list.children[index]?.scrollIntoView({block: "nearest"});
    }

    /** @param {DirectoryEntry} entry */
    function choose(entry) {
        input.value = entry.name;
        close();
    }

    function close() {
        search?.abort();
        show([]);
    }

    function onKey(event) {
        if (event.key === "ArrowDown" && list.hidden) suggest();
        else if (list.hidden) return;
        else if (event.key === "ArrowDown") activate((active + 1) % entries.length);
        else if (event.key === "ArrowUp") activate((active <= 0 ? entries.length : active) - 1);
        else if (event.key === "Enter" && active >= 0) choose(entries[active]);
        else if (event.key === "Escape") close();
        else return;
        event.preventDefault();
    }

    return {
        element: element("div", {class: "recipient"}, icon("user-plus"), input, list, note),
        input,
        async resolve() {
            close();
            const text = input.value.trim();
            const exact = await lookUp(text);
            if (exact && isOffered(exact)) {
                remember([exact]);
                return exact;
            }
            // Even if it is somebody's display name, who would otherwise get what is meant for the address.
            if (/^[^\s@,;<>]+@[^\s@,;<>]+$/.test(text)) {
                throw Object.assign(new Error(`Couldn’t find “${text}”`), {address: text});
            }
            const found = await find(text);
            // Anybody can take any display name, so the user has to see whom it stands for.
            input.focus();
            suggest();
            throw new Error(found.every(exclude) ? `Couldn’t find “${text}”` : "Choose a name from the list");
        },
    };
}

/**
 * Always shows the unique name, because users choose their own display names.
 *
 * @param {DirectoryEntry} entry
 */
function describe({name}) {
    return [faceOf(name), element("div", {class: "names"},
        element("span", {}, displayName(name)), element("small", {}, identityOf(name)))];
}
