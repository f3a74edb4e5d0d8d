// Keeps a `TextField` and an editing session's text equal. Both count UTF-16 code units, and a line break is one.
//
// The field's changes go to the session at the end of each operation, before any other event can run. The session's
// changes are applied at once. It holds them back during an IME composition, since redrawing the line would cancel that.

/** Android keyboards compose for as long as the cursor touches a word. After this pause, others' changes come first. */
const maxIdleCompositionMilliseconds = 10_000;

/**
 * @param {import("./text-field.js").TextField} field an empty one
 * @param {Editing.Session} session
 */
export function bindText(field, session) {
    const {view} = field;
    view.setValue(session.text);
    /** @type {Editing.Change[]} */
    const typed = [];
    let isApplying = false;
    /** @type {number | undefined} Where the session's last change ends. */
    let lastEnd;
    let idleTimer;

    // Positions can be converted only before a change, because one operation can make several.
    view.on("beforeChange", (_, change) => {
        if (!isApplying) typed.push(normalize(view, change));
    });
    const select = () => session.select(selectionsOf(view)[0]);
    view.on("changes", () => {
        if (typed.length === 0) return;
        session.edit(typed.splice(0));
        select();
    });
    // Peers move our cursor along with their changes themselves. Sending it again would square the number of messages.
    view.on("cursorActivity", () => !isApplying && typed.length === 0 && select());
    // The session forgets the cursor when a write from outside replaces its text.
    session.addEventListener("file", select);
    session.addEventListener("text", event => {
        const changes = /** @type {CustomEvent<Editing.Change[]>} */ (event).detail;
        field.readSelection();
        isApplying = true;
        try {
            view.operation(() => apply(view, changes));
        } finally {
            isApplying = false;
        }
        for (const {from, insert} of changes) lastEnd = from + insert.length;
    });
    field.onHistory = command => {
        lastEnd = undefined;
        session[command]();
        if (lastEnd !== undefined) view.setCursor(view.posFromIndex(lastEnd));
    };
    const postponeCommit = () => {
        clearTimeout(idleTimer);
        if (!field.isComposing) return;
        idleTimer = setTimeout(() => session.peers.length > 0 ? field.commitComposition() : postponeCommit(),
            maxIdleCompositionMilliseconds);
    };
    view.getInputField().addEventListener("compositionupdate", postponeCommit);
    field.onComposing = isComposing => {
        session.setComposing(isComposing);
        postponeCommit();
    };
}

/**
 * Makes one of CodeMirror's changes consist of whole characters and plain line breaks, and returns it.
 *
 * @returns {Editing.Change}
 */
function normalize(view, change) {
    let [from, to, insert] = [change.from, change.to, change.text.join("\n")];
    // From 😀 to 😁, only the second surrogate changes. Yjs would replace both halves of a split pair by U+FFFD.
    const splitsPair = ({line, ch}) => (view.getLine(line).codePointAt(ch - 1) ?? 0) > 0xffff;
    if (splitsPair(from)) [insert, from] = [view.getLine(from.line)[from.ch - 1] + insert, {line: from.line, ch: from.ch - 1}];
    if (splitsPair(to)) [insert, to] = [insert + view.getLine(to.line)[to.ch], {line: to.line, ch: to.ch + 1}];
    insert = insert.replace(/\p{Cs}/gu, "\ufffd").replace(/\r\n?/g, "\n");
    change.update(from, to, insert.split("\n"));
    return {from: view.indexFromPos(from), to: view.indexFromPos(to), insert};
}

/** @returns {Editing.Selection[]} */
function selectionsOf(view) {
    return view.listSelections().map(({anchor, head}) => ({anchor: view.indexFromPos(anchor), head: view.indexFromPos(head)}));
}

/**
 * Applies at least one change. `posFromIndex` counts from the first line, so only the first change uses it, and the
 * others count from the one before.
 *
 * @param {Editing.Change[]} changes
 */
export function replaceRanges(view, changes) {
    const first = view.posFromIndex(changes[0].from);
    let [line, start] = [first.line, changes[0].from - first.ch];
    const positionOf = (/** @type {number} */ index) => {
        while (line > 0 && index < start) start -= view.getLine(--line).length + 1;
        while (line < view.lastLine() && index > start + view.getLine(line).length) start += view.getLine(line++).length + 1;
        return {line, ch: index - start};
    };
    for (const {from, to, insert} of changes) {
        // `from` is found last, since its line begins at the same index after the change.
        const end = positionOf(to);
        view.replaceRange(insert, positionOf(from), end);
    }
}

/** @param {Editing.Change[]} changes */
function apply(view, changes) {
    const selections = selectionsOf(view);
    replaceRanges(view, changes);
    // CodeMirror moves a cursor past text that is inserted at it, so two users typing there would mix their text.
    // Only the start of a selection must move, or typing over the selection would delete the new text.
    const move = (end, other) => view.posFromIndex(changes.reduce((index, {from, to, insert}) =>
        index < from || (index === from && end >= other) ? index : Math.max(index - to, 0) + from + insert.length, end));
    view.setSelections(selections.map(({anchor, head}) => ({anchor: move(anchor, head), head: move(head, anchor)})),
        undefined, {scroll: false});
}
