// The editor for text and Markdown files.

import {chooseEncoding, create, overwrite, readCurrent, readEncoding, saveIfUnchanged} from "../api/text-file.js";
import {promptForName, showConfirmDialog} from "../components/dialog.js";
import {showError} from "../components/toasts.js";
import {button, element, iconButton, visible} from "../core/dom.js";
import * as format from "../core/format.js";
import {ownDrivePath} from "../core/locations.js";
import {displayName, loadNames} from "../core/display-names.js";
import {source} from "./drive-viewer.js";
import {createEncodingBar, showEncodingBar} from "./encoding-menu.js";
import {viewerOf} from "./file-types.js";
import {renderMarkdown} from "./markdown.js";
import {splitName} from "./names.js";
import {convertToUTF8, encodeDocument, parseDocument} from "./text-document.js";
import {decidedOrUTF8, utf8} from "./text-encoding.js";

/**
 * Opens the editor. Once it is closed, returns the file as it was last read or saved.
 *
 * @param {Item} file
 */
export async function editFile(file, feed) {
    const base = await readCurrent(file);
    return new Editor(base, await readDocument(base), feed).closed;
}

/**
 * @param {{file: Item, bytes?: Uint8Array}} base
 * @param {string} [name] an encoding to use instead of the file's own
 */
async function readDocument({file, bytes}, name) {
    // Should the current version be newer than the bytes, saving reports a conflict.
    const decision = bytes && readEncoding({id: file.id}, {name});
    const encoding = decision && await (name ? decision : decidedOrUTF8(decision, bytes, true));
    if (!encoding) throw Object.assign(new Error("It is too large, or isn’t valid text"), {status: 422});
    return parseDocument(bytes, encoding);
}

/**
 * Prompts for a name, creates an empty file and opens the editor.
 *
 * @param {Item} folder
 */
export async function createTextFile(folder, extension, feed) {
    const bytes = new Uint8Array();
    const base = await promptForName({
        title: "New file", label: "Name", name: `Untitled.${extension}`, action: "Create",
        save: name => createNamed(folder.id, name.includes(".") ? name : `${name}.${extension}`, bytes),
    });
    if (!base) return;
    feed.publish({kind: "changed", file: base.file});
    await new Editor(base, parseDocument(bytes, {...utf8, source: "guessed"}), feed).closed;
}

/** @param {string} folder */
function createNamed(folder, name, bytes, encoding = null) {
    return create(folder, name, bytes, encoding).catch(error => {
        throw error.status === 412 ? new Error(`“${name}” already exists`) : error;
    });
}

class Editor {
    closed;
    /** The version on the server that the text is based on, and its `parseDocument`. */
    #base;
    #content;
    #feed;
    #dialog;
    #title = element("h2");
    #status = element("span", {class: "status", role: "status"});
    #field = element("textarea", {"aria-label": "Text", oninput: () => this.#showState()});
    #stage = element("div", {class: "stage"}, this.#field);
    #footer = element("div");
    /** @type {Promise<void> | null} The save in progress. */
    #saving = null;

    constructor(base, content, feed) {
        this.#base = base;
        this.#content = content;
        this.#feed = feed;
        const isMarkdown = viewerOf(base.file) === "markdown";
        Object.assign(this.#field, {value: content.text, spellcheck: isMarkdown});
        this.#dialog = element("dialog", {
            class: "viewer editor", "aria-label": "Editor", onkeydown: event => this.#handleKey(event),
            oncancel: event => {
                event.preventDefault();
                if (event.cancelable) this.#close();
            },
        }, element("header", {}, iconButton("close", "Close", () => this.#close()), this.#title, this.#status,
            isMarkdown && button("Preview", event => this.#togglePreview(event.currentTarget).catch(showError),
                {"aria-pressed": "false"}),
            button("Save", () => this.#save(), {kind: "primary"})), this.#stage, this.#footer);
        const warn = event => { if (this.#isChanged) event.preventDefault(); };
        addEventListener("beforeunload", warn);
        this.closed = new Promise(resolve => this.#dialog.addEventListener("close", () => {
            // Browsers close a dialog without asking at the second press of Android's Back button.
            if (this.#isChanged && this.#dialog.returnValue !== "discard") return this.#dialog.showModal();
            removeEventListener("beforeunload", warn);
            this.#dialog.remove();
            resolve(this.#base.file);
        }));
        this.#showState();
        this.#showEncoding();
        document.body.append(this.#dialog);
        this.#dialog.showModal();
        this.#field.setSelectionRange(0, 0);
        this.#field.focus();
    }

    get #isChanged() {
        return this.#field.value !== this.#content.text;
    }

    #showState(otherwise = "") {
        this.#title.textContent = visible(this.#base.file.name);
        const text = this.#saving ? "Saving…" : this.#isChanged ? "Unsaved changes" : otherwise;
        // Screen readers would repeat it at every key.
        if (this.#status.textContent !== text) this.#status.textContent = text;
    }

    #showEncoding() {
        const {encoding} = this.#content;
        showEncodingBar(this.#footer, createEncodingBar(encoding,
            name => this.#reopen(name).catch(error => showError(error, "Couldn’t change the encoding")),
            encoding.name !== utf8.name && button("Convert to UTF-8", () => this.#save({converts: true}))));
    }

    /** @param {string} name the encoding in which to read the saved bytes */
    async #reopen(name) {
        await this.#saving;
        if (this.#field.readOnly) return;
        if (this.#isChanged && !await ask("Discard your changes?", "The file is read again in the other encoding.",
            {text: "Discard", outcome: true, kind: "primary"})) return;
        // What is typed or saved before the new text arrives would be overwritten by it.
        this.#field.readOnly = true;
        try {
            const content = await readDocument(this.#base, name);
            await chooseEncoding(this.#base.file, name).catch(error => showError(error, "Couldn’t remember the encoding"));
            this.#content = content;
            this.#field.value = content.text;
        } finally {
            this.#field.readOnly = false;
        }
        this.#showState();
        this.#showEncoding();
    }

    #handleKey(event) {
        if (event.key === "Escape") this.#close();
        else if (event.key === "s" && (event.ctrlKey || event.metaKey)) this.#save();
        else return;
        event.preventDefault();
    }

    async #togglePreview(toggle) {
        const isOn = toggle.getAttribute("aria-pressed") !== "true";
        const preview = isOn && await renderMarkdown(this.#field.value, this.#base.file.path, source.markdownURLs);
        this.#stage.querySelector("article")?.remove();
        if (preview) this.#stage.append(preview);
        // Hiding the field, unlike removing it, keeps its undo history.
        this.#field.hidden = isOn;
        toggle.setAttribute("aria-pressed", isOn);
    }

    async #close() {
        await this.#saving;
        const choice = this.#isChanged && await ask("Save your changes?", `“${this.#base.file.name}” has unsaved changes.`,
            {text: "Don’t save", outcome: "discard"}, {text: "Save", outcome: "save", kind: "primary"});
        if (choice === "save") await this.#save();
        if (choice === "discard" || !this.#isChanged) this.#dialog.close(choice || "");
    }

    async #save({converts = false} = {}) {
        if (this.#field.readOnly || (!this.#isChanged && !converts)) return;
        // The base stays the same if the save fails or is cancelled.
        const base = this.#base;
        this.#saving ??= this.#write(this.#field.value, converts)
            .catch(error => showError(error.status === 401 ? {...error, message: "Sign in again in another tab"} : error,
                `Couldn’t save “${this.#base.file.name}”`))
            .finally(() => {
                this.#saving = null;
                this.#showState(this.#base === base ? "" : "Saved");
            });
        this.#showState();
        await this.#saving;
    }

    /**
     * @param {string} text
     * @param {boolean} converts
     */
    async #write(text, converts) {
        let {encoding} = this.#content;
        let bytes = converts ? null : encodeDocument(this.#content, text);
        if (bytes === null) {
            if (!await confirmConversion(this.#content, converts)) return;
            bytes = encodeDocument(convertToUTF8(this.#content), text);
            encoding = encoding.source === "mark" ? {...utf8, source: "mark"} : utf8;
        }
        // An edit could change the server's guess, so the file remembers what it was saved in. Valid UTF-8 needs no guess.
        const isCertain = encoding.name === utf8.name && !text.includes("\ufffd");
        const name = encoding.source === "chosen" || (encoding.source === "guessed" && !isCertain) ? encoding.name : null;
        const saved = await saveIfUnchanged(this.#base, bytes, name).then(
            ({saved, conflict}) => saved ?? this.#resolveConflict(conflict, bytes, name),
            error => this.#offerCopy(error, bytes, name));
        if (!saved) return;
        this.#base = saved;
        this.#content = {bytes, encoding, text};
        this.#showEncoding();
        this.#feed.publish({kind: "changed", file: saved.file});
    }

    async #resolveConflict(theirs, bytes, encoding) {
        const {file} = theirs;
        await loadNames([file.uploaded_by]);
        const choice = await ask(`“${file.name}” has changed`,
            `${displayName(file.uploaded_by)} saved another version on ${format.fullDate(file.uploaded_at)}. `
            + "If you replace it, it stays in the version history.",
            {text: "Replace", outcome: "replace"}, {text: "Keep both", outcome: "copy", kind: "primary"});
        if (choice === "replace") return overwrite(file, bytes, encoding);
        return choice && this.#saveCopy(file.parent_id ?? ownDrivePath(), bytes, encoding);
    }

    /** The file may be deleted, locked or no longer shared, but the user's own drive can still take the text. */
    async #offerCopy(error, bytes, encoding) {
        if (error.isTransient !== false || error.status === 401) throw error;
        return await ask(`Couldn’t save “${this.#base.file.name}”`, `${error.message}. You can save a copy in My files.`,
            {text: "Save a copy", outcome: true, kind: "primary"}) && this.#saveCopy(ownDrivePath(), bytes, encoding);
    }

    /** @param {string} folder */
    #saveCopy(folder, bytes, encoding) {
        const [stem, suffix] = splitName(this.#base.file.name);
        return promptForName({
            title: "Save a copy", label: "Name", name: `${stem} (conflicted copy)${suffix}`, action: "Save",
            save: name => createNamed(folder, name, bytes, encoding),
        });
    }
}

/**
 * @param {import("./text-document.js").TextDocument} content
 * @param {boolean} isRequested false if the text doesn't fit the file's encoding
 */
function confirmConversion({encoding, text}, isRequested) {
    return ask("Save as UTF-8?", [
        !isRequested && "The file’s encoding can’t hold your changes.",
        "The text is converted as you see it now. If it looks garbled, cancel and choose the right encoding first.",
        text.includes("\ufffd") && "The bytes that are shown as \ufffd will be lost.",
        encoding.source === "declared" && "Also change the encoding that the file declares, for other programs.",
    ].filter(Boolean).join(" "), {text: "Save as UTF-8", outcome: true, kind: "primary"});
}

function ask(title, text, ...choices) {
    return showConfirmDialog(title, element("p", {}, text), [{text: "Cancel", outcome: null}, ...choices]);
}
