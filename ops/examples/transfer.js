// Uploads a file, shares it, offers its download, and lists the changes. Choose the same file again to resume.

const partSize = 5_000_000;
/** Web Crypto hashes only what is in memory, so a larger file gets no fingerprint. It still resumes. */
const maxFingerprintSize = 500_000_000;
const headers = {"Content-Type": "application/json"};
let nodes = [];

const log = line => document.querySelector("pre").append(`${line}\n`);

async function send(url, options) {
    const response = await fetch(url, {...options, signal: AbortSignal.timeout(120_000)});
    if (!response.ok) throw Object.assign(new Error(await response.text()), {status: response.status});
    return response.json();
}

const call = (path, body) => send(nodes[0] + path, {method: body ? "POST" : "GET", headers, body: JSON.stringify(body)});

/** Runs a step. If a node is down or busy, repeats the step at the next one. */
async function retry(step, ...parameters) {
    for (let attempt = 0; attempt < 8; attempt += 1) {
        try {
            return await step(...parameters);
        } catch (error) {
            if (error.status && ![429, 500, 502, 503, 504].includes(error.status)) throw error;
            log(`${nodes[0]} failed: ${error.message}`);
            nodes.push(nodes.shift());
            await new Promise(resolve => setTimeout(resolve, 250 * 2 ** attempt));
        }
    }
    throw new Error("No node is available");
}

async function sha256(blob) {
    const digest = await crypto.subtle.digest("SHA-256", await blob.arrayBuffer());
    return Array.from(new Uint8Array(digest), byte => byte.toString(16).padStart(2, "0")).join("");
}

async function describe(file) {
    const parts = [];
    for (let start = 0; start < file.size; start += partSize) {
        const part = file.slice(start, start + partSize);
        parts.push({id: await sha256(part), size: part.size});
    }
    const fingerprint = file.size <= maxFingerprintSize ? await sha256(file) : undefined;
    return {name: file.name, size: file.size, fingerprint, chunks: parts};
}

async function upload(file, description) {
    const announced = await call("/files/presigned-url", description);
    for (const {index, url} of announced.chunks.filter(part => part.url)) {
        await send(url, {method: "PUT", body: file.slice(index * partSize, (index + 1) * partSize)});
        log(`Sent part ${index}`);
    }
    return announced.file_id;
}

async function main({username, password, file, recipient}) {
    // Only a page on localhost may sign in. Elsewhere, use an app password as the token.
    const session = await retry(call, "/v1/sessions", {username, password});
    headers.Authorization = `Bearer ${session.token}`;
    const {cursor} = await retry(call, "/v1/changes");

    const id = await retry(upload, file, await describe(file));
    await retry(call, "/files/share", {file_id: id, users: [recipient]});
    const signed = await retry(call, `/files/${id}/presigned-url`);
    Object.assign(document.querySelector("a"), {href: `${signed.download_url}&download=true`, hidden: false});

    const {changes} = await retry(call, `/v1/changes?since=${cursor}`);
    for (const change of changes) if (change.kind === "changed") log(`Changed: ${change.file.name}`);
}

document.querySelector("form").addEventListener("submit", event => {
    event.preventDefault();
    const form = Object.fromEntries(new FormData(event.target));
    nodes = form.nodes.trim().split(/\s+/);
    main(form).catch(log);
});
