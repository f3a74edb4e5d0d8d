// One connection to a file's channel at the relay: its members, and messages of any size. See ops/design/editing.md.

import {concatenate} from "../core/bytes.js";

/** @typedef {{id: number, name: string, user?: string}} Member */

const [headerBytes, maxFrameBytes] = [6, 16_384];
/** Twice this bounds the unfinished messages of all members together. */
const maxMessageBytes = 8 << 20;
/** The relay repeats the list of members after 15 idle seconds. */
const silenceMilliseconds = 40_000;

export class Channel {
    /** Null until the relay has accepted us. @type {number | null} */
    you = null;
    /** Everyone, in the order of joining. @type {Member[]} */
    members = [];
    #socket;
    #clock;
    #listener;
    #cancelTimeout = () => {};
    /** @type {Map<number, Uint8Array[]>} */
    #pieces = new Map();
    #pieceCount = 0;

    /**
     * @param {WebSocket} socket
     * @param {Editing.Clock} clock
     * @param {{onMembers(isFirst: boolean): void, onMessage(sender: number, message: Uint8Array): void, onLost(): void}} listener
     */
    constructor(socket, clock, listener) {
        [this.#socket, this.#clock, this.#listener] = [socket, clock, listener];
        socket.binaryType = "arraybuffer";
        socket.onmessage = ({data}) => this.#receive(data);
        socket.onclose = () => this.#fail();
        this.#expectFrame();
    }

    close() {
        this.#cancelTimeout();
        this.#socket.onmessage = this.#socket.onclose = null;
        this.#socket.close();
    }

    /**
     * Sends to one member, or to all others. What is too large is dropped, and reaches them by a save or not at all.
     *
     * @param {Uint8Array} message
     * @param {number} [recipient]
     */
    send(message, recipient) {
        if (this.members.length < 2 || this.#socket.bufferedAmount + message.length > maxMessageBytes) return;
        for (let start = 0; start < message.length; start += maxFrameBytes - headerBytes) {
            const end = start + maxFrameBytes - headerBytes;
            const header = [recipient === undefined ? 0 : 1, 0, 0, 0, 0, end < message.length ? 1 : 0];
            const frame = concatenate([header, message.subarray(start, end)]);
            new DataView(frame.buffer).setUint32(1, recipient ?? this.members[this.members.length - 1].id);
            this.#socket.send(frame);
        }
    }

    #fail() {
        this.close();
        this.#listener.onLost();
    }

    #expectFrame() {
        this.#cancelTimeout();
        this.#cancelTimeout = this.#clock.after(silenceMilliseconds, () => this.#fail());
    }

    /** @param {string | ArrayBuffer} data */
    #receive(data) {
        this.#expectFrame();
        if (typeof data === "string") {
            const [{you, members}, isFirst] = [JSON.parse(data), this.you === null];
            [this.you, this.members] = [you, members.sort((one, two) => one.id - two.id)];
            return this.#listener.onMembers(isFirst);
        }
        if (data.byteLength < headerBytes) return;
        const header = new DataView(data);
        const sender = header.getUint32(1);
        const pieces = this.#pieces.get(sender) ?? [];
        pieces.push(new Uint8Array(data, headerBytes));
        if (header.getUint8(5) === 1) {
            this.#pieces.set(sender, pieces);
            this.#pieceCount += 1;
            if (this.#pieceCount * maxFrameBytes > 2 * maxMessageBytes) this.#fail();
            return;
        }
        this.#pieces.delete(sender);
        this.#pieceCount -= pieces.length - 1;
        this.#listener.onMessage(sender, concatenate(pieces));
    }
}
