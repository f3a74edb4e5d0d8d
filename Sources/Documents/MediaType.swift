import Primitives

/// The media type of a file by the end of its name (IANA, "Media Types"). Browsers show types that they know,
/// and save the rest.
package enum MediaType {
    private static let byExtension: [String: String] = [
        "7z": "application/x-7z-compressed", "aac": "audio/aac", "avif": "image/avif",
        "bmp": "image/bmp", "css": "text/css", "csv": "text/csv", "epub": "application/epub+zip",
        "flac": "audio/flac", "gif": "image/gif", "gz": "application/gzip",
        "heic": "image/heic", "htm": "text/html", "html": "text/html", "ico": "image/x-icon",
        "ics": "text/calendar", "jpeg": "image/jpeg", "jpg": "image/jpeg",
        "js": "text/javascript", "json": "application/json", "m4a": "audio/mp4",
        "m4v": "video/mp4", "md": "text/markdown", "mjs": "text/javascript",
        "mkv": "video/matroska", "mov": "video/quicktime", "mp3": "audio/mpeg",
        "mp4": "video/mp4", "oga": "audio/ogg", "ogg": "audio/ogg", "ogv": "video/ogg",
        "opus": "audio/ogg", "otf": "font/otf", "pdf": "application/pdf", "png": "image/png",
        "rtf": "application/rtf", "svg": "image/svg+xml", "tar": "application/x-tar",
        "tif": "image/tiff", "tiff": "image/tiff", "ttf": "font/ttf", "txt": "text/plain",
        "vtt": "text/vtt", "wasm": "application/wasm", "wav": "audio/wav", "weba": "audio/webm",
        "webm": "video/webm", "webmanifest": "application/manifest+json", "webp": "image/webp",
        "woff": "font/woff", "woff2": "font/woff2", "xml": "application/xml",
        "zip": "application/zip", "zst": "application/zstd",
    ]

    /// Nil if the name doesn't say.
    package static func of(fileName name: String) -> String? {
        name.fileExtension.flatMap { Self.byExtension[$0] }
    }

    /// The usual end of the name of such a file, without a dot. Nil for a type that isn't known.
    ///
    /// - Parameter type: as in a field `Content-Type`; parameters are ignored.
    package static func fileExtension(of type: String) -> String? {
        let plain = type.prefix { $0 != ";" && $0 != " " }.lowercased()
        let known = Self.byExtension.filter { $0.value == plain }.keys
        // Several endings can have one type: `html` is usual, and `htm` isn't.
        return known.first { plain.hasByteSuffix("/\($0)") }
            ?? known.min { ($0.utf8.count, $0) < ($1.utf8.count, $1) }
    }
}
