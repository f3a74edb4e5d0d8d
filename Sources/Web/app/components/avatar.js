// Coloured initials. Users are circles, and teams are squares.

import {element} from "../core/dom.js";

/** The first letters of a name's first and last word. */
export function initials(name) {
    const letters = name.split(/[\s._]+/).flatMap(word => word.match(/[\p{L}\p{N}]\p{M}*/u) ?? []);
    letters.splice(1, letters.length - 2);
    return letters.length > 0 ? letters.map(letter => letter.toUpperCase()) : ["?"];
}

/**
 * Screen readers skip an avatar, so put the name beside it.
 *
 * @param id the username or the team's name, which determines the colour
 * @param kind any of "team", "small" and "large"
 */
export function avatar(id, displayName, kind = "") {
    const hash = [...id].reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)) % 1009, 0);
    const letters = initials(displayName || id);
    return element("span", {
        class: `avatar c${hash % 6 + 1} ${kind}`, "aria-hidden": "true",
        "data-initials": kind.includes("team") ? letters[0] : letters.join(""),
    });
}
