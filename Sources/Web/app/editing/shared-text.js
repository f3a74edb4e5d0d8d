// One epoch of a text in Yjs, and what this editor has contributed that isn't saved yet.
//
// It takes three Yjs documents:
// - `#visible` is what the user edits. Its undo history keeps deleted text alive, so it is never sent or stored.
// - `#shared` has the same changes without that history. Whatever leaves this editor is encoded from it, except for
//   the update of a keystroke, which is sent at once or never. It runs ahead while an input method composes.
// - `#saved` is the part that the file is known to have. `#shared` always contains it.

import {GapBuffer, addChange, splitsPair} from "./changes.js";

/** @typedef {Editing.Change} Change */

/** Everyone seeds with this client ID, so that two who open a version at once create the same items, not two copies. */
const seedClient = 1;
const [maxUndoSteps, maxTrackedChanges] = [1_000, 1_000];
/** Peers can't add to a text of this many UTF-16 units. It is far over what can be saved. */
const maxLength = 4_000_000;
const [local, remote] = [Symbol("local"), Symbol("remote")];

/** Returns the state with which an epoch begins. */
export function seed(Y, text) {
    const doc = new Y.Doc();
    doc.clientID = seedClient;
    doc.getText("text").insert(0, text);
    return Y.encodeStateAsUpdate(doc);
}

/** Returns a document with the updates, or null if one is malformed or lacks what it builds on. */
export function documentOf(Y, ...updates) {
    const doc = new Y.Doc();
    return updates.every(update => integrate(Y, doc, update)) ? doc : null;
}

/** @returns {string} */
export function textOf(doc) {
    return doc.getText("text").toString();
}

/** Applies as much of an untrusted update as is possible now, and returns whether that was all. */
function integrate(Y, doc, update) {
    const isFull = doc.getText("text").length > maxLength;
    const isPlain = ({id, length, parent, parentSub, origin, rightOrigin, content}) => length > 0
        && (parent === null || parent === "text") && parentSub === null
        && [origin, rightOrigin].every(other => other?.client !== id.client || other.clock < id.clock)
        && (content instanceof Y.ContentDeleted
            || content instanceof Y.ContentString && !isFull && !/[\0\r\p{Cs}]/u.test(content.str));
    try {
        if (!Y.decodeUpdate(update).structs.every(isPlain)) return false;
        Y.applyUpdate(doc, update, remote);
        return !doc.store.pendingStructs && !doc.store.pendingDs;
    } catch {
        return false;
    } finally {
        // Yjs would keep the rest without a bound, and put it into every state, even once its author has deleted it.
        doc.store.pendingStructs = doc.store.pendingDs = null;
    }
}

export class SharedText {
    epoch;
    /** Whether this has anyone's change that `#saved` lacks. */
    isDirty = false;
    /** Whether some of the unsaved changes come from a draft, whose author may still be open in another tab. */
    hasInherited = false;
    /** @type {Change[] | null} While this is a list, all changes of `text` are added to it. Too many make it null. */
    trackedChanges = null;
    #Y;
    #visible;
    #shared;
    #saved;
    #history;
    #isHeld = false;
    /** This editor's unsaved changes: the clock that each client ID has reached, and the ranges that it has deleted. */
    #ownClocks = new Map();
    #ownDeletions = [];

    /**
     * @param {{epoch: string, doc: any}} saved
     * @param {{clientID: number, onChanges: (changes: Change[]) => void, onUpdate: (update: Uint8Array) => void}} options
     * `onChanges` reports what `edit` didn't do itself, and `onUpdate` what this editor did
     */
    constructor(Y, saved, options) {
        const [{epoch, doc}, {clientID, onChanges, onUpdate}] = [saved, options];
        const state = Y.encodeStateAsUpdate(doc);
        [this.#Y, this.epoch, this.#saved] = [Y, epoch, doc];
        [this.#visible, this.#shared] = [documentOf(Y, state), documentOf(Y, state)];
        this.#visible.clientID = clientID;
        const text = this.#visible.getText("text");
        this.#history = new Y.UndoManager(text, {trackedOrigins: new Set([local])});
        text.observe((event, {origin}) => origin === local || onChanges(changesOf(event.delta)));
        this.#visible.on("update", (update, origin, _, transaction) => {
            if (origin === remote) return;
            this.#own(transaction);
            Y.applyUpdate(this.#shared, update, local);
            onUpdate(update);
        });
        this.#shared.getText("text").observe(event => this.#track(event));
        this.#shared.on("update", (update, origin) => {
            this.isDirty = true;
            if (origin === remote && !this.#isHeld) Y.applyUpdate(this.#visible, update, remote);
        });
    }

    #track(event) {
        const tracked = this.trackedChanges;
        if (!tracked) return;
        const changes = changesOf(event.delta);
        if (tracked.length + changes.length > maxTrackedChanges) this.trackedChanges = null;
        else for (const change of changes) addChange(tracked, change);
    }

    get visibleText() {
        return textOf(this.#visible);
    }

    get text() {
        return textOf(this.#shared);
    }

    get hasOwnChanges() {
        return this.#ownClocks.size > 0 || this.#ownDeletions.length > 0;
    }

    get stateVector() {
        return this.#Y.encodeStateVector(this.#shared);
    }

    /** Returns all that a peer with the state vector lacks, by default everything. @returns {Uint8Array} */
    encode(stateVector) {
        return this.#Y.encodeStateAsUpdate(this.#shared, stateVector);
    }

    encodeUnsaved() {
        return this.encode(this.#Y.encodeStateVector(this.#saved));
    }

    /** Returns the saved document plus another editor's `encodeUnsaved`, or null. */
    savedWith(update) {
        return documentOf(this.#Y, this.#Y.encodeStateAsUpdate(this.#saved), update);
    }

    /**
     * Applies the user's changes as one step. Each keeps its length, but what a file can't hold is replaced.
     *
     * @param {Change[]} changes
     */
    edit(changes) {
        const text = this.#visible.getText("text");
        const current = new GapBuffer(text.toString());
        const isInPair = (/** @type {number} */ index) => index > 0 && splitsPair(current.slice(index - 1, index + 1), 1);
        this.#visible.transact(() => {
            for (let {from, to, insert} of changes) {
                // An editor may report 😀 → 😁 as a change of the second unit. Yjs would turn both halves into U+FFFD.
                if (isInPair(from)) [from, insert] = [from - 1, current.slice(from - 1, from) + insert];
                if (isInPair(to)) [to, insert] = [to + 1, insert + current.slice(to, to + 1)];
                insert = insert.replace(/[\0\p{Cs}]/gu, "\ufffd").replaceAll("\r", "\n");
                text.delete(from, to - from);
                text.insert(from, insert);
                current.apply({from, to, insert});
            }
        }, local);
        this.#history.undoStack.splice(0, this.#history.undoStack.length - maxUndoSteps);
    }

    undo() {
        this.#history.undo();
    }

    redo() {
        this.#history.redo();
    }

    /** Keeps others' changes out of the visible text, or lets them in again. */
    hold(isHeld) {
        const Y = this.#Y;
        if (this.#isHeld && !isHeld) Y.applyUpdate(this.#visible, this.encode(Y.encodeStateVector(this.#visible)), remote);
        this.#isHeld = isHeld;
    }

    /** Applies a peer's update, and returns whether all of it could be applied. */
    receive(update) {
        return integrate(this.#Y, this.#shared, update);
    }

    /** Applies a draft's state and updates, whose changes count as this editor's from now on. Returns false if it is damaged. */
    inherit(...updates) {
        const doc = documentOf(this.#Y, ...updates);
        if (!doc) return false;
        const own = transaction => this.#own(transaction);
        this.#shared.on("afterTransaction", own);
        const isComplete = this.receive(this.#Y.encodeStateAsUpdate(doc));
        this.#shared.off("afterTransaction", own);
        this.hasInherited = this.hasOwnChanges;
        return isComplete;
    }

    /** Counts every change as inherited, until `markSaved` finds it in the file. */
    inheritAll() {
        const {sv, ds} = this.#Y.snapshot(this.#shared);
        this.#own({beforeState: new Map(), afterState: sv, deleteSet: ds});
        this.hasInherited = true;
    }

    #own({beforeState, afterState, deleteSet}) {
        for (const [client, clock] of afterState) if (clock > (beforeState.get(client) ?? 0)) this.#ownClocks.set(client, clock);
        for (const [client, ranges] of deleteSet.clients) {
            for (const {clock, len} of ranges) this.#ownDeletions.push({client, clock, len});
        }
    }

    /** Records that the file has this document of the same epoch. */
    markSaved(doc) {
        const Y = this.#Y;
        this.receive(Y.encodeStateAsUpdate(doc, this.stateVector));
        this.#saved = doc;
        const saved = Y.snapshot(doc);
        this.isDirty = !Y.equalSnapshots(saved, Y.snapshot(this.#shared));
        for (const [client, clock] of this.#ownClocks) if (saved.sv.get(client) >= clock) this.#ownClocks.delete(client);
        this.#ownDeletions = this.#ownDeletions.filter(({client, clock, len}) => !saved.ds.clients.get(client)
            ?.some(range => range.clock <= clock && clock + len <= range.clock + range.len));
        this.hasInherited &&= this.hasOwnChanges;
    }

    /**
     * Returns this editor's unsaved changes in positions of the saved text, last change first. Yjs doesn't record who
     * deleted an item, so an editor that has deleted anything gets all unsaved deletions. Repeating one is harmless.
     */
    ownChanges() {
        const Y = this.#Y;
        const both = new Y.Doc({gc: false});
        for (const doc of [this.#saved, this.#shared]) Y.applyUpdate(both, Y.encodeStateAsUpdate(doc));
        const runs = both.getText("text")
            .toDelta(Y.snapshot(both), Y.snapshot(this.#saved), (type, id) => ({type, user: id.client}));
        /** @type {Change[]} */
        const changes = [];
        let from = 0;
        for (const {insert, attributes} of runs) {
            const {type, user} = attributes?.ychange ?? {};
            const to = type === "added" ? from : from + insert.length;
            if (type === "added" && this.#ownClocks.has(user)) changes.push({from, to, insert});
            if (type === "removed" && this.#ownDeletions.length > 0) changes.push({from, to, insert: ""});
            from = to;
        }
        return changes.reverse();
    }

    /** Returns JSON for a position that stays with its character while the text changes. */
    anchorAt(index) {
        const Y = this.#Y;
        return Y.relativePositionToJSON(Y.createRelativePositionFromTypeIndex(this.#visible.getText("text"), index));
    }

    /** Returns the index of a peer's `anchorAt`, or null if it is unknown or malformed. @returns {number | null} */
    indexOf(anchor) {
        const Y = this.#Y;
        try {
            const position = Y.createRelativePositionFromJSON({item: anchor.item, tname: "text"});
            const {index} = Y.createAbsolutePositionFromRelativePosition(position, this.#visible);
            return Number.isInteger(index) ? index : null;
        } catch {
            return null;
        }
    }
}

function changesOf(delta) {
    /** @type {Change[]} */
    const changes = [];
    let from = 0;
    for (const {retain = 0, insert = "", delete: length = 0} of delta) {
        if (retain === 0) changes.push({from, to: from + length, insert});
        from += retain + insert.length;
    }
    return changes;
}
