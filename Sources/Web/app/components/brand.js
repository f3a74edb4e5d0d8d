// The organization's name, logo and colour. The edge writes them into index.html, so they cost no request.

import {element, icon} from "../core/dom.js";

/** The logo and the heading of a sign-in card. */
export function brandHeading(title) {
    const brand = /** @type {HTMLMetaElement | null} */ (document.querySelector("meta[name=brand]"));
    const [name, color, logo] = [brand?.content, brand?.dataset.color, brand?.dataset.logo];
    if (color) document.documentElement.style.setProperty("--brand", `#${color}`);
    return [
        logo ? element("img", {class: "brand-logo", src: logo, alt: ""}) : !name && icon("holdfast"),
        title && name && element("p", {class: "brand-name"}, name),
        element("h1", {}, title || name || "Holdfast"),
    ].filter(Boolean);
}
