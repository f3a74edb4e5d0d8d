// Sends a file through a link (WebUI+Uploads.swift). Failures are `{status, message}`, with status 0 for no response.

/** A smaller file would be a single part. */
const minResumableBytes = 4 << 20;
const parallelParts = 3;
/** The waits before retries add up to about two minutes. */
const retrySeconds = [1, 2, 4, 8, 15, 30, 30, 30];
/** A request that has made no progress for this long is given up. */
const stallMilliseconds = 60_000;
const tooManyUploadsStatus = 409;

/**
 * @param sender the sender's name, or null if the link isn't a file request
 * @param onProgress called with the bytes that the server has or is receiving, and with those of them that are new
 * @returns {Promise<string>} why virus scanning blocks the file, or an empty string
 */
export async function uploadThroughLink(url, file, sender, onProgress) {
    if (sender !== null && file.size > minResumableBytes) {
        try {
            return await sendParts(url, file, sender, onProgress);
        } catch (error) {
            if (error.status !== tooManyUploadsStatus) throw error;
        }
    }
    const body = new FormData();
    body.append("sender", sender ?? "");
    // The part's own name is ambiguous: browsers write both a quotation mark and `%22` as `%22`.
    body.append("filename", file.name);
    body.append("modified_at", new Date(file.lastModified).toISOString());
    body.append("file", file);
    let sentBytes = 0;
    // The body includes the multipart framing.
    const onSent = bytes => onProgress(Math.min(sentBytes += bytes, file.size), bytes);
    // After any other failure, the file may have been stored.
    const page = await retrying(() => request("POST", url, {}, body, onSent).finally(() => { sentBytes = 0; }), [429]);
    // ShareLinkPage.swift writes the reason without markup or entities.
    return /<small class="blocked">([^<]*)/.exec(page)?.[1] ?? "";
}

async function sendParts(url, file, sender, onProgress) {
    const headers = {"Upload-Key": `${browserKey()}-${file.lastModified}`};
    const put = async (target, body, onSent) => JSON.parse(await request("PUT", target, headers, body, onSent));
    const plan = {name: file.name, size: file.size, sender, modified_at: new Date(file.lastModified)};
    const {id, chunk_size: partBytes, missing} = await retrying(() => put(`${url}?upload`, JSON.stringify(plan)));
    const part = number => file.slice((number - 1) * partBytes, number * partBytes);
    let sentBytes = missing.reduce((bytes, number) => bytes - part(number).size, file.size);
    let isComplete = false;
    let whyBlocked = "";
    const send = async number => {
        let attemptBytes = 0;
        try {
            const {complete, blocked = ""} = await put(`${url}?upload=${id}&chunk=${number}`, part(number), bytes => {
                attemptBytes += bytes;
                onProgress(sentBytes += bytes, bytes);
            });
            isComplete ||= complete;
            whyBlocked ||= blocked;
        } catch (error) {
            onProgress(sentBytes -= attemptBytes, 0);
            throw error;
        }
    };
    const outcomes = await Promise.allSettled(Array.from({length: parallelParts}, async () => {
        while (missing.length > 0) {
            const number = missing.shift();
            await retrying(() => send(number)).catch(error => {
                missing.length = 0;
                throw error;
            });
        }
    }));
    const [reason] = outcomes.flatMap(outcome => outcome.status === "rejected" ? [outcome.reason] : []);
    if (!isComplete) throw reason ?? {status: 0, message: "Part of it is missing."};
    return whyBlocked;
}

let key = null;

/** A secret of this browser, by which the server finds an upload again. It says nothing about the files. */
function browserKey() {
    key ??= crypto.getRandomValues(new Uint32Array(6)).reduce((text, n) => text + n.toString(16).padStart(8, "0"), "");
    try {
        return localStorage["holdfast.upload-key"] ??= key;
    } catch {
        return key;
    }
}

async function retrying(attempt, statuses = [0, 408, 429, 500, 502, 503, 504]) {
    for (const seconds of retrySeconds) {
        try {
            return await attempt();
        } catch (error) {
            if (!statuses.includes(error.status)) throw error;
            const wait = Math.max(seconds, Math.min(error.retryAfterSeconds, Math.max(...retrySeconds)));
            await new Promise(resolve => setTimeout(resolve, wait * (1_000 + 500 * Math.random())));
        }
    }
    return attempt();
}

/**
 * Returns the response's text. `onSent` gets the bytes since its last call.
 *
 * @param {(bytes: number) => void} onSent
 */
function request(method, url, headers, body, onSent = () => {}) {
    const request = new XMLHttpRequest();
    request.open(method, url);
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    let sentBytes = 0;
    let timer;
    const watch = () => {
        clearTimeout(timer);
        timer = setTimeout(() => request.abort(), stallMilliseconds);
    };
    request.upload.addEventListener("progress", ({loaded}) => {
        onSent(loaded - sentBytes);
        sentBytes = loaded;
        watch();
    });
    return new Promise((resolve, reject) => {
        request.addEventListener("loadend", () => {
            clearTimeout(timer);
            const {status, responseText} = request;
            if (status === 200) return resolve(responseText);
            // A proxy may answer with a page of its own.
            const isOurs = request.getResponseHeader("Content-Type")?.startsWith("text/plain");
            const fallback = status === 429 ? "The server is busy." : "Connection lost.";
            reject({status, message: isOurs ? `${responseText.trim().replace(/\.$/, "")}.` : fallback,
                retryAfterSeconds: Number(request.getResponseHeader("Retry-After")) || 0});
        });
        watch();
        request.send(body);
    });
}
