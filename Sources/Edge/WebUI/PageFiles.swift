import CPage
import Cryptography
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The files of the web page, from the binary.
enum PageFiles {
    struct File: Sendable {
        let type: String
        let plain: Content
        /// Nil if that isn't smaller.
        let compressed: Content?
    }

    /// A file in one content coding.
    struct Content: Sendable {
        let bytes: [UInt8]
        let tag: ETag
        var coding: String?

        /// The hash names the file: each coding must have a tag of its own (RFC 9110 §8.8.3).
        init?(_ bytes: [UInt8], hash: String, coding: String? = nil) {
            guard let tag = ETag(coding.map { "\(hash)-\($0)" } ?? hash) else { return nil }
            (self.bytes, self.tag, self.coding) = (bytes, tag, coding)
        }
    }

    /// The style sheets of the main page, in their order.
    private static let styleNames = ["page.css", "forms.css", "lists.css", "uploads.css"]

    /// Browsers get few files: the modules of a page are joined here (`PageScript`), and so are the style sheets.
    private static let texts: [String: String] = {
        var texts: [String: String] = [:]
        var next = pageFiles()
        while let file = next?.pointee, let path = file.path, let text = file.text {
            texts[String(cString: path)] = String(cString: text)
            next = next?.successor()
        }
        let modules = texts.filter { $0.key.hasByteSuffix(".js") }
        var others = texts.filter { !$0.key.hasByteSuffix(".js") }
        others["styles.css"] = Self.styleNames.map { texts[$0] ?? "" }.joined(separator: "\n")
        return ["early.js", "main.js", "link.js"].reduce(into: others) { texts, start in
            let restName = "rest-of-\(start)"
            let script = PageScript(modules, start: start, restName: restName)
            texts[start] = script.first
            if !script.rest.isEmpty { texts[restName] = script.rest }
        }
    }()

    /// The icons that pages behind links use, as symbols. They are those of the main page's document.
    static let icons: String = {
        let names = [
            "holdfast", "folder", "file", "document", "text", "table", "image", "video", "audio",
            "archive", "upload", "download", "check", "close", "chevron-right", "warning", "link",
        ]
        let symbols = (Self.texts["index.html"] ?? "").split(separator: "\n").filter { line in
            names.contains { line.hasPrefix("<symbol id=\"\($0)\"") }
        }
        return "<svg id=\"icons\" hidden>\(symbols.joined())</svg>"
    }()

    /// Names all files together. The document asks for the others below this folder, so browsers may keep them for good.
    static let folder: String = {
        let all = Self.texts.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] }
        return "v-\(Hex.encode(SHA256.hash(Array(all.joined(separator: "\0").utf8)).prefix(8)))"
    }()

    /// By their paths below `/ui/`.
    static let all: [String: File] = {
        var files: [String: File] = [:]
        for (name, text) in Self.texts {
            let isDocument = name == "index.html"
            let bytes = Array((isDocument ? Self.document(text) : text).utf8)
            let hash = Hex.encode(SHA256.hash(bytes).prefix(8))
            guard let plain = Content(bytes, hash: hash) else {
                brokenInvariant("a hash in hexadecimal is no entity tag")
            }
            files[name] = File(
                type: Self.type(of: name), plain: plain,
                compressed: Gzip.compress(bytes, with: .most).flatMap {
                    Content($0, hash: hash, coding: "gzip")
                }
            )
        }
        return files
    }()

    private static func document(_ text: String) -> String {
        ["href", "src"].reduce(text) { text, name in
            text.split(separator: " \(name)=\"", omittingEmptySubsequences: false)
                .joined(separator: " \(name)=\"\(Self.folder)/")
        }
    }

    /// Not by the system's table, so that the web app works without one.
    private static func type(of name: String) -> String {
        switch name.fileExtension {
        case "html": "text/html; charset=utf-8"
        case "css": "text/css; charset=utf-8"
        case "js": "text/javascript; charset=utf-8"
        case "svg": "image/svg+xml"
        default: "application/octet-stream"
        }
    }
}
