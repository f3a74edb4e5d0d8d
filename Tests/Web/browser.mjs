// The few browser globals that the tested modules touch. Import this before any module of the web app.

import {webcrypto} from "node:crypto";

/** An element that prints itself as HTML, with quoted text so that it can't be mistaken for markup. */
class FakeElement {
    attributes = {};
    children = [];
    style = {};

    constructor(tag) {
        this.tag = tag;
    }

    setAttribute(name, value) {
        this.attributes[name] = value;
    }

    set textContent(text) {
        this.children = [text];
    }

    append(...children) {
        this.children.push(...children);
    }

    removeAttribute() {}

    showPopover() {}

    toString() {
        const attributes = Object.entries({...this.attributes, ...(this.style.textAlign && this.style)})
            .map(([name, value]) => value === "" ? ` ${name}` : ` ${name}=${value}`);
        const children = this.children.map(child => typeof child === "string" ? `'${child}'` : child);
        return `<${this.tag}${attributes.join("")}>${children.join("")}</>`;
    }
}

// Debian 12 has Node.js 18, which lacks these two.
globalThis.crypto ??= webcrypto;
globalThis.CustomEvent ??= class extends Event {
    constructor(type, {detail} = {}) {
        super(type);
        this.detail = detail;
    }
};
Object.assign(globalThis, {
    document: {body: new FakeElement("body"), createElement: tag => new FakeElement(tag), querySelectorAll: () => []},
    location: new URL("http://localhost/ui/"),
    addEventListener() {},
    requestAnimationFrame() {},
    BroadcastChannel: class {},
    MutationObserver: class { observe() {} },
});

/** Serves `fetch` from a function that maps a URL to JSON. Returns the list of requested paths. */
export function serve(respond) {
    const paths = [];
    globalThis.fetch = async address => {
        const url = new URL(address);
        paths.push(url.pathname);
        return {ok: true, status: 200, headers: new Map(), json: async () => respond(url)};
    };
    return paths;
}
