// Query strings for listings. early.js and the app must build identical ones.

/** Enough to fill the screen. */
export const firstPageSize = 300;
/** Only the fields that lists need and that the parent doesn't imply. Parsing 10,000 full entries is slow on phones. */
export const fields = "id,kind,name,size,mime_type,uploaded_by,sent_by,"
    + "updated_at,modified_at,change,version_id,role,locked_by,damaged,unchecked,scan,shared,has_links";

/** The query for a file or folder with the first page of its children. */
export function queryToOpen(path) {
    return {path, children: firstPageSize, fields};
}

/** Builds a query string with its "?". Unlike URLSearchParams, it doesn't encode spaces as "+". */
export function queryString(query) {
    const parts = Object.entries(query)
        .filter(([, value]) => value !== undefined && value !== null)
        .map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    return parts.length === 0 ? "" : "?" + parts.join("&");
}
