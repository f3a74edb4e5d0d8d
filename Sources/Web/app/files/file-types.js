// Maps a file's media type to its icon and its viewer.

const kinds = [
    {icon: "image", viewer: "image", has: /^image\//},
    {icon: "video", viewer: "video", has: /^video\//},
    {icon: "audio", viewer: "audio", has: /^audio\//},
    {icon: "pdf", viewer: "pdf", has: /^application\/pdf$/},
    {icon: "sheet", viewer: "text", has: /^text\/(csv|tab-separated-values)$/},
    {icon: "text", viewer: "markdown", has: /^text\/markdown$/},
    {icon: "text", viewer: "text",
        has: /^text\/|^application\/(json|xml|javascript|x-sh|yaml|toml|sql|x-yaml)$|[+](json|xml)$/},
    {icon: "sheet", viewer: null, has: /spreadsheet|ms-excel|apple\.numbers/},
    {icon: "slides", viewer: null, has: /presentation|ms-powerpoint|apple\.keynote/},
    {icon: "document", viewer: null, has: /pdf|ms-?word|officedocument|opendocument|rtf|epub|apple\.pages/},
    {icon: "archive", viewer: null, has: /zip|x-tar|compressed|x-7z|[-.]rar|x-xz|zstd/},
    // Any other file may be text. The viewer checks its content.
    {icon: "file", viewer: "text", has: /^/},
];

/** Extensions of text files that have no registered media type. */
const textNames = /\.(log|ini|conf|cfg|toml|ya?ml|swift|py|rs|go|c|h|cpp|ts|sh|sql|env|diff|patch)$/i;

function typeOf(file) {
    const type = (file.mime_type ?? "").split(";")[0];
    if (/\.(md|markdown)$/i.test(file.name)) return "text/markdown";
    return type === "application/octet-stream" && textNames.test(file.name) ? "text/plain" : type;
}

function kindOf(file) {
    const type = typeOf(file);
    return kinds.find(kind => kind.has.test(type));
}

export function iconOf(file) {
    if (file.kind === "folder") return file.shared ? "type-shared" : "type-folder";
    return `type-${kindOf(file).icon}`;
}

/** Whether most of a folder's items are photos or videos. */
export function arePhotos(files) {
    const {length} = files.filter(file => hasThumbnail(file) && viewerOf(file) !== "pdf");
    return length > 1 && length > files.length / 2;
}

/** Whether the server may be able to generate a thumbnail. */
export function hasThumbnail(file) {
    const type = file.mime_type?.split(";")[0];
    if (file.kind !== "file" || Number(file.size) === 0) return false;
    return /^video\/(mp4|quicktime|webm|x-matroska|x-msvideo)$/.test(type)
        || Number(file.size) <= 128 << 20 && /^image\/(png|jpeg|gif|webp|tiff|avif|hei[cf])$|^application\/pdf$/.test(type);
}

/** "image", "video", "audio", "pdf", "markdown" or "text", or null if the file has no preview. */
export function viewerOf(file) {
    return file.kind === "file" ? kindOf(file).viewer : null;
}

/** Whether all browsers can decode an image. Others, such as HEIC, are shown by their thumbnails. */
export function browserShowsImage(file) {
    return /^image\/(png|jpeg|gif|webp|avif|svg\+xml|bmp|vnd\.microsoft\.icon)$/.test(typeOf(file));
}

/** At a row's size, every page is a white square. */
export function prefersIcon(file, size) {
    return size === "small" && iconOf(file) === "type-pdf";
}
