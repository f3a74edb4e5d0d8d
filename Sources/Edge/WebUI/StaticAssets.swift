import Catalog
import Compression
import Cryptography
import Formats
import Gateway
import HTTPSyntax
import Primitives
import WebApp

/// The files of the web app, ready to serve: typed, hashed and compressed once, on first use.
enum StaticAssets {
    struct File: Sendable {
        let type: String
        let plain: Content
        /// The gzip encoding, or `nil` if it isn't smaller.
        let compressed: Content?
    }

    /// A file in one content coding.
    struct Content: Sendable {
        let bytes: [UInt8]
        let etag: ETag
        var coding: ContentCoding?

        /// Derives the ETag from the file's hash. Each coding needs its own (RFC 9110 §8.8.3).
        init?(_ bytes: [UInt8], hash: String, coding: ContentCoding? = nil) {
            guard let etag = ETag(hash + (coding?.etagSuffix ?? "")) else { return nil }
            (self.bytes, self.etag, self.coding) = (bytes, etag, coding)
        }
    }

    /// The SVG symbols for link pages, extracted from `index.html`.
    static let icons: String = {
        let symbols = (WebApp.files["index.html"] ?? "").splitBytes(separator: "\n").filter {
            $0.hasPrefix("<symbol ")
        }
        return "<svg id=\"icons\" hidden>\(symbols.joined())</svg>"
    }()

    /// A path segment with the hash of all files. URLs that contain it can be cached indefinitely.
    static let version: String = {
        let all = WebApp.files.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] }
        return "v-\(Hex.encode(SHA256.hash(Array(all.joined(separator: "\0").utf8)).prefix(8)))"
    }()

    /// All files by their names under `/ui/`.
    static let all: [String: File] = {
        var files: [String: File] = [:]
        for (name, text) in WebApp.files {
            let bytes =
                (name.fileExtension == "png" ? Base64.decode(text) : nil)
                ?? Array((name == "index.html" ? Self.versioningURLs(in: text) : text).utf8)
            files[name] = Self.file(name, bytes, level: 9)
        }
        return files
    }()

    /// Returns `index.html` with the branding, which saves the app a request, or `nil` without any.
    static func document(with brand: PageBrand) -> File? {
        guard brand.branding != Branding(), var html = Self.all["index.html"]?.plain.bytes,
            let end = html.firstRange(of: "</head>".utf8)
        else { return nil }
        let tag = """
            <meta name="brand" content="\(ShareLinkPage.escape(brand.branding.name))" \
            data-color="\(brand.color ?? "")" data-logo="\(brand.logoPath ?? "")">
            """
        html.insert(contentsOf: tag.utf8, at: end.lowerBound)
        return Self.file("index.html", html, level: 3)
    }

    private static func file(_ name: String, _ bytes: [UInt8], level: Int) -> File {
        let hash = Hex.encode(SHA256.hash(bytes).prefix(8))
        guard let plain = Content(bytes, hash: hash) else {
            brokenInvariant("a hexadecimal hash must be a valid ETag")
        }
        let gzip = StreamCompressor.compress(bytes, as: .gzip, level: level)
        return File(
            type: Self.type(of: name), plain: plain,
            compressed: gzip.count < bytes.count ? Content(gzip, hash: hash, coding: .gzip) : nil)
    }

    private static func versioningURLs(in html: String) -> String {
        ["href", "src"].reduce(html) { html, name in
            html.split(separator: " \(name)=\"", omittingEmptySubsequences: false)
                .joined(separator: " \(name)=\"\(Self.version)/")
        }
    }

    /// Returns the media type without consulting `/etc/mime.types`, which may be missing.
    private static func type(of name: String) -> String {
        switch name.fileExtension {
        case "html": "text/html; charset=utf-8"
        case "css": "text/css; charset=utf-8"
        case "js": "text/javascript; charset=utf-8"
        case "svg": "image/svg+xml"
        case "png": "image/png"
        case "json": "application/manifest+json"
        default: "text/plain; charset=utf-8"
        }
    }
}
