// The types that JSDoc comments in several modules use. The namespace `API` is generated from openapi.yaml.

/** `T` with these optional properties required. */
type Having<T, K extends keyof T> = T & Required<Pick<T, K>>;

// The DOM

/** There is no `undefined` and no number, so that a missing field or `count && …` can't show up as text. */
type Child = Node | string | null | false;
type Children = Child | Child[];

/** The values of a form, by field name. */
type Values = Record<string, string>;

type Listener = (event: any) => unknown;
type Attributes = {
    [name: string]: string | number | boolean | null | undefined | Listener;
};

/** The app's selectors match only HTML elements. */
interface ParentNode {
    querySelector<Tag extends keyof HTMLElementTagNameMap>(tag: Tag): HTMLElementTagNameMap[Tag] | null;
    querySelector(selectors: string): HTMLElement | null;
    querySelectorAll<Tag extends keyof HTMLElementTagNameMap>(tag: Tag): NodeListOf<HTMLElementTagNameMap[Tag]>;
    querySelectorAll(selectors: string): NodeListOf<HTMLElement>;
}

/** A menu item, or a button of the selection bar. */
interface MenuItem {
    text: Child;
    icon?: string;
    avatar?: Node;
    kind?: string;
    hint?: Child;
    /** The `key` of its keyboard shortcut. */
    key?: string;
    isMenuOnly?: boolean;
    run(): unknown;
}

interface Column<T> {
    key: string;
    title: string;
    cell(item: T): Children;
    /** Whether its header sorts. In a `SearchableList`, it may be a function that returns the sort key. */
    sorts?: boolean | ((item: T) => string | number);
}

interface GridOptions<T> {
    /** The accessible name. */
    label: string;
    /** The first one is the item's name. */
    columns: Column<T>[];
    /** The icon or thumbnail before the name. */
    preview(item: T, size: string): Child;
    onMenu?(items: T[], anchor: Element | {x: number, y: number}): unknown;
    onSelect?(items: T[]): unknown;
    onSort?(key: string): unknown;
    /** Receives the keys that the grid doesn't handle. */
    onKey?(event: KeyboardEvent, items: T[]): unknown;
    /** Adds drag and drop. */
    decorate?(row: HTMLElement, item: T): unknown;
    /** Whether to start in the tile layout. */
    areTiles?: boolean;
    scrollsWithPage?: boolean;
}

/** A row of a list. One without a name needs a `textOf`. */
type Sortable = {id: string, name?: string, kind?: string};

interface SearchableListOptions<T> extends Omit<GridOptions<T>, "onSort"> {
    /** That of the search box. Without one, Enter searches all files. */
    searchLabel?: string;
    /** Whether the reader has no account, and so no other files to search. */
    isPublic?: boolean;
    /** What a search looks at, by default the name. */
    textOf?: (item: T) => string;
    /** Reads the next page, and calls `show`. */
    loadMore?: () => Promise<unknown>;
    /** By default that of the items. */
    order?: import("./files/sorting.js").Order;
    /** Called when `shown` has changed. */
    onShow?: () => void;
}

/** What the shell needs of a view. */
interface View {
    element: HTMLElement;
    awaitsFeed?: boolean;
    /** What the search box filters, by default the view itself. */
    searchTarget?: Pick<import("./components/searchable-list.js").SearchableList<Sortable>, "find">;
    open(names: string[]): unknown;
    fail?(error: Error): void;
    close?(): void;
    showUsage?(drive: API.Drive): void;
}

/** What the shell passes to every view. */
interface Context {
    user: Me;
    feed: import("./api/changes.js").ChangeFeed;
    notifications: import("./api/notifications.js").Notifications;
    received: import("./sharing/received.js").Received;
    uploader: import("./uploads/uploader.js").Uploader;
    cluster: import("./api/cluster.js").ClusterWatch;
    search: import("./components/search-box.js").SearchBox;
    navigation: import("./views/navigation.js").Navigation;
    refresh(): Promise<void>;
    showUser(user: Me): void;
}

// Requests

type Method = "GET" | "PUT" | "POST" | "PATCH" | "DELETE";

/** Follows a path such as `files/${id}/links` through `API.Routes`. It is `never` if there is no such route. */
type RouteAt<Path, Tree = API.Routes> =
    Path extends `${infer Head}/${infer Rest}` ? RouteAt<Rest, Subtree<Tree, Head>> : Subtree<Tree, Path>;
type Subtree<Tree, Segment> = Segment extends keyof Tree ? Tree[Segment] : Tree extends {"*": infer Any} ? Any : never;

type Operation<M, Path> = RouteAt<Path> extends infer Route ? M extends keyof Route ? Route[M] : never : never;
type PartOf<M, Path, Part> = Operation<M, Path> extends infer O ? Part extends keyof O ? O[Part] : never : never;
type KnownPath<M, Path> = [Operation<M, Path>] extends [never] ? "a route in openapi.yaml" : Path;

/** The response of an operation. Write any name for a path’s parameter: `Reply<"teams/ID">`. */
type Reply<Path, M = "GET"> = PartOf<M, Path, "response">;
type Query<Path, M = "GET"> = PartOf<M, Path, "query">;
type Payload<Path, M = "POST"> = PartOf<M, Path, "body">;

interface RequestOptions {
    headers?: Record<string, string>;
    signal?: AbortSignal | null;
    /** How long the server may hold the request. */
    waitSeconds?: number;
    /** A custom timeout, which disables most retries. */
    timeoutMilliseconds?: number | null;
    /** False for a background request, which must not ask for the password. */
    mayPrompt?: boolean;
    /** Called before each wait for a busy server. */
    onBusy?: () => void;
    /** Whether `query.limit` may be lowered. */
    isPaged?: boolean;
}

// Documents

/** A file or folder. Listings have only the fields in api/queries.js, and the app adds some of its own. */
type Item = Having<API.Entry, "id" | "kind" | "name" | "path" | "size" | "updated_at" | "change"> & {
    /** Whether it stands for the older version `version_id`. */
    isOlder?: boolean;
    /** Set on the root of a drive that belongs to somebody else. */
    isTeam?: boolean;
};

/** An item as `GET /v1/files/{id}` returns it. Only files have `uploaded_at`, and only folders have the counts. */
type FullItem = Item & Having<API.File, "role" | "uploaded_at" | "files" | "folders">;

/** A link to an item, or to the folder `through` above it. */
type Link = API.Link & {through?: Item};
type Page = Omit<API.Children, "files"> & {files: Item[]};
/** A photo of the timeline. */
type Photo = Item & Having<API.Photo, "taken_at">;
type Version = Reply<"files/ID/versions">["versions"][number];
/** The browser's session has no scope, so it covers the user's drive. */
type Me = Reply<"me"> & {drive: {}};
type ListedUser = Reply<"users">["users"][number];
type Rules = Reply<"rules">;
type Access = {grants: API.Grant[], links: Link[], inherited: Having<Link, "through">[], complete: boolean};
type Cluster = Reply<"cluster">;
type AccessKey = Reply<"access-keys">["access_keys"][number];
type AuditEntry = Reply<"audit">["entries"][number];
/** An item or a team's drive, merged with the properties of its share. */
type Share = Item & Omit<Reply<"shares/with-me">["shares"][number], "file"> & {role: API.Role, isDrive?: boolean};
type InboxEntry = Reply<"me/notifications">["notifications"][number];
type DirectoryEntry = Reply<"directory">["results"][number];
type SignedURL = Exclude<Reply<"download-urls", "POST">["files"][number], API.Failure>;

// What browsers have, or accept, but TypeScript 4.8 doesn't declare.

interface MapConstructor {
    groupBy<K, T>(items: Iterable<T>, keyOf: (item: T, index: number) => K): Map<K, T[]>;
}

/** The type of `AbortSignal` has no name to extend, so its static methods are declared on all constructors. */
interface NewableFunction {
    any(this: typeof AbortSignal, signals: AbortSignal[]): AbortSignal;
    timeout(this: typeof AbortSignal, milliseconds: number): AbortSignal;
}

interface Array<T> {
    filter(predicate: BooleanConstructor): Exclude<T, null | undefined | false | 0 | "">[];
    findLast(predicate: (item: T) => unknown): T | undefined;
    toReversed(): T[];
    toSorted(compare: (one: T, two: T) => number): T[];
}

interface HTMLElement {
    showPopover(): void;
    hidePopover(): void;
}

interface HTMLElementEventMap {
    beforetoggle: Event & {newState: "open" | "closed"};
}

interface Element {
    setAttribute(name: string, value: string | number | boolean): void;
}

interface CSSStyleDeclaration {
    containIntrinsicHeight: string;
    setProperty(name: string, value: number): void;
}

interface FocusOptions {
    focusVisible?: boolean;
}

declare class CompressionStream extends TransformStream<Uint8Array, Uint8Array> {
    constructor(format: "gzip");
}

declare function clearTimeout(id: number | null): void;

// What the bundle provides.

interface Window {
    Prism: {languages: Record<string, object>, tokenize(text: string, grammar: object): unknown[]};
}

declare module "deferred-styles" {
    const text: string;
    export default text;
}
