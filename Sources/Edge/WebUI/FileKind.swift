import Catalog
import ObjectAccess
import Primitives

/// What kind of file something is: its icon, and how a page behind a link shows it. The main page decides the same in
/// `files/kinds.js`.
struct FileKind {
    enum View { case image, video, audio, pdf, markdown, text }

    let icon: String
    /// Nil: browsers can only download it.
    var view: View?

    private static let images: Set<Substring> = [
        "png", "jpeg", "gif", "webp", "avif", "svg+xml", "bmp", "vnd.microsoft.icon",
    ]
    private static let videos: Set<Substring> = ["mp4", "webm", "ogg", "quicktime"]
    private static let texts: Set<Substring> = [
        "json", "xml", "javascript", "x-sh", "yaml", "toml", "sql", "x-yaml",
    ]
    /// Names that the server knows no media type for, but that hold text.
    private static let textEndings: Set<String> = [
        "log", "ini", "conf", "cfg", "toml", "yml", "yaml", "swift", "py", "rs", "go", "c", "h",
        "cpp", "ts", "sh", "sql", "env", "diff", "patch",
    ]
    /// What a media type contains, and the icon.
    private static let others: [(words: [String], icon: String)] = [
        (["zip", "x-tar", "compressed", "x-7z", "x-rar", "x-bzip", "x-xz", "zstd"], "archive"),
        (["spreadsheet", "ms-excel"], "table"),
        (["msword", "officedocument", "opendocument", "rtf", "epub"], "document"),
    ]

    private init(_ icon: String, _ view: View? = nil) {
        self.icon = icon
        self.view = view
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
        let ending = name.fileExtension ?? ""
        let isUnknown = type.isEmpty || type == "application/octet-stream"
        switch family {
        case _ where ["md", "markdown"].contains(ending) || type == "text/markdown":
            self.init("text", .markdown)
        case "image": self.init("image", Self.images.contains(format) ? .image : nil)
        case "video": self.init("video", Self.videos.contains(format) ? .video : nil)
        case "audio": self.init("audio", .audio)
        case "text": self.init("text", .text)
        case _ where isUnknown && Self.textEndings.contains(ending): self.init("text", .text)
        case _ where type == "application/pdf": self.init("document", .pdf)
        case "application" where Self.texts.contains(format): self.init("text", .text)
        case _ where type.hasSuffix("+json") || type.hasSuffix("+xml"): self.init("text", .text)
        default:
            let known = Self.others.first { $0.words.contains { type.contains($0) } }
            // `LICENSE` and `Makefile` hold text, as most names without an ending do.
            self.init(known?.icon ?? "file", isUnknown && ending.isEmpty ? .text : nil)
        }
    }
}
