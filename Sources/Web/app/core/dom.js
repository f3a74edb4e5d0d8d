// Makes elements from code alone, so that the name of a file can never become markup.

/**
 * Attributes that are functions, named `on…`, listen for events; `true` sets an attribute without a value.
 * Attributes and children that are `null` or `false` are left out.
 */
export function element(tag, attributes = {}, ...children) {
    const made = document.createElement(tag);
    setAttributes(made, attributes);
    const parts = children.flat().filter(child => child !== null && child !== false);
    made.append(...parts.map(part => typeof part === "string" ? visible(part) : part));
    if (parts.length === 1 && blank.test(parts[0])) made.textContent = "␣";
    return made;
}

/** They reverse the text behind them, so that a program could look like a picture. */
const turns = /[\u202a-\u202e\u2066-\u2069]/g;
/** Such a name of a file could not be seen, nor clicked. */
const blank = /^[\p{White_Space}\p{Default_Ignorable_Code_Point}\u2800]+$/u;

/** A text with a mark in place of each character that would make it look like another one. */
export function visible(text) {
    return text.replace(turns, "\ufffd");
}

export function setAttributes(target, attributes) {
    for (const [name, value] of Object.entries(attributes)) {
        if (typeof value === "function") {
            target.addEventListener(name.slice(2), value);
        } else if (value === null || value === undefined || value === false) {
            target.removeAttribute(name);
        } else {
            const isShown = name === "title" || name === "aria-label";
            target.setAttribute(name, value === true ? "" : isShown ? visible(String(value)) : value);
        }
    }
}

/** Copying an icon is much quicker than a reference to the document's symbol: a list has thousands. */
const icons = new Map();

/** An icon of the document. It says nothing to screen readers: the control around it has a name. */
export function icon(name) {
    if (!icons.has(name)) icons.set(name, makeIcon(name));
    return icons.get(name).cloneNode(true);
}

function makeIcon(name) {
    const symbol = document.querySelector(`#icons > [id="${name}"]`);
    const image = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    image.setAttribute("class", `icon icon-${name}`);
    image.setAttribute("viewBox", symbol.getAttribute("viewBox"));
    image.setAttribute("aria-hidden", "true");
    image.append(...symbol.cloneNode(true).children);
    return image;
}

/** A button with an icon alone. Its label is its name and its tooltip. */
export function iconButton(name, label, onclick, attributes = {}) {
    return element("button", {
        type: "button", class: "icon-button", "aria-label": label, title: label, onclick,
        ...attributes,
    }, icon(name));
}

/** A button with a text, and an icon before it unless that is null. */
export function button(text, onclick, {icon: name = null, kind = "plain", ...attributes} = {}) {
    return element("button", {type: "button", class: `button ${kind}`, onclick, ...attributes},
        name && icon(name), element("span", {}, text));
}
