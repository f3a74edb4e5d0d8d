// Edits one file together with others, so that no typed character is lost or doubled. types.d.ts has the interface,
// and ops/design/editing.md the protocol. carry-over.js explains epochs, and the rules that this file follows.

import {convertToUTF8, encodeDocument} from "../files/text-document.js";
import {maxTextBytes} from "../files/text-encoding.js";
import {changesToCarry, createCopy, epochDigits} from "./carry-over.js";
import {applyChanges, changesBetween} from "./changes.js";
import {Drafts, fromBase64} from "./drafts.js";
import {Peers, epochBytes} from "./peers.js";
import {ScanWait, readScanned} from "./scan-wait.js";
import {SharedText, documentOf, textOf} from "./shared-text.js";
import {Timers} from "./timers.js";
import {nameToRemember, parseVersion, stateOf} from "./version.js";

/**
 * @typedef {import("../files/text-document.js").TextDocument} TextDocument
 * @typedef {{Y: any, server: Editing.Server, storage: Storage, clock: Editing.Clock}} Environment
 * @typedef {{etag: string, content: TextDocument, state: Uint8Array, lastSave: string | null, time: number}} Base a version of the file
 */

/** The member that joined first saves this long after a change. Each other one gives those before it time to. */
const [saveMilliseconds, takeoverMilliseconds, maxTakeoverRank] = [2_000, 3_000, 5];
/** A scan triples the commands of a save, and others may be unable to read the file until it ends. So saves are rarer. */
const scannedSaveMilliseconds = 4_000;
const [readMilliseconds, draftMilliseconds, snapshotMilliseconds] = [200, 300, 30_000];
const [minRetryMilliseconds, maxRetryMilliseconds] = [500, 15_000];
const maxStateBytes = 4 << 20;
/** Bounds the requests of one turn while others keep writing. */
const maxRounds = 3;

/** @implements {Editing.Session} */
export class EditingSession extends EventTarget {
    /** What the editor shows, once it has applied all `text` events. */
    text = "";
    #Y;
    #server;
    #clock;
    #drafts;
    #draftKey;
    /** @type {SharedText} */
    #shared;
    /** @type {Base} The latest version that `#shared` contains. */
    #base;
    /** @type {{id: string, doc: any, content: TextDocument} | null} The save whose response never came. */
    #attempt = null;
    /** The first digits of the epochs in which peers may still save the changes that we have carried over. */
    #leftEpochs = new Set();
    /** @type {{key: string, text: string, etag?: string}[]} Texts that have yet to become conflict copies. */
    #conflicts = [];
    /** @type {Peers | null} */
    #peers = null;
    /** @type {object | null} */
    #cursor = null;
    /** @type {{state: Editing.State, message: string} | null} Why the last turn failed. */
    #problem = null;
    #failures = {turn: 0, connect: 0};
    #scanWait = new ScanWait();
    /** @type {{save: any, update: Uint8Array, shared: SharedText} | null} The latest save that a peer has reported during a turn. */
    #reportedSave = null;
    #is = {
        /** The file may have changed, so it must be read before the next save. */
        stale: false,
        /** `#base` is what a peer has reported, which is not enough to say "Saved". */
        hearsay: false,
        /** No one has saved since we opened the file, so its version must be kept. */
        firstSave: true,
        kept: true, drafted: false, scanned: false, composing: false, closed: false,
    };
    #timers;
    /** Reads and saves take turns, so that the base never goes back. */
    #turns = Promise.resolve();
    #waitingTurns = 0;
    #lastStatus = "";

    /** @param {Environment} environment */
    static async open(environment) {
        return new EditingSession(environment, await readScanned(environment));
    }

    /** @param {Environment} environment @param {Editing.Version} version */
    constructor(environment, version) {
        super();
        const {Y, server, storage, clock} = environment;
        [this.#Y, this.#server, this.#clock, this.#drafts] = [Y, server, clock, new Drafts(storage, server)];
        this.#timers = new Timers(clock);
        this.#draftKey = this.#drafts.keyOf(this.#randomDigits(16));
        const saved = parseVersion(this.#Y, version, this.#clock.now());
        this.#is.scanned = version.isScanned === true;
        this.#begin(saved);
        this.#show([]);
        for (const draft of this.#drafts.list()) this.#restore(draft);
        this.#connect();
        this.#update();
    }

    get file() {
        return this.#server.file;
    }

    get content() {
        return this.#base.content;
    }

    get peers() {
        return this.#peers?.list ?? [];
    }

    /** @returns {Editing.Status} */
    get status() {
        const hasUnsaved = this.#shared.isDirty || this.#conflicts.length > 0;
        const state = hasUnsaved || this.#is.hearsay || this.#is.composing || this.#attempt ? "saving" : "saved";
        return {state, message: "", ...this.#scanWait.problem, ...this.#problem, hasUnsaved, isKept: this.#is.kept};
    }

    /** @param {Editing.Change[]} changes */
    edit(changes) {
        this.text = applyChanges(this.text, changes);
        this.#shared.edit(changes);
        this.#show([]);
    }

    /** @param {Editing.Selection | null} selection */
    select(selection) {
        const shared = this.#shared;
        this.#cursor = selection && {anchor: shared.anchorAt(selection.anchor), head: shared.anchorAt(selection.head)};
        this.#peers?.sendCursor();
    }

    undo() {
        this.#shared.undo();
    }

    redo() {
        this.#shared.redo();
    }

    setComposing(isComposing) {
        this.#is.composing = isComposing;
        this.#shared.hold(isComposing);
        this.#update();
    }

    save() {
        return this.#takeTurn({saves: true});
    }

    convertToUTF8() {
        return this.#takeTurn({saves: true, converts: true});
    }

    refresh() {
        this.#is.stale = true;
        return this.#takeTurn({});
    }

    saveCopy() {
        return createCopy(this.#server, this.content, this.#shared.text);
    }

    /** Writes or removes the draft now. Call it with `true` before the page is unloaded. */
    keepDraft(hasStopped = false) {
        if (this.#is.closed) return;
        const [shared, key] = [this.#shared, this.#draftKey];
        if (!shared.hasOwnChanges) this.#drafts.remove({key}, {keepsSnapshot: !hasStopped});
        this.#is.kept = !shared.hasOwnChanges || this.#drafts.update({key, etag: this.#base.etag}, shared);
        if (shared.hasOwnChanges) this.#timers.cancel("snapshot");
        else if (this.#is.drafted) this.#timers.start("snapshot", snapshotMilliseconds, () => this.keepDraft(true));
        this.#is.drafted = shared.hasOwnChanges && this.#is.kept;
    }

    close({discards = false} = {}) {
        if (discards) this.#drafts.remove({key: this.#draftKey});
        else this.keepDraft(true);
        this.#is.closed = true;
        this.#timers.close();
        this.#peers?.close();
        this.dispatchEvent(new Event("close"));
    }

    closeForSignOut() {
        this.close({discards: this.#is.drafted && !this.#drafts.list().some(({key}) => key === this.#draftKey)});
    }

    // Epochs

    #begin({epoch, doc, base}) {
        [this.#base, this.#cursor] = [base, null];
        this.#shared = new SharedText(this.#Y, {epoch, doc}, {
            clientID: 2 + Math.floor(this.#clock.random() * (2 ** 32 - 2)),
            onChanges: changes => this.#show(changes),
            onUpdate: update => {
                this.#peers?.sendUpdate(update);
                this.#timers.start("draft", draftMilliseconds, () => {
                    this.keepDraft();
                    this.#update();
                });
                this.#update();
            },
        });
    }

    /**
     * Continues with a draft, which may also be that of a tab that is still open.
     *
     * @param {Editing.Draft} draft
     */
    #restore(draft) {
        const isRestored = draft.epoch === this.#shared.epoch && this.#shared.inherit(...[draft.state, draft.update ?? []].flat().map(fromBase64));
        if (!isRestored && draft.text !== this.content.text) return void this.#conflicts.push(draft);
        this.keepDraft();
        // The old draft goes only once ours is written, so that the text is in storage at every
        // moment.
        if (this.#is.kept) this.#drafts.remove(draft);
    }

    async #read() {
        // Cleared before the request, so that a change which is reported during it causes another
        // read.
        const wasStale = this.#is.stale;
        this.#is.stale = false;
        const endRead = this.#peers?.beginRead();
        const version = await this.#server.read().catch(error => {
            this.#scanWait.note(error);
            // This says nothing about our base, so whoever could save before still can.
            this.#is.stale ||= wasStale;
            this.#is.scanned = true;
        });
        if (!version || this.#is.closed) return;
        [this.#scanWait.count, this.#is.scanned] = [0, version.isScanned === true];
        const [saved, old, attempt] = [parseVersion(this.#Y, version, this.#clock.now()), this.#shared, this.#attempt];
        const {text} = saved.base.content;
        // The peer's word was false, or is too old to check. Changes that we took for saved may be in no draft now.
        if (this.#is.hearsay && !version.saveIDs.includes(this.#base.lastSave ?? "")) old.inheritAll();
        const newest = version.saveIDs.find(id => id.startsWith(old.epoch.slice(0, epochDigits)));
        // A save whose response was lost may have succeeded. If so, its changes must not be carried
        // over again.
        if (attempt && attempt.id === newest) {
            this.#markSaved(attempt.doc, {...this.#base, content: attempt.content, lastSave: attempt.id});
        }
        const continues = saved.epoch === old.epoch;
        if (continues) this.#markSaved(saved.doc, saved.base);
        // A hostile peer can send different text under the same item IDs to different members. The file decides.
        if (!continues || (!old.isDirty && old.text !== text)) {
            // Replacing the text would interrupt the input method.
            if (this.#is.composing) return void (this.#is.stale = true);
            this.#switchTo(saved, version.saveIDs);
        }
        [this.#base, this.#attempt, this.#is.hearsay] = [saved.base, null, false];
        endRead?.();
        this.#emit("file");
    }

    /** Moves to another epoch, by rules 1 to 3. @param {string[]} saveIDs */
    #switchTo(saved, saveIDs) {
        const [old, leftEpochs] = [this.#shared, this.#leftEpochs];
        leftEpochs.add(old.epoch.slice(0, epochDigits));
        const changes = changesToCarry(old, this.#base, saved.base.content, {saveIDs, leftEpochs, now: this.#clock.now()});
        if (!changes) {
            const conflict = {key: this.#draftKey, text: old.text, etag: this.#base.etag};
            this.#drafts.write(conflict);
            this.#conflicts.push(conflict);
            this.#draftKey = this.#drafts.keyOf(this.#randomDigits(16));
        }
        if (!changes?.length) leftEpochs.clear();
        this.#begin(saved);
        this.#peers?.greet();
        this.#shared.edit(changes ?? []);
        this.keepDraft();
        this.#show([]);
    }

    /** @param {Base} base */
    #markSaved(doc, base) {
        this.#is.firstSave &&= base.lastSave === this.#base.lastSave;
        if (base.etag !== this.#base.etag) {
            // The wait for those before us begins again, since one of them is evidently saving.
            this.#timers.cancel("save");
            this.#leftEpochs.clear();
        }
        this.#base = base;
        this.#shared.markSaved(doc);
        this.keepDraft();
    }

    // Saving

    /** @param {{saves?: boolean, converts?: boolean, takesOver?: boolean}} options */
    #takeTurn({saves = false, converts = false, takesOver = false}) {
        const {etag} = this.#base;
        this.#waitingTurns += 1;
        return this.#turns = this.#turns.then(async () => {
            try {
                for (let round = 0; round < maxRounds && !this.#is.closed; round += 1) {
                    if (this.#is.stale || (this.#is.hearsay && !this.#shared.isDirty)) await this.#read();
                    // Someone is saving after all. If every member tried again at once, they would keep refusing each other.
                    if (takesOver && this.#base.etag !== etag) break;
                    if (this.#is.stale || !saves || await this.#write(converts)) break;
                }
                await this.#copyConflicts();
                if (saves || !this.#shared.isDirty || this.#problem?.state === "offline") this.#problem = null;
                this.#failures.turn = 0;
            } catch (error) {
                this.#fail(error);
            }
            this.#waitingTurns -= 1;
            this.#takeReportedSave();
            this.#update();
        });
    }

    /** Saves, and returns false if the file must be read first. */
    async #write(converts) {
        const [shared, base] = [this.#shared, this.#base];
        if (this.#is.closed || (!shared.isDirty && !converts)) return true;
        // In the file, this would be a byte order mark, and the state would no longer render its text.
        if (!base.content.text.startsWith("\ufeff") && !this.#is.composing) {
            while (this.text.startsWith("\ufeff")) {
                shared.edit([{from: 0, to: 1, insert: ""}]);
                this.#show([]);
            }
        }
        const [text, source] = [shared.text, converts ? convertToUTF8(base.content) : base.content];
        const bytes = text.length > maxTextBytes ? undefined : encodeDocument(source, text);
        if (bytes === null) throw {state: "unencodable"};
        if (!bytes || bytes.length > maxTextBytes) throw {state: "too-large"};
        const [state, update, content] = [shared.encode(), shared.encodeUnsaved(), {bytes, encoding: source.encoding, text}];
        const id = shared.epoch.slice(0, epochDigits) + this.#randomDigits(16 - epochDigits);
        // A state that is too large is left out. That ends the epoch, and the next one has no deleted items.
        const hasState = epochBytes + state.length <= maxStateBytes;
        const stored = hasState ? stateOf(shared.epoch, state) : new Uint8Array();
        const attempt = this.#attempt = {id, doc: documentOf(this.#Y, state), content};
        try {
            const etag = await this.#server.save({
                etag: base.etag, id, bytes, keeps: this.#is.firstSave || converts, encoding: nameToRemember(content),
                state: stored, previous: [base.content.bytes, base.state],
            });
            // This comes before any other request, since peers take over if they don't hear of a save in time.
            this.#peers?.sendSaved({id, etag, previous: hasState && !converts ? base.etag : null}, update);
            await this.#server.updateFile?.();
            [this.#attempt, this.#is.hearsay, this.#scanWait.count] = [null, false, 0];
            this.#markSaved(attempt.doc, {etag, content, state: stored, lastSave: id, time: this.#clock.now()});
            this.#is.stale ||= !hasState;
            this.#emit("file");
            return true;
        } catch (error) {
            this.#is.stale = true;
            // Somebody else has saved first.
            if (error.status === 412) return false;
            throw error.isTransient === false && error.kind !== "quarantined" ? {state: "refused", message: error.message} : error;
        }
    }

    /** Takes a peer's word for its save, which spares each member a download of the file every two seconds. */
    #peerSaved(save, update) {
        // Reading the file instead could take until the scanner has caught up.
        if (this.#waitingTurns > 0) return void (this.#reportedSave = {save, update, shared: this.#shared});
        const follows = save?.previous === this.#base.etag && typeof save.etag === "string";
        const doc = follows && this.#shared.savedWith(update);
        const bytes = doc && encodeDocument(this.content, textOf(doc));
        if (!bytes) return void (this.#is.stale = true);
        this.#is.hearsay = true;
        const content = {...this.content, bytes, text: textOf(doc)};
        // Equal documents encode alike. If the peer has stored something else, our next patch is refused.
        const state = stateOf(this.#shared.epoch, this.#Y.encodeStateAsUpdate(doc));
        this.#markSaved(doc, {etag: save.etag, content, state, lastSave: String(save.id), time: this.#clock.now()});
        this.#problem = null;
    }

    #takeReportedSave() {
        const reported = this.#reportedSave;
        if (!reported || this.#waitingTurns > 0 || this.#is.closed) return;
        this.#reportedSave = null;
        if (reported.shared !== this.#shared) this.#is.stale = true;
        else if (reported.save?.etag !== this.#base.etag) this.#peerSaved(reported.save, reported.update);
    }

    async #copyConflicts() {
        while (this.#conflicts.length > 0 && !this.#is.closed) {
            const [conflict] = this.#conflicts;
            const discard = () => this.#drafts.remove(conflict);
            const copy = options => createCopy(this.#server, this.content, conflict.text, options);
            const [name, refusal] = await copy({base: conflict.etag ?? "unknown"}).then(name => [name], error => {
                if (error.isTransient !== false) throw error;
                return [null, error.kind];
            });
            // If the copy was refused, the draft stays until the user discards it.
            if (name) discard();
            this.#conflicts.shift();
            this.#emit("conflict", {name, refusal, text: conflict.text, discard, savePrivately: () => copy({isPrivate: true})});
        }
    }

    #fail(error) {
        const isFinal = error.isTransient === false || error.status === 422;
        const state = error.state ?? (error.status === 401 ? "refused" : isFinal ? "ended" : "offline");
        this.#problem = {state, message: error.message ?? ""};
        this.#is.stale ||= !error.state;
        this.#failures.turn += 1;
    }

    // Peers and timers

    #connect() {
        const socket = !this.#is.closed && this.#server.connect();
        if (!socket) return;
        const readSoon = () => {
            this.#is.stale = true;
            this.#update();
        };
        this.#peers = new Peers(socket, this.#clock, {
            shared: () => this.#shared,
            cursor: () => this.#cursor,
            onSaved: (save, update) => this.#peerSaved(save, update),
            onStale: readSoon,
            onJoined: () => {
                this.#failures = {turn: 0, connect: 0};
                // A save between our last read and now was reported without us.
                readSoon();
            },
            onChanged: () => {
                this.#update();
                this.#emit("peers");
            },
            onLost: () => {
                this.#peers?.close();
                this.#peers = null;
                this.#timers.start("connect", this.#backoff(this.#failures.connect++), () => this.#connect());
                // A socket doesn't say why it was refused, but a read does.
                readSoon();
                this.#emit("peers");
            },
        });
    }

    /** Schedules the next turn, and reports the status. */
    #update() {
        if (this.#is.closed) return;
        const {stale, hearsay, composing} = this.#is;
        const {isDirty} = this.#shared;
        if (this.#waitingTurns > 0) {
            // The turn schedules the next one when it ends.
        } else if (this.#failures.turn > 0 && (stale || this.#conflicts.length > 0)) {
            if (!this.#timers.has("read")) this.#timers.start("read", this.#backoff(this.#failures.turn), () => this.save());
        } else if ((stale && !composing) || (hearsay && !isDirty && !composing) || this.#conflicts.length > 0) {
            this.#timers.start("read", this.#scanWait.delay ?? readMilliseconds, () => this.#takeTurn({}));
        } else if (isDirty || this.#problem) {
            const rank = Math.min(this.#peers?.rank ?? 0, maxTakeoverRank);
            const delay = this.#is.scanned ? scannedSaveMilliseconds : saveMilliseconds;
            this.#timers.start("save", delay + rank * takeoverMilliseconds, () => this.#takeTurn({saves: true, takesOver: rank > 0}));
        } else {
            this.#timers.cancel("save");
        }
        if (!this.#peers && !this.#timers.has("connect")) this.#connect();
        const status = JSON.stringify(this.status);
        if (status === this.#lastStatus) return;
        this.#lastStatus = status;
        this.#emit("status");
    }

    #backoff(failures) {
        return Math.min(minRetryMilliseconds * 2 ** failures, maxRetryMilliseconds) * (0.5 + this.#clock.random() / 2);
    }

    /**
     * Passes changes on to the editor, plus whatever else it takes to show the document.
     *
     * @param {Editing.Change[]} changes
     */
    #show(changes) {
        const text = this.#shared.visibleText;
        const all = [...changes, ...changesBetween(applyChanges(this.text, changes), text)];
        this.text = text;
        if (all.length > 0) this.#emit("text", all);
    }

    #emit(type, detail) {
        this.dispatchEvent(new CustomEvent(type, {detail}));
    }

    #randomDigits(count) {
        return Array.from({length: count}, () => Math.floor(this.#clock.random() * 16).toString(16)).join("");
    }
}
