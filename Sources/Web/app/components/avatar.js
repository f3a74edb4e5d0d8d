// Coloured initials. Users are circles, and teams are squares.

import {element} from "../core/dom.js";

/** The first characters of a name's first and last word. */
export function initials(name) {
    const characters = name.split(/[\s._]+/).flatMap(word => word.match(/[\p{L}\p{N}]\p{M}*/u) ?? []);
    characters.splice(1, characters.length - 2);
    return characters.length > 0 ? characters.map(letter => letter.toUpperCase()) : ["?"];
}

/** Returns the class that sets `--hue`. */
export function colorOf(id) {
    return `c${[...id].reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)) % 1009, 0) % 6 + 1}`;
}

/**
 * Screen readers skip an avatar, so put the name beside it.
 *
 * @param id the username or the team's name, which determines the colour
 * @param kind any of "team", "small" and "large"
 */
export function avatar(id, displayName, kind = "") {
    const characters = initials(displayName || id);
    return element("span", {
        class: `avatar ${colorOf(id)} ${kind}`, "aria-hidden": "true",
        "data-initials": kind.includes("team") ? characters[0] : characters.join(""),
    });
}
