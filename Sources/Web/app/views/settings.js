// The cluster's configuration, for administrators. The server describes the sections and their fields.

import {brandingCard} from "../accounts/branding.js";
import {webhookPanel} from "../accounts/webhooks.js";
import {send} from "../api/client.js";
import {checkbox, createForm, select} from "../components/form.js";
import {tabs} from "../components/tabs.js";
import {toast} from "../components/toasts.js";
import {button, element, icon} from "../core/dom.js";
import {linkTo} from "../core/route.js";

/** What a section shows below its form, by name: `(section, context) => element`. It is recreated after saving. */
const PANELS = {
    webhooks: webhookPanel,
};

/** The sections that few organizations need. */
const ADVANCED = ["webhooks", "object_lock", "bucket_events", "network"];
/** Branding has its own endpoint, so the server doesn't list it. */
const BRANDING = {name: "branding", title: "Branding"};

export class SettingsView {
    element;
    #context;
    #cards = element("div", {class: "cards config"});
    /** @type {string | null} */
    #shown = null;

    constructor(context) {
        this.#context = context;
        this.element = element("div", {class: "view"}, element("header", {class: "top"}, tabs("settings")), this.#cards);
    }

    async open([name]) {
        const [config, branding] = await Promise.all([send("GET", "config"), name === BRANDING.name && brandingCard()]);
        const sections = [...config.sections, /** @type {API.ConfigSection} */ (BRANDING)];
        const section = sections.find(other => other.name === name) ?? sections[0];
        // A refresh must not discard what has been typed.
        if (this.#shown === section.name) return;
        this.#shown = section.name;
        const links = navigation(sections, section);
        if (branding) return this.#cards.replaceChildren(links, branding);
        const edited = () => tester?.dispatchEvent(new Event("edited"));
        const card = element("section", {class: "card", oninput: edited});
        const tester = section.test_help ? testCard(section, () => card.querySelector("form")) : null;
        const panel = element("div", {class: "panel"});
        /** @param {API.ConfigSection} saved */
        const show = saved => {
            card.replaceChildren(element("h2", {}, saved.title), element("p", {class: "hint"}, saved.help), form(saved, show));
            panel.replaceChildren(PANELS[saved.name]?.(saved, this.#context) ?? "");
            edited();
        };
        show(section);
        this.#cards.replaceChildren(links, card, tester ?? "", panel);
    }
}

/** @param {API.ConfigSection[]} sections @param {API.ConfigSection} current */
function navigation(sections, current) {
    /** @param {API.ConfigSection} section */
    const isAdvanced = ({name}) => ADVANCED.includes(name);
    /** @param {API.ConfigSection[]} listed */
    const links = listed => element("div", {class: "sections"}, listed.map(({name, title}) =>
        element("a", {href: linkTo("settings", name), "aria-current": name === current.name ? "page" : null}, title)));
    return element("nav", {"aria-label": "Sections"}, links(sections.filter(section => !isAdvanced(section))),
        element("details", {open: isAdvanced(current)}, element("summary", {}, "Advanced"), links(sections.filter(isAdvanced))));
}

/**
 * The form has `changes()`, and `save()`, which returns whether the server accepted them.
 *
 * @param {API.ConfigSection} section
 */
function form(section, onSaved) {
    const erased = new Set();
    const changes = () => Object.fromEntries(section.fields.map(field => [field, valueOf(node.elements.namedItem(field.name))])
        .filter(([field, value]) => value !== field.value || erased.has(field.name)).map(([field, value]) => [field.name, value]));
    const store = async () => {
        const saved = await send("PATCH", `config/${section.name}`, {body: changes()});
        const secret = section.fields.find(field => field.kind === "secret" && field.is_set && !erased.has(field.name));
        const isLost = secret && !saved.fields.find(field => field.name === secret.name)?.is_set;
        onSaved(saved);
        toast(isLost ? `Saved. Enter “${secret.label}” again for the new server` : "Saved");
    };
    const content = section.fields.map(field => control(field, section, erased));
    const node = createForm({content, action: "Save", send: store});
    if (section.operator_only) {
        node.querySelector("footer")?.replaceWith(element("p", {class: "hint"},
            "Only the operator can change this, with ", element("code", {}, `holdfast config set ${section.name}`), "."));
    }
    const save = () => store().then(() => true, error => {
        node.querySelector(".problem")?.replaceChildren(error.message);
        /** @type {HTMLElement | null} */ (node.elements.namedItem(error.field ?? ""))?.focus();
        return false;
    });
    return Object.assign(node, {changes, save});
}

function valueOf(input) {
    if (input.type === "checkbox") return input.checked ? "on" : "off";
    if (input.type === "textarea") return input.value.split("\n").map(line => line.trim()).filter(Boolean).join("\n");
    return input.type === "password" ? input.value : input.value.trim();
}

/** @param {API.ConfigSection["fields"][number]} field @param {API.ConfigSection} section */
function control(field, section, erased) {
    const {name, kind, value, is_set: isSet} = field;
    const id = `hint-${section.name}-${name}`;
    const attributes = {name, readonly: section.operator_only, spellcheck: "false", "aria-describedby": id};
    const bound = section.fields.filter(other => other.erases_secret).map(other => `“${other.label}”`).join(" or ");
    const hint = element("small", {id}, field.help,
        kind === "secret" && isSet && bound !== "" && ` Enter it again if you change ${bound}.`);
    if (kind === "flag") return element("div", {class: "field"}, checkbox(field.label, name, value === "on"), hint);
    const input = kind === "choice" ? select(field.choices.map(key => ({key, title: key})), value, attributes)
        : kind === "lines" ? element("textarea", {...attributes, rows: 4}, ...value ? [value] : [])
        : element("input", {...attributes, value, min: field.min, max: field.max, autocapitalize: "off",
            type: {secret: "password", url: "url", number: "number", days: "number"}[kind] ?? "text",
            autocomplete: kind === "secret" ? "new-password" : "off",
            placeholder: kind === "secret" && isSet ? "Saved, and not shown again" : field.default_value});
    const remove = kind === "secret" && isSet && button("Remove", () => {
        erased.add(name);
        Object.assign(input, {value: "", placeholder: "Removed when you save"}).dispatchEvent(new Event("input", {bubbles: true}));
        if (remove) remove.remove();
    });
    const label = field.label + (kind === "days" && !/days/i.test(field.label) ? " (days)" : "");
    return element("div", {class: "field"}, element("label", {}, label, input), hint, remove);
}

/**
 * The server tests what is saved, so unsaved changes are saved first, and the button says so.
 *
 * @param {API.ConfigSection} section
 */
function testCard(section, currentForm) {
    const findings = element("div", {class: "findings", role: "status"});
    const isChanged = () => Object.keys(currentForm().changes()).length > 0;
    const onedited = () => {
        findings.replaceChildren();
        node.querySelector("footer button")?.replaceChildren(isChanged() ? "Save and test" : "Test");
    };
    const run = async ({input = ""}) => {
        if (isChanged() && !await currentForm().save()) return;
        findings.replaceChildren(element("p", {class: "hint"}, "Testing…"));
        const result = await send("POST", `config/${section.name}/test`, {body: {input: input.trim()}})
            .finally(() => findings.replaceChildren());
        findings.replaceChildren(...result.findings.map(({ok, text}) => element("p", {class: ok ? "healthy" : "problem"},
            icon(ok ? "check" : "warning"), element("span", {class: "visually-hidden"}, ok ? "OK: " : "Problem: "), element("span", {}, text))));
        findings.scrollIntoView({block: "nearest"});
    };
    const input = section.test_input && element("label", {}, section.test_input,
        element("input", {name: "input", type: "text", autocomplete: "off", autocapitalize: "off"}));
    const node = element("section", {class: "card", onedited},
        element("h2", {}, "Test"), element("p", {class: "hint"}, section.test_help),
        createForm({content: input, action: "Test", kind: "plain", send: run}), findings);
    return node;
}
