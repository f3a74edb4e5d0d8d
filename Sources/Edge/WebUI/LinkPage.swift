import Formats
import Primitives

/// The page behind a link. It is plain HTML with the styles and icons of the main page, and works without scripts.
/// `link.js` adds to it what only a script can do.
struct LinkPage {
    /// A folder above what the page shows.
    struct Folder {
        let name: String
        let address: String
    }

    let title: String
    /// Such as "Shared by ada".
    var origin: String?
    /// From the link's item down.
    var folders: [Folder] = []

    /// Text as HTML shows it. Names of files can have characters that reverse the text behind them, so that a program could
    /// look like a picture; those get a mark.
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

    /// A name that nobody could see or click gets a mark, as on the page for users with an account.
    static func visible(_ name: String) -> String {
        InvisibleText.matches(name) ? "␣" : self.escape(name)
    }

    static func icon(_ name: String) -> String {
        """
        <svg class="icon icon-\(name)" viewBox="0 0 24 24" aria-hidden="true"><use href="#\(name)"/></svg>
        """
    }

    private func document(_ body: String) -> [UInt8] {
        let files = "/ui/\(PageFiles.folder)"
        return Array(
            """
            <!doctype html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>\(Self.visible(self.title))</title>
            <link rel="icon" href="\(files)/favicon.svg" type="image/svg+xml">
            <link rel="stylesheet" href="\(files)/page.css">
            <link rel="stylesheet" href="\(files)/lists.css">
            <link rel="stylesheet" href="\(files)/link.css">
            <script type="module" src="\(files)/link.js"></script>
            </head>
            <body>
            \(PageFiles.icons)
            \(body)
            </body>
            </html>

            """.utf8)
    }

    /// - Parameters:
    ///   - details: about the title, as HTML.
    ///   - action: what to do with all of it, as HTML.
    func page(_ content: String, details: [String] = [], action: String = "") -> [UInt8] {
        let folders = self.folders.map {
            "<li><a href=\"\($0.address)\">\(Self.visible($0.name))</a>\(Self.icon("chevron-right"))</li>"
        }
        let path =
            folders.isEmpty
            ? "" : "<nav class=\"crumbs\" aria-label=\"Folders\"><ol>\(folders.joined())</ol></nav>"
        let origin = self.origin.map { [Self.escape($0)] } ?? []
        return self.document(
            """
            <div class="link-page">
            <header class="logo">\(Self.icon("holdfast"))Holdfast</header>
            <main class="card">
            <div class="title">
            <div>\(path)
            <h1>\(Self.visible(self.title))</h1>
            <p class="hint">\((origin + details).joined(separator: " · "))</p>
            </div>
            \(action)
            </div>
            \(content)
            </main>
            </div>
            """)
    }

    func message(_ text: String, icon: String = "warning") -> [UInt8] {
        self.document(
            """
            <main class="message whole">
            \(Self.icon(icon))
            <h1>\(Self.escape(self.title))</h1>
            <p>\(Self.escape(text))\(text.hasByteSuffix(".") ? "" : ".")</p>
            </main>
            """)
    }

    func passwordForm(isWrong: Bool) -> [UInt8] {
        self.document(
            """
            <main class="sign-in">
            <div class="card">
            \(Self.icon("holdfast"))
            <h1>Holdfast</h1>
            <form method="post">
            <p>This link needs a password. The user who sent the link knows it.</p>
            <label>Password <input name="password" type="password" required autofocus></label>
            <p class="problem" role="alert">\(isWrong ? "The password is wrong." : "")</p>
            <button class="button primary">Open</button>
            </form>
            </div>
            </main>
            """)
    }

    // MARK: Sending files

    static let form = """
        <form class="send" method="post" enctype="multipart/form-data">
        <label class="drop">\(Self.icon("upload"))<span>Drop files here, or choose some</span>
        <input name="file" type="file" multiple required></label>
        <button class="button primary">Send</button>
        </form>
        """

    func uploadForm() -> [UInt8] {
        self.page(
            """
            \(Self.form)
            <p class="hint">Nobody who has this link can see what others have sent.</p>
            """)
    }

    func received(_ names: [String], at address: String) -> [UInt8] {
        let list = names.map { "<li>\(Self.icon("check"))<span>\(Self.visible($0))</span></li>" }
        let text = names.isEmpty ? "No file was chosen." : "Thank you. These files have arrived:"
        return self.page(
            """
            <p class="arrived" role="status">\(text)</p>
            <ul class="files">\(list.joined(separator: "\n"))</ul>
            <a class="button" href="\(address)">Send more</a>
            """)
    }
}
