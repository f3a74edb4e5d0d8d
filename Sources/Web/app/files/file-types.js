// Maps a file's media type to its icon and its viewer.

const kinds = [
    {icon: "image", isShown: /^image\/(png|jpeg|gif|webp|avif|svg\+xml|bmp|vnd\.microsoft\.icon)$/, has: /^image\//},
    {icon: "video", isShown: /^video\/(mp4|webm|ogg|quicktime)$/, has: /^video\//},
    {icon: "audio", isShown: /^audio\//, has: /^audio\//},
    {icon: "document", viewer: "pdf", isShown: /./, has: /^application\/pdf$/},
    {icon: "text", viewer: "markdown", isShown: /./, has: /^text\/markdown$/},
    {icon: "text", isShown: /./,
        has: /^text\/|^application\/(json|xml|javascript|x-sh|yaml|toml|sql|x-yaml)$|[+](json|xml)$/},
    {icon: "archive", has: /zip|x-tar|compressed|x-7z|x-rar|x-bzip|x-xz|zstd/},
    {icon: "table", has: /spreadsheet|ms-excel/},
    {icon: "document", has: /pdf|msword|officedocument|opendocument|rtf|epub/},
];

/** Files such as LICENSE and .gitignore are usually text. The viewer checks their content. */
const kindWithoutExtension = {icon: "file", viewer: "text", isShown: /./};
const kindOfText = kinds.find(({has}) => has.test("text/plain"));

/** Extensions of text files that have no registered media type. */
const textNames = /\.(log|ini|conf|cfg|toml|ya?ml|swift|py|rs|go|c|h|cpp|ts|sh|sql|env|diff|patch)$/i;

function kindOf(file) {
    const type = (file.mime_type ?? "").split(";")[0];
    if (/\.(md|markdown)$/i.test(file.name)) return kinds.find(({viewer}) => viewer === "markdown");
    if (type === "application/octet-stream") {
        if (textNames.test(file.name)) return kindOfText;
        if (/^\.?[^.]+$/.test(file.name)) return kindWithoutExtension;
    }
    return kinds.find(kind => kind.has.test(type));
}

export function iconOf(file) {
    if (file.kind === "folder") return "folder";
    return kindOf(file)?.icon ?? "file";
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
    if (file.kind !== "file") return null;
    const kind = kindOf(file);
    return kind?.isShown?.test(file.mime_type.split(";")[0]) ? kind.viewer ?? kind.icon : null;
}
