// A CodeMirror 5 editor whose text is always up to date with what was typed, except during an IME composition.
//
// Screen readers and phone keyboards need CodeMirror's `contenteditable` input, in which the browser changes the DOM and
// CodeMirror reads it 80 ms later. Another user's change in between would redraw the line, and erase what was typed. So
// this class reads the DOM at once, through `display.input`, which isn't public but is frozen with CodeMirror 5.

import {element} from "../core/dom.js";

/** Screen readers and the browser's search see only the lines that are rendered. More would slow down typing. */
const renderedLinesAroundView = 300;
/** The text takes its direction from the first letter among this many characters. */
const directionSampleLength = 1_000;
const rightToLeft = /^\P{L}*[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;
/** A noncharacter, which Unicode reserves for internal use. */
const zeroWidthStandIn = "\ufdd0";

export class TextField {
    /** The CodeMirror instance. */
    view;
    /** Whether the DOM has text from an input method that `view` lacks. Redrawing it would then lose that text. */
    isComposing = false;
    /** @type {(isComposing: boolean) => void} Called before a composition, and once its text has been read. */
    onComposing = () => {};
    /** @type {(command: "undo" | "redo") => void} Called instead of CodeMirror's history, which mixes all users' changes. */
    onHistory = () => {};
    #input;
    /** @type {[Element, string][]} The placeholders of tabs and invisible characters, with their text before an input. */
    #placeholders = [];
    /** Windows delivers the two halves of an emoji separately. */
    #highSurrogate = "";

    /**
     * @param {HTMLElement} parent
     * @param {boolean} isMarkdown
     */
    constructor(CodeMirror, parent, isMarkdown) {
        const {specialChars, specialCharPlaceholder} = CodeMirror.defaults;
        const view = this.view = new CodeMirror(parent, {
            inputStyle: "contenteditable", screenReaderLabel: "Text", mode: isMarkdown ? "markdown" : null,
            spellcheck: isMarkdown, lineWrapping: true, lineSeparator: "\n", viewportMargin: renderedLinesAroundView,
            undoDepth: 0, smartIndent: false, electricChars: false, dragDrop: false, lineWiseCopyCut: false,
            // Tab must move the focus, for those who can't use a mouse.
            extraKeys: {"Tab": false, "Shift-Tab": false, "Insert": false},
            // Without a placeholder, a no-break space is read from the DOM as a plain one.
            specialChars: new RegExp(`${specialChars.source}|[\u00a0\u202a-\u202e\u2066-\u2069]`),
            specialCharPlaceholder: character => character === "\u00a0"
                ? Object.assign(element("span"), {textContent: character}) : specialCharPlaceholder(character),
        });
        for (const command of ["undo", "redo"]) CodeMirror.commands[command] = ({state}) => state.onHistory(command);
        view.state.onHistory = command => view.isReadOnly() || this.onHistory(command);
        this.#input = view.display.input;
        const field = view.getInputField();
        Object.assign(field, {role: "textbox", ariaMultiLine: "true", tabIndex: 0});
        // CodeMirror's handler cuts characters to 16 bits. `beforeinput` follows with the whole text.
        view.on("keypress", (_, event) => { event.codemirrorIgnore = true; });
        // A cursor far outside the view isn't in the DOM, so the browser would drop the key, or type it elsewhere.
        view.on("keydown", (_, {key, ctrlKey, metaKey}) => {
            const [{from, to}, {line}] = [view.getViewport(), view.getCursor()];
            const isText = !ctrlKey && !metaKey && /^(.|Process|Dead|Unidentified)$/u.test(key);
            if (isText && (line < from || line >= to)) view.scrollIntoView(null);
        });
        view.on("beforeChange", (_, change) => change.origin === "+input"
            && change.update(null, null, change.text.map(line => line.replace(zeroWidthStandIn, "\u200b"))));
        view.on("changes", () => this.#setDirection());
        field.addEventListener("beforeinput", event => this.#beforeInput(event));
        field.addEventListener("input", () => this.isComposing || this.#read());
        field.addEventListener("compositionend", () => this.#endComposition());
        // Capturing runs this before CodeMirror's own listener, after which any change would cancel the composition.
        view.getWrapperElement().addEventListener("compositionstart", () => {
            this.readSelection();
            // Some of the selected lines may not be in the DOM.
            if (view.getSelection().includes("\n") && !view.isReadOnly()) view.replaceSelection("", "end", "+input");
            this.#notePlaceholders();
            this.isComposing = true;
            this.onComposing(true);
        }, {capture: true});
        // CodeMirror calls this at a touch, a command or a paste.
        this.#input.forceCompositionEnd = () => this.commitComposition();
        // It would also end the composition, or move the caret out of it, after a focus event or a scroll.
        this.#input.reset = () => {};
        const showSelection = this.#input.showSelection.bind(this.#input);
        this.#input.showSelection = (...options) => this.isComposing || showSelection(...options);
    }

    /** @param {boolean} isReadOnly */
    setReadOnly(isReadOnly) {
        if (isReadOnly === this.view.getOption("readOnly")) return;
        this.commitComposition();
        this.view.setOption("readOnly", isReadOnly);
        this.view.getInputField().ariaReadOnly = String(isReadOnly);
    }

    /** Takes over a selection that the browser has made, for which CodeMirror only polls. */
    readSelection() {
        if (this.view.hasFocus()) this.#input.pollSelection();
    }

    /** Makes the input method accept its text as it is. */
    commitComposition() {
        if (!this.isComposing) return;
        const field = this.view.getInputField();
        const hasFocus = document.activeElement === field;
        field.blur();
        this.#endComposition();
        if (hasFocus) this.view.focus();
    }

    /** @param {InputEvent} event */
    #beforeInput(event) {
        if (this.isComposing) return;
        this.readSelection();
        this.#notePlaceholders();
        const command = {historyUndo: "undo", historyRedo: "redo"}[event.inputType];
        const text = {insertText: event.data, insertParagraph: "\n", insertLineBreak: "\n"}[event.inputType];
        if (!event.cancelable || !(command || text || event.inputType.startsWith("format"))) return;
        event.preventDefault();
        if (this.view.isReadOnly()) return;
        if (command) this.onHistory(command);
        if (!text) return;
        const whole = this.#highSurrogate + text;
        this.#highSurrogate = /^[\ud800-\udbff]$/.test(text) ? text : "";
        if (!this.#highSurrogate) this.view.replaceSelection(whole, "end", "+input");
    }

    #notePlaceholders() {
        this.#placeholders = [...this.view.getInputField().querySelectorAll("[cm-text]")].map(node => [node, node.textContent]);
    }

    #endComposition() {
        if (!this.isComposing) return;
        this.isComposing = false;
        this.#input.composing = null;
        this.#read();
        this.onComposing(false);
    }

    #read() {
        // The browser may put new text inside a placeholder, of which CodeMirror reads only the attribute.
        for (const [node, shown] of this.#placeholders.splice(0)) {
            node.setAttribute("cm-text", (node.textContent ?? "").replace(/\u00a0/g, " ")
                .replace(shown.replace(/\u00a0/g, " "), node.getAttribute("cm-text") ?? ""));
        }
        // CodeMirror drops a zero-width space at the start of a line, and then misplaces the change.
        const line = getSelection()?.focusNode?.parentElement?.closest(".CodeMirror-line");
        const first = line?.querySelector("[cm-text^='\u200b']");
        first?.setAttribute("cm-text", (first.getAttribute("cm-text") ?? "").replace("\u200b", zeroWidthStandIn));
        this.#input.updateFromDOM();
    }

    #setDirection() {
        const start = this.view.getRange({line: 0, ch: 0}, this.view.posFromIndex(directionSampleLength));
        this.view.setOption("direction", rightToLeft.test(start) ? "rtl" : "ltr");
    }
}
