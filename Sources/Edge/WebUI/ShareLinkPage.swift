import Catalog
import Formats
import Gateway
import Primitives

/// Renders the HTML of a share link, with the web app's styles and icons. The page works without
/// JavaScript; `link.js` enhances it.
struct ShareLinkPage {
    /// A breadcrumb.
    struct Folder {
        let name: String
        let url: String
    }

    let title: String
    let brand: PageBrand
    /// The display name of the link's creator.
    var sender: String?
    var verb = "Shared"
    var expires: Timestamp?
    /// The breadcrumbs, starting at the shared item.
    var folders: [Folder] = []
    /// The visitor's download origin, which `link.js` uses if it passes a probe.
    var cacheOrigin: String?
    /// The absolute URL of an image for previews in chats.
    var image: String?
    /// Whether `link.js` offers to edit text files.
    var isEditable = false

    private var origin: String? { self.sender.map { "\(self.verb) by \($0)" } }

    /// Escapes text for HTML, and replaces bidirectional control characters, which could disguise
    /// an executable as an image.
    static func escape(_ text: String) -> String {
        var escaped = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "&": escaped += "&amp;"
            case "<": escaped += "&lt;"
            case ">": escaped += "&gt;"
            case "\"": escaped += "&quot;"
            case "\u{202a}"..."\u{202e}", "\u{2066}"..."\u{2069}": escaped += "\u{fffd}"
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }

    /// Escapes a name. An invisible name becomes a placeholder, as in the web app.
    static func visible(_ name: String) -> String {
        InvisibleText.matches(name) ? "␣" : self.escape(name)
    }

    static func icon(_ name: String) -> String {
        """
        <svg class="icon icon-\(name)" viewBox="0 0 24 24" aria-hidden="true">\
        <use href="#\(name)"/></svg>
        """
    }

    private func document(_ body: String) -> [UInt8] {
        let files = "/ui/\(StaticAssets.version)"
        let preview: [(name: String, value: String?)] = [
            ("site_name", self.brand.name), ("title", self.title), ("description", self.origin),
            ("image", self.image),
        ]
        let openGraph = preview.compactMap { name, value in
            value.map { "<meta property=\"og:\(name)\" content=\"\(Self.escape($0))\">" }
        }
        return Array(
            """
            <!doctype html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <meta name="robots" content="noindex, nofollow">
            \(openGraph.joined(separator: "\n"))
            <title>\(Self.visible(self.title))</title>
            \(self.brand.links)
            <link rel="stylesheet" href="\(files)/link.css">
            <script type="module" src="\(files)/link.js"></script>
            </head>
            <body>
            \(StaticAssets.icons)
            \(body)
            </body>
            </html>

            """.utf8)
    }

    /// Renders the layout around `content`.
    ///
    /// - Parameters:
    ///   - details: HTML fragments for the subtitle.
    ///   - action: The HTML of the primary button.
    ///   - cover: The URL of a photo for the heading.
    func page(
        _ content: String, details: [String] = [], action: String = "", cover: String? = nil
    ) -> [UInt8] {
        let separator = Self.icon("chevron-right")
        let folders = self.folders.map {
            "<li><a href=\"\($0.url)\">\(Self.visible($0.name))</a>\(separator)</li>"
        }
        let list = "<ol>\(folders.joined())</ol>"
        let path =
            folders.isEmpty ? "" : "<nav class=\"breadcrumbs\" aria-label=\"Folders\">\(list)</nav>"
        let initials = (self.sender ?? "").split(separator: " ").prefix(2).compactMap(\.first)
        let expiry = self.expires.map { ["Expires \(Self.date($0))"] } ?? []
        let photo = cover.map { "<img class=\"cover\" src=\"\(Self.escape($0))\" alt=\"\">" }
        return self.framed(
            """
            <main>
            <div class="title">
            <div class="words">
            <p class="sender"><span aria-hidden="true">\(Self.escape(String(initials)))</span>\
            \(Self.escape(self.origin ?? ""))</p>\(path)
            <h1>\(Self.visible(self.title))</h1>
            <p>\((details + expiry).joined(separator: " · "))</p>
            \(action)
            </div>\(photo ?? "")
            </div>
            \(content)
            </main>
            """)
    }

    private func framed(_ main: String) -> [UInt8] {
        let cache = self.cacheOrigin.map { " data-cache-node=\"\(Self.escape($0))\"" } ?? ""
        return self.document(
            """
            <div class="link-page"\(cache)\(self.isEditable ? " data-editable" : "")>
            <header>\(self.brand.heading("b"))<a class="button quiet" href="/ui/">Sign in</a>
            </header>
            \(main)
            <footer>\(Self.icon("holdfast"))Shared with Holdfast</footer>
            </div>
            """)
    }

    func message(_ text: String, icon: String = "warning", action: String = "") -> [UInt8] {
        self.framed(
            """
            <main class="message">
            \(Self.icon(icon))
            <h1>\(Self.escape(self.title))</h1>
            <p>\(Self.escape(text))\(text.hasByteSuffix(".") ? "" : ".")</p>\(action)
            </main>
            """)
    }

    func passwordForm(isWrong: Bool) -> [UInt8] {
        self.document(
            """
            <main class="sign-in">
            <div class="card">
            \(self.brand.heading("h1"))
            <form method="post">
            <p>This link is password protected. Enter the password to continue.</p>
            <label>Password <input name="password" type="password" required autofocus></label>
            <p class="problem" role="alert">\(isWrong ? "Incorrect password." : "")</p>
            <button class="button primary">Continue</button>
            </form>
            </div>
            </main>
            """)
    }

    // MARK: Uploads

    /// Renders an upload form. The sender's name must precede the files, which are streamed.
    static func form(at url: String, asksForName: Bool) -> String {
        let name = """
            <label>Your name
            <input name="sender" type="text" autocomplete="name" maxlength="50" required>
            </label>
            """
        return """
            <form class="upload-form" action="\(url)" method="post" enctype="multipart/form-data">
            \(asksForName ? name : "")
            <label class="drop">\(Self.icon("upload"))\
            <span>Drop files here, or click to browse</span>
            <input name="file" type="file" multiple required></label>
            <button class="button primary">Upload</button>
            </form>
            """
    }

    func fileRequest(at url: String) -> [UInt8] {
        self.page(
            """
            \(Self.form(at: url, asksForName: true))
            <p class="hint">Others with this link can't see your name or your files.</p>
            """)
    }

    func received(_ names: [String], blockedBy verdicts: [ScanVerdict?], at url: String) -> [UInt8]
    {
        let list = zip(names, verdicts).map { name, verdict -> String in
            let reason = verdict.map {
                "<small class=\"blocked\">\(Self.escape($0.explanationForSender))</small>"
            }
            let icon = Self.icon(verdict == nil ? "check" : "warning")
            return "<li>\(icon)<span>\(Self.visible(name))</span>\(reason ?? "")</li>"
        }
        let text = names.isEmpty ? "No files were selected." : "Finished uploading:"
        return self.page(
            """
            <p class="uploaded" role="status">\(text)</p>
            <ul class="files">\(list.joined(separator: "\n"))</ul>
            <a class="button" href="\(url)">Upload more files</a>
            """)
    }
}
