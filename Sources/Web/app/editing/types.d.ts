// What the editor sees of an editing session (session.js). Open one with `editFile(item)` from app-server.js, or with
// `editLink(url, name)` from link-server.js. Positions count UTF-16 units, and lines end in "\n".

declare namespace Editing {
    /** Replaces `from..<to`. In a list, each change applies to the result of the one before. */
    type Change = {from: number, to: number, insert: string};
    type Selection = {anchor: number, head: number};
    /** Another open editor. `user` is null for a link's visitor. */
    type Peer = {id: string, user: string | null, name: string, selection: Selection | null};

    /**
     * - `saved`: the file has exactly this text.
     * - `saving`: it will have it within seconds.
     * - `offline`: the server can't be reached. The session keeps trying.
     * - `unencodable`: the file's encoding lacks a character. Offer `convertToUTF8`.
     * - `too-large`: the text is over the limit, until some is deleted.
     * - `refused`: the quota is full, the file is locked, or the user must sign in. The session keeps trying.
     * - `unscanned`: the file has been waiting for its virus scan for a while. The session keeps trying.
     * - `ended`: the file was deleted, is infected or no longer text, or access has ended. Offer `saveCopy` or a download.
     */
    type State = "saved" | "saving" | "offline" | "unencodable" | "too-large" | "refused" | "unscanned" | "ended";
    /** `message` is the server's reason. `isKept` is false if the browser had no space for the unsaved text. */
    type Status = {state: State, message: string, hasUnsaved: boolean, isKept: boolean};

    /** Unsaved text in this browser. `listDrafts(user)` and `removeDrafts(user)` in drafts.js are for sign-out. */
    type Draft = {key: string, file: string, name: string, text: string, epoch?: string, etag?: string, state?: string, update?: string};

    /** `after` starts a timer, and returns the function that cancels it. */
    type Clock = {now(): number, random(): number, after(milliseconds: number, task: () => void): () => void};
    /** `encoding` is null for binary content, and `state` may be empty. */
    type Version = {
        etag: string, id: string, bytes: Uint8Array, encoding: import("../files/text-encoding.js").Encoding | null,
        state: Uint8Array, saveIDs: string[], isScanned?: boolean,
    };
    /** `previous` are the bytes and the state that the file has with `etag`, as far as the session knows. */
    type Save = {
        etag: string, id: string, bytes: Uint8Array, state: Uint8Array, previous: Uint8Array[], keeps: boolean,
        encoding: string | null,
    };
    /** A copy that the user didn't ask for has `base`, the ETag that its text comes from. `isPrivate`: in their own drive. */
    type CopyOptions = {base?: string, isPrivate?: boolean};

    /** One file on the server, as one user reaches it. Its errors are `Problem`s. */
    interface Server {
        /** Names the file in drafts, once it has been read. */
        id: string;
        /** A visitor's drafts from 0.3.0 have the file's path instead. Their epoch shows whether they are this file's. */
        formerID?: string;
        name: string;
        user: string;
        file: Item | null;
        read(): Promise<Version>;
        /** Returns the new ETag. */
        save(save: Save): Promise<string>;
        /** Brings `file` up to date after a save. It never fails. */
        updateFile?(): Promise<void>;
        /** Creates another file, unless it exists. */
        create(name: string, bytes: Uint8Array, encoding: string | null, options: CopyOptions): Promise<void>;
        /** Returns null while the user isn't signed in. */
        connect(): WebSocket | null;
    }

    /**
     * Dispatches these `CustomEvent`s:
     * - `text`, with `Change[]`: the text has changed, other than exactly as passed to `edit`. Apply them at once.
     * - `status` and `peers`: read the property again.
     * - `file`: a new version was saved or read, so `file` and `content` have changed.
     * - `conflict`, with `{name, refusal, text, discard, savePrivately}`: unsaved text couldn't be merged with a write from
     *   outside, and is now in the file `name`. If `name` is null, the copy was refused with the kind `refusal`: offer
     *   `text` as a download, or `savePrivately()`, which returns a name. Then call `discard()`.
     */
    interface Session extends EventTarget {
        readonly text: string;
        readonly status: Status;
        readonly peers: Peer[];
        /** The file as last read or saved. Null for a link. */
        readonly file: Item | null;
        /** The saved bytes, their encoding and their text. */
        readonly content: import("../files/text-document.js").TextDocument;
        /** Applies what the user did. It dispatches `text` if it had to correct it, as for half a surrogate pair. */
        edit(changes: Change[]): void;
        select(selection: Selection | null): void;
        /** These affect only the user's own changes. They dispatch `text`. */
        undo(): void;
        redo(): void;
        /** While an input method composes, others' changes wait, so that they don't interrupt it. */
        setComposing(isComposing: boolean): void;
        /** Saves now. It never rejects: read `status` afterwards. */
        save(): Promise<void>;
        convertToUTF8(): Promise<void>;
        /** Reads the file again, as after `chooseEncoding` or when a feed reports a change. */
        refresh(): Promise<void>;
        /** Saves the text as a new file, and returns its name. */
        saveCopy(): Promise<string>;
        /** Leaves without saving. Unsaved text stays as a draft for the next session, unless `discards`. */
        close(options?: {discards?: boolean}): void;
        /** Like `close`, but doesn't write a draft again that a sign-out has removed. Both dispatch `close`. */
        closeForSignOut(): void;
    }
}
