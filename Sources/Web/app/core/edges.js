// The edge that the page speaks with: the one that it came from, until that one doesn't answer. Then the page goes on
// at another one, as it is.
//
// Browsers send the session's cookie to all ports of a host, so the edges of this host know the session. Edges of other
// hosts take only chunks, because the address of a chunk is signed.

const answerLimitMilliseconds = 3_000;
/** A request that no edge survives must not go round for ever. */
const mostMoves = 3;

/** Dispatches `doubt` when something was lost on the way to the edge. Other connections may be lost, too. */
export const edgeEvents = new EventTarget();

/** Origins: those of this host, and the others. */
let near = [location.origin];
let far = [];
/** An edge is `{origin, left}`. The signal ends what waits for its answer. */
let current = makeEdge(location.origin);
/** Takes chunks while no edge of this host answers. */
let reserve = null;
let looking = null;

/** Tabs that have sent nothing lately hear that their edge is away, too. */
const channel = new BroadcastChannel("holdfast-edge");
channel.onmessage = ({data: {from, to}}) => { if (from === current.origin) goOn(to); };

function makeEdge(origin) {
    const leaving = new AbortController();
    return {origin, left: leaving.signal, leave: () => leaving.abort(new DOMException("", "TimeoutError"))};
}

/** Must be asked for while the page's own edge lives. */
export async function learnEdges() {
    const answer = await fetch("edges.json");
    if (!answer.ok) return;
    const others = await answer.json();
    const isNear = origin => new URL(origin).hostname === location.hostname;
    near = [location.origin, ...others.filter(isNear)];
    far = others.filter(origin => !isNear(origin));
}

export function currentEdge() {
    return current;
}

/** Where something of the server is now. */
export function edgeURL(path) {
    return current.origin + path;
}

export function edgeForChunks() {
    return reserve ?? current;
}

/** Where somebody can sign in while no edge of this host answers; null if there is nothing. */
export function otherPage() {
    return reserve && pageAt(reserve.origin);
}

/** Loads the page again, from an edge that answers. */
export function reloadPage() {
    if (current.origin === location.origin) location.reload();
    else location.assign(pageAt(current.origin));
}

function pageAt(origin) {
    return `${origin}/ui/${location.hash}`;
}

/**
 * Runs a request at the edge. If no answer comes, it looks for another edge before it fails.
 *
 * @param run gets the edge. What it throws has a `status` if the edge has answered
 * @param mayRepeat whether to run it again there
 */
export async function atEdge(run, {mayRepeat}) {
    for (let moves = 0; ; moves += 1) {
        await looking;
        const edge = current;
        try {
            return await run(edge);
        } catch (error) {
            if (error.status > 0 || error.name === "AbortError") throw error;
            if (!await checkEdge(edge) || !mayRepeat || moves === mostMoves) throw error;
        }
    }
}

/** Looks whether an edge answers, and goes on at another one if not. Returns whether the page has left it. */
export async function checkEdge(edge) {
    if (edge === current || edge === reserve) {
        looking ??= look().finally(() => { looking = null; });
        await looking;
    }
    return edge !== current && edge !== reserve;
}

async function look() {
    edgeEvents.dispatchEvent(new Event("doubt"));
    const others = near.filter(origin => origin !== current.origin);
    const origin = await knowsSession(current.origin) ? current.origin : await firstOf(others, knowsSession);
    if (origin === null) {
        const found = await firstOf(far, isThere);
        if (found !== reserve?.origin) reserve = found && makeEdge(found);
        return;
    }
    reserve = null;
    if (origin === current.origin) return;
    channel.postMessage({from: current.origin, to: origin});
    goOn(origin);
}

function goOn(origin) {
    const last = current;
    current = makeEdge(origin);
    last.leave();
}

function firstOf(origins, holds) {
    const found = origins.map(async origin => await holds(origin) ? origin : Promise.reject(new Error(origin)));
    return Promise.any(found).catch(() => null);
}

/** An edge that doesn't know this page keeps its answer from it. */
async function knowsSession(origin) {
    const answer = await ask(`${origin}/v1/me`, {credentials: "include"});
    return answer !== null && answer.status < 500;
}

/** Scripts can't read what edges of other hosts say, only that they say something. */
async function isThere(origin) {
    return await ask(`${origin}/ui/favicon.svg`, {mode: "no-cors", credentials: "omit"}) !== null;
}

function ask(url, options) {
    const signal = AbortSignal.timeout(answerLimitMilliseconds);
    return fetch(url, {...options, cache: "no-store", signal}).catch(() => null);
}

/** Has the browser save what is at a path. */
export function save(path, name) {
    const isOwn = current.origin === location.origin;
    const place = document.createElement(isOwn ? "a" : "iframe");
    if (isOwn) {
        Object.assign(place, {href: path, download: name}).click();
        return;
    }
    // Links to other origins would lead away from the page, and a refusal would take its place.
    Object.assign(place, {src: edgeURL(path), hidden: true});
    document.body.append(place);
}

/** While the page speaks with another edge, links to files go there, too. */
addEventListener("click", event => {
    const link = event.target.closest?.("a[download]");
    if (!link?.href || current.origin === location.origin) return;
    const {pathname, search} = new URL(link.href);
    if (!pathname.startsWith("/v1/")) return;
    event.preventDefault();
    save(pathname + search, link.download);
});
