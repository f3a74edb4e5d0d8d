// What editors say to each other: updates, cursors and saves. Any message may be lost or hostile, and the saved state
// makes up for it. ops/design/editing.md has the formats.

import {concatenate} from "../core/bytes.js";
import {Channel} from "./channel.js";
import {Timers} from "./timers.js";

const types = {hello: 0, welcome: 1, update: 2, cursor: 3, saved: 4};
export const epochBytes = 16;
/** Answers and cursors wait this long, which bounds the work that a peer can cause. */
const batchMilliseconds = 50;
/** How often we ask again while updates can't be applied. */
const resyncMilliseconds = 1_000;
const maxCursorBytes = 512;
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

/** The other editors, for the duration of one connection. */
export class Peers {
    #channel;
    #timers;
    #session;
    /** The latest `hello` or `welcome` of each member that isn't answered yet. */
    #requests = new Map();
    #cursors = new Map();
    /** The cursor that all members have. It refers to the next character, so typing doesn't change it. */
    #sentCursor = "";
    /** We have read the file since the members up to this ID joined. */
    #clearedID = 0;

    /**
     * @param {WebSocket} socket
     * @param {Editing.Clock} clock
     * @param {{shared(): import("./shared-text.js").SharedText, cursor(): object | null, onJoined(): void, onChanged(): void,
     *     onSaved(save: any, update: Uint8Array): void, onStale(): void, onLost(): void}} session
     */
    constructor(socket, clock, session) {
        [this.#timers, this.#session] = [new Timers(clock), session];
        this.#channel = new Channel(socket, clock, {
            onMembers: isFirst => {
                for (const id of this.#cursors.keys()) if (!this.#isMember(id)) this.#cursors.delete(id);
                if (isFirst) this.greet();
                if (isFirst) session.onJoined();
                session.onChanged();
            },
            onMessage: (sender, message) => {
                try {
                    this.#receive(sender, message);
                } catch (error) {
                    if (!(error instanceof SyntaxError)) throw error;
                }
            },
            onLost: session.onLost,
        });
    }

    /** How many members joined before us. */
    get rank() {
        return Math.max(0, this.#channel.members.findIndex(({id}) => id === this.#channel.you));
    }

    /** @returns {Editing.Peer[]} */
    get list() {
        const {members, you} = this.#channel;
        return members.filter(({id}) => id !== you).map(({id, name, user}) => {
            // Users choose their display names.
            if (user && (name === "Visitor" || members.some(other => other.name === name && other.user !== user))) {
                name += ` (${user})`;
            }
            const [anchor, head] = ["anchor", "head"].map(end => this.#session.shared().indexOf(this.#cursors.get(id)?.[end]));
            return {id: String(id), name, user: user ?? null, selection: anchor === null || head === null ? null : {anchor, head}};
        });
    }

    close() {
        this.#timers.close();
        this.#channel.close();
    }

    /** Starts an exchange with everyone, after which both sides have each other's changes. */
    greet() {
        this.#cursors.clear();
        this.#sentCursor = "";
        this.#send(types.hello, this.#session.shared().stateVector);
    }

    /**
     * Call this before reading the file, and its result once the document has caught up. Until then, the document may
     * have text that was deleted before a newcomer had access, so the newcomer gets no answer.
     */
    beginRead() {
        const id = this.#channel.members.at(-1)?.id ?? 0;
        return () => {
            this.#clearedID = id;
            if (this.#requests.size > 0) this.#timers.start("answer", 0, () => this.#answer());
        };
    }

    sendUpdate(update) {
        this.#send(types.update, update);
    }

    sendCursor() {
        this.#timers.start("cursor", batchMilliseconds, () => {
            const cursor = JSON.stringify(this.#session.cursor());
            if (cursor !== this.#sentCursor) this.#send(types.cursor, encoder.encode(cursor));
            this.#sentCursor = cursor;
        });
    }

    sendSaved(save, update) {
        this.#send(types.saved, concatenate([encoder.encode(`${JSON.stringify(save)}\n`), update]));
    }

    #send(type, body, recipient) {
        this.#channel.send(concatenate([[type], encoder.encode(this.#session.shared().epoch), body]), recipient);
    }

    #isMember(id) {
        return this.#channel.members.some(member => member.id === id);
    }

    /** @param {number} sender @param {Uint8Array} message */
    #receive(sender, message) {
        const shared = this.#session.shared();
        const [type, body] = [message[0], message.subarray(1 + epochBytes)];
        if (decoder.decode(message.subarray(1, 1 + epochBytes)) !== shared.epoch) {
            // One of us has missed a write from outside. The answer makes the sender check too.
            if (type === types.hello) this.#send(types.welcome, [0], sender);
            if (type === types.hello || type === types.welcome || type === types.saved) this.#session.onStale();
            return;
        }
        if (type === types.hello || type === types.welcome) {
            const isHello = type === types.hello || this.#requests.get(sender)?.isHello;
            this.#requests.set(sender, {body, isHello, epoch: shared.epoch});
            if (sender > this.#clearedID) this.#session.onStale();
            this.#timers.start("answer", batchMilliseconds, () => this.#answer());
        } else if (type === types.update && !shared.receive(body)) {
            this.#timers.start("resync", resyncMilliseconds, () => this.greet());
        } else if (type === types.cursor && body.length <= maxCursorBytes && this.#isMember(sender)) {
            this.#cursors.set(sender, JSON.parse(decoder.decode(body)));
        } else if (type === types.saved) {
            const end = body.indexOf(0x0a);
            this.#session.onSaved(JSON.parse(decoder.decode(body.subarray(0, end))), body.subarray(end + 1));
        }
        this.#session.onChanged();
    }

    #answer() {
        const shared = this.#session.shared();
        for (const [member, {body, isHello, epoch}] of this.#requests) {
            if (member > this.#clearedID && this.#isMember(member)) continue;
            this.#requests.delete(member);
            // All seeds use the same IDs. Another epoch's state vector would cut ours anywhere, even inside a pair.
            if (epoch !== shared.epoch || !this.#isMember(member)) continue;
            try {
                this.#send(types.update, shared.encode(body), member);
            } catch {
                // The state vector is malformed.
                continue;
            }
            if (isHello) this.#send(types.welcome, shared.stateVector, member);
        }
        this.#sentCursor = "";
        this.sendCursor();
    }
}
