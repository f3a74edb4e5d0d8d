// The editor for text and Markdown files.

import {create, overwrite, readCurrent, saveIfUnchanged} from "../api/text-file.js";
import {promptForName, showConfirmDialog} from "../components/dialog.js";
import {showError} from "../components/toasts.js";
import {button, element, iconButton, visible} from "../core/dom.js";
import * as format from "../core/format.js";
import {ownDrivePath} from "../core/locations.js";
import {displayName, loadNames} from "../core/display-names.js";
import {source} from "./drive-viewer.js";
import {viewerOf} from "./file-types.js";
import {renderMarkdown} from "./markdown.js";
import {splitName} from "./names.js";
import {encodeDocument, parseDocument} from "./text-document.js";

/** Opens the editor. Once it is closed, returns the file as it was last read or saved. */
export async function editFile(file, feed) {
    const base = await readCurrent(file);
    const content = base.bytes && parseDocument(base.bytes);
    if (!content) throw Object.assign(new Error("It is too large, or isn’t valid text"), {status: 422});
    return new Editor(base, content, feed).closed;
}

/** Prompts for a name, creates an empty file and opens the editor. */
export async function createTextFile(folder, extension, feed) {
    const bytes = new Uint8Array();
    const base = await promptForName({
        title: "New file", label: "Name", name: `Untitled.${extension}`, action: "Create",
        save: name => createNamed(folder.id, name.includes(".") ? name : `${name}.${extension}`, bytes),
    });
    if (!base) return;
    feed.publish({kind: "changed", file: base.file});
    await new Editor(base, parseDocument(bytes), feed).closed;
}

function createNamed(folder, name, bytes) {
    return create(folder, name, bytes).catch(error => {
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
    /** The save in progress. */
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
            button("Save", () => this.#save(), {kind: "primary"})), this.#stage);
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
        if (isOn) this.#stage.append(preview);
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

    async #save() {
        if (!this.#isChanged) return;
        this.#saving ??= this.#write({...this.#content, text: this.#field.value})
            .catch(error => showError(error.status === 401 ? {...error, message: "Sign in again in another tab"} : error,
                `Couldn’t save “${this.#base.file.name}”`))
            .finally(() => {
                this.#saving = null;
                this.#showState("Saved");
            });
        this.#showState();
        await this.#saving;
    }

    async #write(content) {
        let bytes = encodeDocument(content);
        if (bytes === null) {
            if (!await ask("Save as UTF-8?", "The file’s encoding, Windows-1252, lacks some of your characters.",
                {text: "Save as UTF-8", outcome: true, kind: "primary"})) return;
            content.encoding = "utf-8";
            bytes = encodeDocument(content);
        }
        const saved = await saveIfUnchanged(this.#base, bytes).then(
            ({saved, conflict}) => saved ?? this.#resolveConflict(conflict, bytes),
            error => this.#offerCopy(error, bytes));
        if (!saved) return;
        this.#base = saved;
        this.#content = content;
        this.#feed.publish({kind: "changed", file: saved.file});
    }

    async #resolveConflict(theirs, bytes) {
        const {file} = theirs;
        await loadNames([file.uploaded_by]);
        const choice = await ask(`“${file.name}” has changed`,
            `${displayName(file.uploaded_by)} saved another version on ${format.fullDate(file.uploaded_at)}. `
            + "If you replace it, it stays in the version history.",
            {text: "Replace", outcome: "replace"}, {text: "Keep both", outcome: "copy", kind: "primary"});
        if (choice === "replace") return overwrite(file, bytes);
        return choice && this.#saveCopy(file.parent_id ?? ownDrivePath(), bytes);
    }

    /** The file may be deleted, locked or no longer shared, but the user's own drive can still take the text. */
    async #offerCopy(error, bytes) {
        if (error.isTransient !== false || error.status === 401) throw error;
        return await ask(`Couldn’t save “${this.#base.file.name}”`, `${error.message}. You can save a copy in My files.`,
            {text: "Save a copy", outcome: true, kind: "primary"}) && this.#saveCopy(ownDrivePath(), bytes);
    }

    #saveCopy(folder, bytes) {
        const [stem, suffix] = splitName(this.#base.file.name);
        return promptForName({
            title: "Save a copy", label: "Name", name: `${stem} (conflicted copy)${suffix}`, action: "Save",
            save: name => createNamed(folder, name, bytes),
        });
    }
}

function ask(title, text, ...choices) {
    return showConfirmDialog(title, element("p", {}, text), [{text: "Cancel", outcome: null}, ...choices]);
}
