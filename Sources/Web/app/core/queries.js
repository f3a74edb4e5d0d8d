// How the page asks for lists.

/** What fills a screen comes first. */
export const firstListingLimit = 300;
/** What lists need of each entry. The folder says the rest: reading 10,000 entries takes a slow device long. */
export const fields = "id,kind,name,size,mime_type,uploaded_by,updated_at,modified_at,change,version_id,role";

/** Asks for a file or folder, with the first page of what is in it. */
export function queryToOpen(path) {
    return {path, children: firstListingLimit, fields};
}

/** The query of a URL, with its question mark. (In that of URLSearchParams, "+" stands for a space.) */
export function queryText(query) {
    const parts = Object.entries(query)
        .filter(([, value]) => value !== undefined && value !== null)
        .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    return parts.length === 0 ? "" : "?" + parts.join("&");
}
