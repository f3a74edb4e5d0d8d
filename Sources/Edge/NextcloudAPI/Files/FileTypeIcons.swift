import Gateway
import HTTPSyntax
import Primitives
import WebApp

/// Serves the web app's icons for file types to the desktop client's main window.
enum FileTypeIcons {
    private static let prefix = Array("/index.php/apps/theming/img/core/filetypes/".utf8)
    /// The types that have another name in the web app.
    private static let aliases = [
        "application-pdf": "pdf", "x-office-document": "document", "x-office-drawing": "image",
        "x-office-presentation": "slides", "x-office-spreadsheet": "sheet",
    ]
    private static let symbols: [Substring] = (WebApp.files["index.html"] ?? "")
        .splitBytes(separator: "\n").filter { $0.hasPrefix("<symbol id=\"type-") }

    static func isRequested(by head: RequestHead) -> Bool { head.path.starts(with: Self.prefix) }

    /// Responds with the icon of a plain file if the type is unknown.
    static func serve(_ exchange: APIExchange) async {
        let file = String(repairing: exchange.head.path.dropFirst(Self.prefix.count))
        let name = String(file.dropLast(".svg".count))
        let image = Self.image(named: Self.aliases[name] ?? name) ?? Self.image(named: "file") ?? ""
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", "image/svg+xml")
        headers.addChecked("Cache-Control", "max-age=86400")
        await exchange.respond(.ok, headers, body: Array(image.utf8))
    }

    /// Turns a symbol into a document. The client recognizes one only if it begins with `<svg`.
    private static func image(named name: String) -> String? {
        let start = "<symbol id=\"type-\(name)\""
        guard let symbol = Self.symbols.first(where: { $0.hasPrefix(start) }) else { return nil }
        let rest: Substring = symbol.dropFirst(start.count).dropLast("</symbol>".count)
        return """
            <svg xmlns="http://www.w3.org/2000/svg" fill="none" stroke="#fff" stroke-width="1.8"
             stroke-linecap="round" stroke-linejoin="round"\(rest)</svg>
            """
    }
}
