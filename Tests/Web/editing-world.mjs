// A server, a network and browsers for editing sessions, in virtual time. A seed decides everything.
// The server follows the contracts in ops/design/editing.md and openapi.yaml.

import "./browser.mjs";

import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import {execFileSync} from "node:child_process";
import process from "node:process";
import {setImmediate} from "node:timers/promises";
import {fileURLToPath} from "node:url";

import {applyChanges} from "../../Sources/Web/app/editing/changes.js";
import {EditingSession} from "../../Sources/Web/app/editing/session.js";

// Node.js can't resolve the imports between Debian's packages, so this bundles Yjs as the build does.
const bundle = execFileSync("esbuild", ["--bundle", "--format=esm",
    fileURLToPath(new URL("../../Sources/Web/app/vendor/yjs.js", import.meta.url))],
{env: {...process.env, NODE_PATH: "/usr/share/nodejs"}});
export const Y = await import(`data:text/javascript;base64,${bundle.toString("base64")}`);

export const problem = status => Object.assign(new Error(`error ${status}`), {status, isTransient: status === 0});

export class World {
    time = 0;
    encoding = {name: "utf-8", source: "guessed"};
    state = new Uint8Array();
    saveIDs = [];
    copies = new Map();
    counts = {version: 1, etag: 1, member: 0, reads: 0, saves: 0, keeps: 0, wrongBases: 0};
    sockets = [];
    /** Every frame and state that has reached the server. */
    traffic = [];
    /** The statuses with which `read`, `save` and `create` are refused. */
    refusals = {};
    lossRate = 0;
    /** How long a save stays unreadable, or null without virus scanning. */
    scanMilliseconds = null;
    savedAt = -Infinity;
    isInfected = false;
    hasSpaceForStates = true;
    #events = [];
    #seed;

    constructor(text, seed = 1) {
        [this.bytes, this.#seed] = [Buffer.from(text), seed];
    }

    get text() {
        return Buffer.from(this.bytes).toString();
    }

    /** A Weyl sequence through MurmurHash3's finalizer. */
    random() {
        let value = this.#seed = this.#seed + 0x9e3779b9 | 0;
        value = Math.imul(value ^ value >>> 16, 0x85ebca6b);
        value = Math.imul(value ^ value >>> 13, 0xc2b2ae35);
        return ((value ^ value >>> 16) >>> 0) / 2 ** 32;
    }

    below(count) {
        return Math.floor(this.random() * count);
    }

    after(milliseconds, task) {
        const event = {time: this.time + milliseconds, task};
        this.#events.splice(this.#events.findLastIndex(({time}) => time <= event.time) + 1, 0, event);
        return () => { this.#events = this.#events.filter(other => other !== event); };
    }

    async run(milliseconds) {
        const end = this.time + milliseconds;
        await setImmediate();
        while (this.#events[0]?.time <= end) {
            const {time, task} = this.#events.shift();
            this.time = time;
            task();
            await setImmediate();
        }
        this.time = end;
    }

    writeOutside(text) {
        [this.bytes, this.state] = [Buffer.from(text), new Uint8Array()];
        this.counts.version += 1;
        this.counts.etag += 1;
    }

    #requireUninfected() {
        if (this.isInfected) throw Object.assign(problem(403), {kind: "quarantined", message: "Malware"});
    }

    read() {
        this.counts.reads += 1;
        this.#requireUninfected();
        if (this.time < this.savedAt + this.scanMilliseconds) throw Object.assign(problem(403), {kind: "not-scanned"});
        const {bytes, encoding, state, counts} = this;
        return {etag: `"${counts.etag}"`, id: `v${counts.version}`, bytes, encoding, state, saveIDs: this.saveIDs,
            isScanned: this.scanMilliseconds !== null};
    }

    save({etag, id, bytes, state, previous, keeps, encoding}) {
        this.counts.saves += 1;
        this.#requireUninfected();
        if (etag !== `"${this.counts.etag}"`) throw problem(412);
        // The server would refuse a patch, and get the save again whole.
        if (!Buffer.concat(previous).equals(Buffer.concat([this.bytes, this.state]))) this.counts.wrongBases += 1;
        if (Buffer.compare(bytes, this.bytes) !== 0) this.counts.version += 1;
        if (encoding && encoding !== this.encoding.name) this.encoding = {name: encoding, source: "chosen"};
        this.counts.keeps += keeps;
        [this.bytes, this.savedAt] = [bytes, this.time];
        [this.state, this.saveIDs] = [state, [id, ...this.saveIDs].slice(0, 64)];
        if (!this.hasSpaceForStates) this.state = new Uint8Array();
        this.traffic.push(state);
        return `"${++this.counts.etag}"`;
    }

    create(name, bytes) {
        if (!this.copies.has(name)) this.copies.set(name, Buffer.from(bytes).toString());
    }

    listMembers() {
        const members = this.sockets.map(({id, name, user}) => ({id, name, user}));
        for (const socket of this.sockets) socket.deliver(JSON.stringify({you: socket.id, members}));
    }
}

/** Both ends of a WebSocket. Frames keep their order, and a reset loses those that are under way. */
export class Socket {
    bufferedAmount = 0;
    #world;
    #isOpen = true;
    #arrivals = {up: 0, down: 0};

    constructor(world, name, isReachable = true) {
        [this.#world, this.name, this.user] = [world, name, name];
        this.#transmit("up", () => {
            if (!isReachable || world.refusals.read || world.isInfected) return this.close();
            this.id = ++world.counts.member;
            world.sockets.push(this);
            world.listMembers();
            this.#heartbeat();
        });
    }

    #heartbeat() {
        this.#world.after(15_000, () => {
            if (!this.#isOpen) return;
            if (this === this.#world.sockets[0]) this.#world.listMembers();
            this.#heartbeat();
        });
    }

    #transmit(direction, task) {
        const world = this.#world;
        this.#arrivals[direction] = Math.max(this.#arrivals[direction] + 0.001, world.time + 1 + world.below(40));
        world.after(this.#arrivals[direction] - world.time, () => this.#isOpen && task());
    }

    deliver(data) {
        this.#transmit("down", () => this.onmessage?.({data}));
    }

    send(frame) {
        assert.ok(frame.length <= 16_384);
        this.#transmit("up", () => {
            const copy = Uint8Array.from(frame);
            const header = new DataView(copy.buffer);
            const id = header.getUint32(1);
            header.setUint32(1, this.id);
            this.#world.traffic.push(copy);
            for (const other of this.#world.sockets) {
                if (other !== this && (frame[0] === 0 ? other.id <= id : other.id === id)) other.deliver(copy.buffer);
            }
        });
    }

    close() {
        if (!this.#isOpen) return;
        this.#isOpen = false;
        this.#world.sockets = this.#world.sockets.filter(other => other !== this);
        this.#world.listMembers();
        this.#world.after(this.#world.below(500), () => this.onclose?.());
    }
}

export class Storage extends Map {
    isFull = false;
    get length() { return this.size; }
    key(index) { return [...this.keys()][index]; }
    getItem(key) { return this.get(key) ?? null; }
    removeItem(key) { this.delete(key); }
    setItem(key, value) {
        if (this.isFull) throw new Error("QuotaExceededError");
        this.set(key, value);
    }
}

export class Tab {
    isOnline = true;
    /** The status with which all of this tab's requests are refused. */
    refusal = null;
    session = null;
    /** The text as an editor would have it, from the events alone. */
    shown = "";
    conflicts = [];

    constructor(world, user, storage = new Storage()) {
        Object.assign(this, {world, user, storage});
        this.reload();
    }

    createServer() {
        const {world, user} = this;
        return {
            id: "1", name: "notes.txt", user, file: null, connect: () => this.socket = new Socket(world, user, this.isOnline && !this.refusal),
            updateFile: () => this.updateFile?.(),
            ...Object.fromEntries(["read", "save", "create"].map(name => [name, (...values) => this.request(name, values)])),
        };
    }

    reload() {
        const {world, storage} = this;
        this.session?.close();
        this.session = null;
        const clock = {now: () => world.time, random: () => world.random(), after: world.after.bind(world)};
        const server = this.createServer();
        EditingSession.open({Y, server, storage, clock}).then(session => {
            [this.session, this.shown] = [session, session.text];
            session.addEventListener("text", ({detail}) => { this.shown = applyChanges(this.shown, detail); });
            session.addEventListener("conflict", ({detail}) => this.conflicts.push(detail));
        }, error => this.openingFailed(error));
    }

    openingFailed(error) {
        if (!error.isTransient && error.kind !== "not-scanned") throw error;
        this.world.after(1_000, () => this.reload());
    }

    /** A request may fail before it is applied, after it, or even be applied seconds after it has failed. */
    request(name, values) {
        const {world} = this;
        return new Promise((resolve, reject) => {
            const isLate = world.random() < world.lossRate / 2;
            if (isLate) world.after(50, () => reject(problem(0)));
            world.after(1 + world.below(isLate ? 5_000 : 100), () => {
                let finish;
                try {
                    const refusal = this.refusal ?? world.refusals[name] ?? (world.readers?.includes(this.user) === false && 404);
                    if (!this.isOnline || refusal) throw problem(this.isOnline ? refusal : 0);
                    const result = world[name](...values);
                    finish = () => this.isOnline && world.random() >= world.lossRate ? resolve(result) : reject(problem(0));
                } catch (error) {
                    finish = () => reject(error);
                }
                world.after(1 + world.below(100), finish);
            });
        });
    }

    setOnline(isOnline) {
        this.isOnline = isOnline;
        if (!isOnline) this.socket?.close();
    }

    type(insert, from = this.shown.length, to = from) {
        this.shown = applyChanges(this.shown, [{from, to, insert}]);
        this.session.edit([{from, to, insert}]);
    }

    get state() {
        return this.session.status.state;
    }
}
