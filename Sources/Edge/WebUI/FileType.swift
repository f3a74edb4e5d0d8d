import Catalog
import DriveAccess
import Primitives

/// A file's icon, and how a link page previews it. `files/file-types.js` applies the same rules in
/// the web app.
struct FileType {
    enum Preview { case image, thumbnail, video, audio, pdf, markdown, text }

    let icon: String
    /// The kind of preview, or `nil` if the file can only be downloaded.
    var preview: Preview?
    var isPhoto: Bool { self.preview == .image || self.preview == .thumbnail }

    private static let images: Set<Substring> = [
        "png", "jpeg", "gif", "webp", "avif", "svg+xml", "bmp", "vnd.microsoft.icon",
    ]
    private static let videos: Set<Substring> = ["mp4", "webm", "ogg", "quicktime"]
    private static let texts: Set<Substring> = [
        "json", "xml", "javascript", "x-sh", "yaml", "toml", "sql", "x-yaml",
    ]
    /// Extensions of text files that have no registered media type.
    private static let textExtensions: Set<String> = [
        "log", "ini", "conf", "cfg", "toml", "yml", "yaml", "swift", "py", "rs", "go", "c", "h",
        "cpp", "ts", "sh", "sql", "env", "diff", "patch",
    ]
    /// Icons by substrings of the media type.
    private static let others: [(words: [String], icon: String)] = [
        (["zip", "x-tar", "compressed", "x-7z", "x-rar", "x-bzip", "x-xz", "zstd"], "archive"),
        (["spreadsheet", "ms-excel"], "sheet"),
        (["presentation", "ms-powerpoint"], "slides"),
        (["msword", "officedocument", "opendocument", "rtf", "epub"], "document"),
    ]

    private init(_ icon: String, _ preview: Preview? = nil) {
        self.icon = "type-\(icon)"
        self.preview = preview
    }

    init(of item: Item) {
        self =
            item.isFolder
            ? Self("folder")
            : Self(name: item.name.description, type: item.mediaType ?? "")
    }

    private init(name: String, type: String) {
        let type = type.prefix { $0 != ";" }.lowercased()
        let words = type.splitBytes(separator: "/", maxSplits: 1)
        let (family, format) = (words.first ?? "", words.count > 1 ? words[1] : "")
        let suffix = name.fileExtension ?? ""
        let isUnknown = type.isEmpty || type == "application/octet-stream"
        switch family {
        case _ where ["md", "markdown"].contains(suffix) || type == "text/markdown":
            self.init("text", .markdown)
        case "image": self.init("image", Self.images.contains(format) ? .image : .thumbnail)
        case "video": self.init("video", Self.videos.contains(format) ? .video : nil)
        case "audio": self.init("audio", .audio)
        case "text": self.init("text", .text)
        case _ where isUnknown && Self.textExtensions.contains(suffix): self.init("text", .text)
        case _ where type == "application/pdf": self.init("pdf", .pdf)
        case "application" where Self.texts.contains(format): self.init("text", .text)
        case _ where type.hasSuffix("+json") || type.hasSuffix("+xml"): self.init("text", .text)
        default:
            let known = Self.others.first { $0.words.contains { type.contains($0) } }
            // Files without an extension, such as `LICENSE` and `Makefile`, are usually text.
            self.init(known?.icon ?? "file", isUnknown && suffix.isEmpty ? .text : nil)
        }
    }
}
