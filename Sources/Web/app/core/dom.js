// Builds DOM nodes without parsing HTML, so that a file name can never become markup.

/**
 * Creates an element. Function-valued `on…` attributes become event listeners, and `true` sets an empty attribute.
 * Attributes and children that are `null` or `false` are omitted.
 *
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {...Children} children
 */
export function element(tag, attributes = {}, ...children) {
    const node = document.createElement(tag);
    setAttributes(node, attributes);
    const parts = /** @type {(Node | string)[]} */ (children.flat().filter(child => child !== null && child !== false));
    node.append(...parts.map(part => typeof part === "string" ? visible(part) : part));
    if (parts.length === 1 && blank.test(String(parts[0]))) node.textContent = "␣";
    return node;
}

/** Bidirectional control characters, which could disguise an executable as an image. */
const bidiControls = /[\u202a-\u202e\u2066-\u2069]/g;
/** Matches text that would be invisible and impossible to click. */
const blank = /^[\p{White_Space}\p{Default_Ignorable_Code_Point}\u2800]+$/u;

/**
 * Replaces bidirectional control characters with U+FFFD.
 *
 * @param {string} text
 */
export function visible(text) {
    return text.replace(bidiControls, "\ufffd");
}

/** @param {Element} target @param {Attributes} attributes */
export function setAttributes(target, attributes) {
    for (const [name, value] of Object.entries(attributes)) {
        if (typeof value === "function") {
            target.addEventListener(name.slice(2), value);
        } else if (value === null || value === undefined || value === false) {
            target.removeAttribute(name);
        } else {
            const isShown = name === "title" || name === "aria-label";
            target.setAttribute(name, value === true ? "" : isShown ? visible(String(value)) : String(value));
        }
    }
}

/**
 * Cloning is much faster than `<use>`, which matters in lists with thousands of icons.
 *
 * @type {Map<string, SVGSVGElement>}
 */
const icons = new Map();

/**
 * Returns an icon from index.html. It is hidden from screen readers, so label the control around it.
 *
 * @param {string} name
 */
export function icon(name) {
    if (!icons.has(name)) icons.set(name, createIcon(name));
    return /** @type {SVGSVGElement} */ (icons.get(name)?.cloneNode(true));
}

/** @param {string} name */
function createIcon(name) {
    const symbol = /** @type {Element} */ (document.querySelector(`#icons > [id="${name}"]`));
    const image = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    image.setAttribute("class", `icon icon-${name}`);
    image.setAttribute("viewBox", symbol.getAttribute("viewBox") ?? "");
    image.setAttribute("aria-hidden", "true");
    image.append(.../** @type {Element} */ (symbol.cloneNode(true)).children);
    return image;
}

/**
 * Creates an icon-only button. `label` is its accessible name and its tooltip.
 *
 * @param {string} name
 * @param {string} label
 * @param {Listener | null} onclick
 * @param {Attributes} attributes
 */
export function iconButton(name, label, onclick, attributes = {}) {
    return element("button", {
        type: "button", class: "icon-button", "aria-label": label, title: label, onclick,
        ...attributes,
    }, icon(name));
}

/**
 * Creates a text button with an optional icon.
 *
 * @param {Children} text
 * @param {Listener | null} [onclick]
 * @param {Attributes & {icon?: string | null, kind?: string}} attributes
 */
export function button(text, onclick, {icon: name = null, kind = "plain", ...attributes} = {}) {
    return element("button", {type: "button", class: `button ${kind}`, onclick, ...attributes},
        name && icon(name), element("span", {}, text));
}
