// Editing as the visitor of an edit link.

import {openSession, requestMilliseconds, sendSave, socketAt, versionOf} from "./browser.js";

/**
 * @param {string} url the file's page, `/s/SECRET/PATH`
 * @param {string} name
 */
export function editLink(url, name) {
    return openSession(linkServer(url, name));
}

/**
 * The path only finds the file. All later calls name its item, since a rename can give the path to another file, whose
 * text would then enter this one's channel.
 *
 * @returns {Editing.Server}
 */
export function linkServer(url, name) {
    const {origin, pathname} = new URL(url, location.href);
    const root = pathname.split("/", 3).join("/");
    let item = "";
    const urlOf = query => item ? `${origin}${root}?${query}&item=${item}` : `${origin}${pathname}?${query}`;
    const request = async (query, options = {}) => {
        const response = await fetch(urlOf(query), {
            ...options, cache: "no-store", headers: {...options.headers, Accept: "application/json, application/problem+json"},
            signal: AbortSignal.timeout(requestMilliseconds),
        });
        if (response.ok) return response.json();
        const {status} = response;
        // A proxy answers with HTML.
        const problem = await response.json().catch(() => null);
        throw Object.assign(new Error(problem?.detail ?? `Something went wrong (error ${status})`),
            {status, kind: problem?.type?.split("/").at(-1), isTransient: [408, 429, 500, 502, 503, 504].includes(status)});
    };
    return {
        get id() { return item ? `${root}?${item}` : pathname; },
        formerID: pathname, name, user: "", file: null,
        async read() {
            const reply = await request("text");
            item ||= reply.item ?? "";
            return versionOf(reply);
        },
        save: save => sendSave(save, (query, options) => request(`text&${query}`, options)),
        // A link may be to this file alone, so the editor offers a download instead.
        create: () => Promise.reject(Object.assign(new Error("Visitors can’t save a copy"), {isTransient: false})),
        connect: () => socketAt(urlOf("relay")),
    };
}
