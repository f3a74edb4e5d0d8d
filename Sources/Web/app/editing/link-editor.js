// The editor for visitors of an edit link. It is a separate bundle, which link.js loads on demand.

import {showError} from "../components/toasts.js";
import {showEditor} from "./editor.js";
import {editLink} from "./link-server.js";

/** Opens the editor. Resolves to true once it is closed, or to false if it couldn't open. */
export function editAtLink(url, path, markdownURLs) {
    const name = path.replace(/^.*\//s, "");
    return showEditor(editLink(url, name), {path, markdownURLs}).then(() => true, error => {
        showError(error, `Couldn’t edit “${name}”`);
        return false;
    });
}
