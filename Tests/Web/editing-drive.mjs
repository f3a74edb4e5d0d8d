// Several files in folders, which users rename, move and share while they are being edited.
//
// `Drive` is the server. `Actions` is what the users have done, and judges all that the server stores or relays.

import {Socket, Tab, World, problem} from "./editing-world.mjs";

import {Buffer} from "node:buffer";

import {linkServer} from "../../Sources/Web/app/editing/link-server.js";

/** Every character is typed once. Its four bytes of UTF-8 are found in any message. */
const firstCharacter = 0x20000;
export const charactersIn = content => Buffer.from(content).toString().match(/[\u{20000}-\u{20fff}]/gu) ?? [];

/** Who may read each character: whoever could read its file while a user's own action had it there. */
export class Actions {
    /** Thrown later, since the product would catch an error. */
    violations = [];
    #characters = new Map();

    type(file, typist) {
        const character = String.fromCodePoint(firstCharacter + this.#characters.size);
        this.#characters.set(character, {file, typist, isThere: true, audience: new Set(file.readers)});
        return character;
    }

    delete(character, tab) {
        this.#characters.get(character).deleter ??= {tab};
    }

    /** Call this before and after a share or a move. A deletion is complete once its tab and the typist's say so. */
    settle() {
        for (const [character, entry] of this.#characters) {
            const {file, typist, deleter} = entry;
            const isDone = tab => !tab || (tab.session && tab.state === "saved" && !tab.shown.includes(character));
            if (deleter && isDone(deleter.tab) && isDone(typist) && !file.text.includes(character)) entry.isThere = false;
            if (entry.isThere) for (const reader of file.readers) entry.audience.add(reader);
        }
    }

    /** Sharing a folder also shares the conflict copies that it has by then. */
    share(content, reader) {
        for (const character of charactersIn(content)) this.#characters.get(character).audience.add(reader);
    }

    checkReaders(content, readers, place) {
        for (const character of charactersIn(content)) {
            const strangers = readers.filter(reader => !this.#characters.get(character).audience.has(reader));
            if (strangers.length > 0) this.violations.push(`${strangers} can read ${character} in ${place}`);
        }
    }

    checkOrigin(content, file, place) {
        for (const character of charactersIn(content)) {
            const origin = this.#characters.get(character).file;
            if (origin !== file) this.violations.push(`${character} of file ${origin.item} is in ${place}`);
        }
    }
}

/** A file on the drive's clock. The ordinals of the drive's changes stand for its change numbers. */
class File extends World {
    /** The users who can edit this file alone. */
    grants = new Set();
    /** The change that ended each state, by its ETags. */
    #ends = new Map();
    #currentETags = [];

    constructor(drive, folder, name) {
        super("");
        Object.assign(this, {drive, folder, name, arrived: drive.change(), item: String(drive.files.push(this))});
        Object.defineProperty(this, "time", {get: () => drive.time});
        [this.after, this.random, this.lossRate] = [drive.after.bind(drive), drive.random.bind(drive), drive.lossRate];
        this.counts.version = this.counts.etag = 1_000_000 * this.item;
        this.traffic = {push: content => drive.actions.checkOrigin(content, this, `the channel or state of file ${this.item}`)};
    }

    get readers() {
        return ["ada", ...this.folder.since.keys(), ...this.grants];
    }

    #write(task) {
        const before = [...this.#currentETags, `"${this.counts.etag}"`];
        const result = task();
        for (const etag of before) this.#ends.set(etag, this.drive.change());
        this.#currentETags = [];
        this.drive.actions.checkOrigin(this.bytes, this, `file ${this.item}`);
        this.drive.actions.checkReaders(this.bytes, this.readers, `file ${this.item}`);
        return result;
    }

    writeOutside(text) {
        this.#write(() => super.writeOutside(text));
    }

    save(save) {
        return this.#write(() => super.save(save));
    }

    move(folder, name) {
        if (folder !== this.folder) this.arrived = this.drive.change();
        [this.folder, this.name] = [folder, name];
        this.#currentETags.push(`"${this.counts.etag++}"`);
        for (const socket of this.sockets) if (!this.readers.includes(socket.user)) socket.close();
    }

    /** Follows `conflict_of` in openapi.yaml. */
    create(_name, bytes, _encoding, {base} = {}) {
        const {folder, drive} = this;
        const end = base === "unknown" ? 0 : this.#ends.get(base) ?? Infinity;
        const isHidden = ([reader, since]) => end < Infinity && (reader === "visitor" || Math.max(since, this.arrived) > end);
        if (base && [...folder.since].some(isHidden)) throw Object.assign(problem(409), {kind: "wider-audience"});
        folder.copies.push(bytes);
        drive.actions.checkReaders(bytes, [...folder.since.keys()], "a conflict copy");
    }
}

/** Ada's drive. `since` has the change at which each reader got a folder. The reader "visitor" stands for an edit link. */
export class Drive extends World {
    actions = new Actions();
    folders = Array.from({length: 3}, () => ({since: new Map(), copies: []}));
    files = [];
    #changes = 0;

    change() {
        return ++this.#changes;
    }

    add(folder, name) {
        return new File(this, folder, name);
    }

    share(folder, reader) {
        if (!folder.since.has(reader)) folder.since.set(reader, this.change());
        for (const copy of folder.copies) this.actions.share(copy, reader);
    }
}

/** A user's tab, or a visitor's, which reaches its file through the real adapter. `world` is the file of its last call. */
export class DriveTab extends Tab {
    createServer() {
        // What the user has opened, and so means to type into.
        this.file ??= this.world;
        const {file: {drive, folder, name, item}, user} = this;
        const enter = file => {
            const isAllowed = file?.readers.includes(user) && (user !== "visitor" || file.folder === folder);
            [this.world, this.refusal] = [file ?? this.world, isAllowed ? null : 404];
        };
        const connect = () => {
            const socket = this.socket = new Socket(this.world, user, this.isOnline && !this.refusal);
            const [file, deliver] = [this.world, socket.deliver.bind(socket)];
            socket.deliver = data => {
                // Access is confirmed for every frame.
                if (!file.readers.includes(user)) return socket.close();
                drive.actions.checkReaders(data, [user], "a message");
                deliver(data);
            };
            return socket;
        };
        if (user !== "visitor") {
            const call = method => (...values) => (enter(this.world), this.request(method, values));
            return {...super.createServer(), id: item, read: call("read"), save: call("save"), create: call("create"),
                connect: () => (enter(this.world), connect())};
        }
        const resolve = url => {
            const {pathname, searchParams} = new URL(url);
            enter(drive.files.find(file => searchParams.has("item") ? file.item === searchParams.get("item")
                : file.folder === folder && pathname === `/s/secret/${file.name}`));
        };
        const answer = async (url, save) => {
            resolve(url);
            const {item: found} = this.world;
            const result = await this.request(save ? "save" : "read", [save]);
            const base64 = bytes => Buffer.from(bytes).toString("base64");
            return {ok: true, json: async () => save ? {etag: result} : {
                item: found, etag: result.etag, version_id: result.id, content: base64(result.bytes),
                encoding: result.encoding, state: base64(result.state), save_ids: result.saveIDs, scanned: false,
            }};
        };
        const server = linkServer(`/s/secret/${name}`, name);
        for (const method of ["read", "save", "connect"]) {
            const original = server[method].bind(server);
            // The adapter makes its request before it first waits, so the tabs can share the globals.
            server[method] = save => {
                globalThis.fetch = url => answer(url, save);
                globalThis.WebSocket = function (url) { return resolve(url), connect(); };
                return original(save);
            };
        }
        return server;
    }

    /** A tab that may not open its file stays empty. */
    openingFailed(error) {
        if (error.status !== 404) super.openingFailed(error);
    }
}
