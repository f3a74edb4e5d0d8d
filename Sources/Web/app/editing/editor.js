// The editor for text and Markdown files. The pages of edit links use it too, so it reaches the file only through a session.

import {avatar, colorOf} from "../components/avatar.js";
import {showConfirmDialog} from "../components/dialog.js";
import {showError, toast} from "../components/toasts.js";
import {button, element, iconButton, visible} from "../core/dom.js";
import {createEncodingBar, showEncodingBar} from "../files/encoding-menu.js";
import {viewerOf} from "../files/file-types.js";
import {renderMarkdown} from "../files/markdown.js";
import {utf8} from "../files/text-encoding.js";
import {loadLibraries} from "../vendor/load.js";
import {RemoteCursors} from "./remote-cursors.js";
import {bindText} from "./text-binding.js";
import {TextField} from "./text-field.js";

/** The preview waits this long after a change, or ten times as long as it took to render, so that typing stays fast. */
const previewDelayMilliseconds = 150;
/** How long closing waits for the last save before it asks the user. */
const closeTimeoutMilliseconds = 5_000;
const blobLifetimeMilliseconds = 10_000;
const maxFaces = 4;
const listFormat = new Intl.ListFormat("en");

/** @type {Record<Editing.State, string>} */
const problems = {
    "saved": "", "saving": "",
    "offline": "Connection lost. Reconnecting…",
    "unencodable": "The file’s encoding can’t hold some of the text.",
    "too-large": "The text is too large to save. Delete some of it.",
    "refused": "Couldn’t save. Retrying…",
    "unscanned": "You can keep typing, but saving may have to wait.",
    "ended": "You can no longer edit this file.",
};

/**
 * @typedef {object} Options
 * @property {string} path the file's path, against which the preview resolves links
 * @property {unknown} markdownURLs as for `renderMarkdown`
 * @property {(name: string) => Promise<unknown>} [chooseEncoding] corrects the file's encoding, if the user may
 */

/**
 * Shows the editor for a session. Once the user closes it, closes the session and returns it.
 *
 * @param {Promise<Editing.Session>} opening
 * @param {Options} options
 */
export async function showEditor(opening, options) {
    const library = loadLibraries("codemirror.js");
    const [session, {CodeMirror}] = await Promise.all([opening, library]).catch(error => {
        opening.then(opened => opened.close(), () => {});
        throw error;
    });
    await new Editor(CodeMirror, session, options).closed;
    return session;
}

/** Saves a text on the user's device. */
export function downloadText(text, name) {
    const href = URL.createObjectURL(new Blob([text]));
    Object.assign(document.createElement("a"), {href, download: name}).click();
    setTimeout(() => URL.revokeObjectURL(href), blobLifetimeMilliseconds);
}

class Editor {
    closed;
    #session;
    #options;
    #dialog;
    #field;
    #cursors;
    #title = element("h2");
    #faces = element("span", {class: "faces"});
    #names = element("span", {class: "names", role: "status"});
    /** Not a live region: screen readers would interrupt typing at every save. */
    #status = element("span", {class: "status"});
    #problem = element("div", {class: "problem-bar", role: "alert"});
    #preview = element("section", {class: "live-preview", "aria-label": "Preview", hidden: true});
    #footer = element("div");
    #peersFrame;
    #previewTimer;
    #previewMilliseconds = 0;
    #isChangingEncoding = false;
    #isClosing = false;

    /**
     * @param {Editing.Session} session
     * @param {Options} options
     */
    constructor(CodeMirror, session, options) {
        this.#session = session;
        this.#options = options;
        const isMarkdown = viewerOf({kind: "file", name: this.#name}) === "markdown";
        const panes = element("div", {class: "panes"});
        const command = (text, name) => button(text, () => {
            this.#field.commitComposition();
            this.#field.view.execCommand(name);
        }, {kind: "quiet"});
        const toggle = button("Preview", () => this.#setPreview(toggle, this.#preview.hidden), {kind: "quiet"});
        this.#dialog = element("dialog", {
            class: "viewer editor", "aria-label": "Editor", onkeydown: event => this.#handleKey(event),
            oncancel: event => {
                event.preventDefault();
                if (event.cancelable) this.#close();
            },
        }, element("header", {}, iconButton("close", "Close", () => this.#close()), this.#title, this.#names, this.#faces),
        element("div", {class: "editor-bar"},
            command("Undo", "undo"), command("Redo", "redo"), isMarkdown && toggle, this.#status),
        this.#problem, panes, this.#footer);
        document.body.append(this.#dialog);
        this.#dialog.showModal();
        this.#field = new TextField(CodeMirror, panes, isMarkdown);
        panes.append(this.#preview);
        bindText(this.#field, session);
        this.#cursors = new RemoteCursors(this.#field.view);
        this.closed = this.#listen();
        this.#setPreview(toggle, isMarkdown && matchMedia("(min-width: 721px)").matches);
        this.#showFile();
        this.#showStatus();
        this.#showPeers();
        this.#field.view.focus();
        if (session.status.hasUnsaved) toast("Restored your unsaved changes");
    }

    get #name() {
        return this.#session.file?.name ?? this.#options.path.replace(/^.*\//s, "");
    }

    /** Resolves when the editor has closed. */
    #listen() {
        const [session, ending] = [this.#session, new AbortController()];
        const on = (target, name, listener) => target.addEventListener(name, listener, {signal: ending.signal});
        on(session, "status", () => this.#showStatus());
        on(session, "file", () => this.#showFile());
        on(session, "peers", () => this.#schedulePeers());
        on(session, "conflict", ({detail}) => this.#showConflict(detail));
        on(session, "close", () => this.#dialog.close("keep"));
        on(document, "visibilitychange", () => document.hidden && this.#field.commitComposition());
        on(window, "beforeunload", event => {
            this.#field.commitComposition();
            if (this.#dialog.open && session.status.hasUnsaved) event.preventDefault();
        });
        this.#field.view.on("changes", () => {
            this.#schedulePreview();
            this.#schedulePeers();
        });
        return new Promise(resolve => on(this.#dialog, "close", () => {
            // Browsers close a dialog without asking at the second press of Android's Back button.
            if (!this.#dialog.returnValue) return this.#dialog.showModal();
            ending.abort();
            clearTimeout(this.#previewTimer);
            session.close({discards: this.#dialog.returnValue === "discard"});
            this.#dialog.remove();
            resolve(undefined);
        }));
    }

    #handleKey(event) {
        // Escape also cancels a composition.
        if (event.isComposing) return;
        if (event.key === "Escape") this.#close();
        else if (event.key === "s" && (event.ctrlKey || event.metaKey)) this.#session.save();
        else return;
        event.preventDefault();
    }

    #showStatus() {
        const {state, message, hasUnsaved, isKept} = this.#session.status;
        this.#status.textContent = state === "saving" ? "Saving…" : hasUnsaved ? "Not saved" : "Saved";
        this.#field.setReadOnly(state === "ended" || this.#isChangingEncoding);
        const hasReason = message && ["refused", "unscanned", "ended"].includes(state);
        // A link's visitor has no file, and a draft that ends with the tab.
        const outlastsTab = isKept && this.#session.file !== null;
        const text = problems[state] && [problems[state], hasReason && `${message.replace(/\.$/, "")}.`,
            hasUnsaved && (outlastsTab ? "Your changes are kept in this browser." : "Closing this tab loses your changes."),
        ].filter(Boolean).join(" ");
        // Screen readers would repeat it at every key.
        if (text === (this.#problem.firstChild?.textContent ?? "")) return;
        const saveCopy = () => this.#session.saveCopy()
            .then(name => toast(`Saved as “${name}”`), error => showError(error, "Couldn’t save a copy"));
        this.#problem.replaceChildren(...[
            text && element("p", {}, text),
            state === "unencodable" && button("Save as UTF-8", () => this.#convert()),
            hasUnsaved && hasReason && this.#session.file && button("Save a copy", saveCopy),
            hasUnsaved && text && button("Download", () => downloadText(this.#session.text, this.#name)),
        ].filter(Boolean));
    }

    #showFile() {
        this.#title.textContent = visible(this.#name);
        const {encoding} = this.#session.content;
        // Replacing the bar at every save would close its menu.
        if (this.#footer.dataset.shown === `${encoding.name} ${encoding.source}`) return;
        this.#footer.dataset.shown = `${encoding.name} ${encoding.source}`;
        const bar = createEncodingBar(encoding,
            name => this.#chooseEncoding(name).catch(error => showError(error, "Couldn’t change the encoding")),
            encoding.name !== utf8.name && button("Convert to UTF-8", () => this.#convert()));
        if (!this.#options.chooseEncoding) bar.querySelector("select")?.setAttribute("disabled", "");
        showEncodingBar(this.#footer, bar);
    }

    #showPeers() {
        const {peers} = this.#session;
        const names = [...new Set(peers.map(({name}) => name))];
        const text = names.length > 0 ? visible(`Editing with ${listFormat.format(names)}`) : "";
        if (text !== this.#names.textContent || Math.min(peers.length, maxFaces) !== this.#faces.childElementCount) {
            this.#faces.title = this.#names.textContent = text;
            this.#faces.replaceChildren(...peers.slice(0, maxFaces).map(({id, user, name}) => avatar(user ?? id, name, "small")));
        }
        if (this.#field.isComposing) return;
        this.#field.readSelection();
        this.#cursors.show(peers.flatMap(({id, user, name, selection}) =>
            selection ? [{name, color: colorOf(user ?? id), ...selection}] : []));
    }

    #schedulePeers() {
        this.#peersFrame ??= requestAnimationFrame(() => {
            this.#peersFrame = undefined;
            this.#showPeers();
        });
    }

    async #showConflict({name, refusal, text, discard, savePrivately}) {
        const cause = `“${this.#name}” was changed elsewhere, and the unsaved text couldn’t be merged.`;
        if (name !== null) return toast(`${cause} It is in “${name}”.`, {kind: "warning"});
        const risk = refusal === "wider-audience" ? " A copy in this folder could show others text that was removed." : "";
        const choice = await showConfirmDialog("Keep your text?", element("p", {}, cause + risk), [{text: "Discard", outcome: "discard"},
            ...this.#session.file ? [{text: "Save to my files", outcome: "save"}] : [],
            {text: "Download", outcome: "download", kind: "primary"}]);
        if (choice === "download") downloadText(text, this.#name);
        try {
            if (choice === "save") toast(`Saved as “${await savePrivately()}”`);
            if (choice) discard();
        } catch (error) {
            showError(error, "Couldn’t save a copy");
        }
    }

    #setPreview(toggle, isOn) {
        toggle.setAttribute("aria-pressed", isOn);
        this.#preview.hidden = !isOn;
        this.#field.view.refresh();
        this.#schedulePreview(0);
    }

    #schedulePreview(delay = Math.max(previewDelayMilliseconds, 10 * this.#previewMilliseconds)) {
        if (this.#preview.hidden) return;
        this.#previewTimer ??= setTimeout(() => {
            this.#previewTimer = undefined;
            this.#renderPreview().catch(error => showError(error, "Couldn’t show the preview"));
        }, delay);
    }

    async #renderPreview() {
        await loadLibraries();
        const start = performance.now();
        const article = await renderMarkdown(this.#session.text, this.#options.path, this.#options.markdownURLs);
        const shown = this.#preview.firstElementChild ?? this.#preview.appendChild(article);
        // Blocks that are unchanged stay, so that their images don't load again, and the scroll position holds.
        const [old, blocks] = [[...shown.childNodes], [...article.childNodes]];
        while (old.length > 0 && old[0].isEqualNode(blocks[0] ?? null)) [old, blocks].forEach(list => list.shift());
        let next = /** @type {Node | null} */ (null);
        while (old.at(-1)?.isEqualNode(blocks.at(-1) ?? null)) [next] = [old, blocks].map(list => list.pop() ?? null);
        for (const node of old) node.remove();
        for (const node of blocks) shown.insertBefore(node, next);
        this.#previewMilliseconds = performance.now() - start;
    }

    /** @param {string} name the encoding in which to read the saved bytes */
    async #chooseEncoding(name) {
        if (this.#isChangingEncoding) return;
        // What is typed or converted before the new text arrives would be in the wrong encoding.
        this.#isChangingEncoding = true;
        this.#showStatus();
        try {
            await this.#session.save();
            if (this.#session.status.hasUnsaved) throw Object.assign(new Error("Your changes aren’t saved yet"), {status: 409});
            await this.#options.chooseEncoding?.(name);
            await this.#session.refresh();
        } finally {
            this.#isChangingEncoding = false;
            this.#showStatus();
        }
    }

    async #convert() {
        if (this.#field.view.isReadOnly()) return;
        const {encoding, text} = this.#session.content;
        const isConfirmed = await ask("Save as UTF-8?", [
            "The text is converted as you see it now. If it looks garbled, cancel and choose the right encoding first.",
            text.includes("\ufffd") && "The bytes that are shown as \ufffd will be lost.",
            encoding.source === "declared" && "Also change the encoding that the file declares, for other programs.",
        ].filter(Boolean).join(" "), {text: "Convert", outcome: true, kind: "primary"});
        if (isConfirmed) await this.#session.convertToUTF8().catch(error => showError(error, "Couldn’t convert the file"));
    }

    async #close() {
        if (this.#isClosing) return;
        this.#isClosing = true;
        this.#field.commitComposition();
        if (["saved", "saving"].includes(this.#session.status.state)) {
            await Promise.race([this.#session.save(), new Promise(resolve => setTimeout(resolve, closeTimeoutMilliseconds))]);
        }
        const {hasUnsaved, isKept, state} = this.#session.status;
        const canResume = isKept && state !== "ended";
        const place = this.#session.file === null ? "tab" : "browser";
        const choice = !hasUnsaved ? "keep" : await ask("Close without saving?", `“${this.#name}” has unsaved changes.`
            + (canResume ? ` If you keep them, they are saved when you next edit it in this ${place}.` : ""),
        {text: "Discard", outcome: "discard"},
        canResume ? {text: "Keep", outcome: "keep", kind: "primary"} : {text: "Download", outcome: "download", kind: "primary"});
        this.#isClosing = false;
        if (choice === "download") downloadText(this.#session.text, this.#name);
        if (choice) this.#dialog.close(choice);
    }
}

function ask(title, text, ...choices) {
    return showConfirmDialog(title, element("p", {}, text), [{text: "Cancel", outcome: null}, ...choices]);
}
