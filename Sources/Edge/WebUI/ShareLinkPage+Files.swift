import Catalog
import DriveAccess
import Formats
import Gateway
import ObjectAccess
import Primitives

/// Folder listings and file previews.
extension ShareLinkPage {
    /// The decoded beginning of a text file.
    struct Text {
        private static let maxBytes = 256 << 10

        let content: String
        let isComplete: Bool
        /// The encoding and its source, for `link.js`.
        let attributes: String

        init(_ text: DecodedText, of file: Item) {
            var end = min(text.utf8.count, Self.maxBytes)
            while end < text.utf8.count, UTF8.isContinuation(text.utf8[end]) { end -= 1 }
            self.content = String(validating: text.utf8[..<end], as: UTF8.self) ?? ""
            self.isComplete = end == text.utf8.count && file.bytes <= UInt64(PlainText.maxBytes)
            self.attributes =
                "data-encoding=\"\(text.encoding.name)\" data-source=\"\(text.source.rawValue)\""
        }
    }

    /// Renders one page of a folder. `link.js` reads all pages into the web app's list.
    ///
    /// - Parameters:
    ///   - hasPreviews: `false` if the link has a download limit, which previews would bypass.
    ///   - acceptsUploads: Whether to include an upload form.
    func folder(
        _ page: FolderPage, at url: String, hasPreviews: Bool, acceptsUploads: Bool
    ) -> [UInt8] {
        let children =
            page.children.filter(\.isFolder) + page.children.filter { !$0.isFolder }
        let lines = children.map { child in
            let childURL = ShareLinkRequest.url(of: child.name.utf8, in: url)
            let thumbnail = hasPreviews ? Self.thumbnailURL(of: child, at: childURL, .small) : nil
            let image = thumbnail.map {
                "<img class=\"thumbnail\" src=\"\(Self.escape($0))\" alt=\"\" loading=\"lazy\">"
            }
            let type = child.isFolder ? "" : " data-type=\"\(Self.escape(child.mediaType ?? ""))\""
            let blocked = child.file?.scan?.blockingVerdict.map { " data-blocked=\"\($0.name)\"" }
            return """
                <li data-size="\(child.bytes)"\(type)\(blocked ?? "")>\
                <span class="thumbnail">\(Self.icon(of: child))\(image ?? "")</span>\
                <a href="\(childURL)">\(Self.visible(child.name.description))</a>\
                \(Self.date(child.modified))<span>\(Self.size(child.bytes))</span></li>
                """
        }
        let next = page.nextKey.map {
            """
            <a class="button" rel="next" href="\(url)?after=\(Base64.encodeForURL($0))">\
            Next page</a>
            """
        }
        let list =
            lines.isEmpty
            ? "<div class=\"message\">\(Self.icon("type-folder"))<p>This folder is empty.</p></div>"
            : "<ul class=\"files\">\n\(lines.joined(separator: "\n"))\n</ul>"
        let count = page.folder.item.sums.map { ["\($0.files) file\($0.files == 1 ? "" : "s")"] }
        return self.page(
            """
            <div class="listing" data-url="\(url)"\(hasPreviews ? " data-previews" : "")>
            \(list)\(next ?? "")</div>
            \(acceptsUploads ? Self.form(at: url, asksForName: false) : "")
            """,
            details: (count ?? []) + [Self.size(page.folder.item.bytes)],
            action: lines.isEmpty ? "" : Self.button("Download all", "\(url)?archive"),
            cover: hasPreviews ? Self.coverURL(of: page, at: url, .large) : nil)
    }

    /// Returns the URL of the thumbnail that stands for a folder, on its page and in chats: that of
    /// its first photo, or else its first video. Hidden and empty files don't count.
    static func coverURL(of page: FolderPage, at url: String, _ size: ThumbnailSize) -> String? {
        let files = page.children.filter {
            !$0.isFolder && $0.mayHaveThumbnail && $0.bytes > 0
                && $0.name.utf8.first != UInt8(ascii: ".")
        }
        let photo = files.first { $0.format.type == .image }
        guard let cover = photo ?? files.first(where: { $0.format.type == .video }) else {
            return nil
        }
        return self.thumbnailURL(
            of: cover, at: ShareLinkRequest.url(of: cover.name.utf8, in: url), size)
    }

    /// Renders the page of a file.
    ///
    /// - Parameters:
    ///   - view: The kind of preview, or `nil` if there is none or the link has a download limit.
    ///   - text: The content for a preview of text, Markdown or a table.
    func file(_ item: Item, at url: String, view: FileFormat.Viewer?, text: Text?) -> [UInt8] {
        let source = "\(url)?show"
        let name = Self.visible(item.name.description)
        let preview: String
        switch view {
        case .image: preview = "<img src=\"\(source)\" alt=\"\(name)\">"
        case .thumbnail, .pages:
            let pages = view == .pages ? " data-pages=\"\(url)\"" : ""
            preview =
                Self.thumbnailURL(of: item, at: url, .large).map {
                    "<img src=\"\(Self.escape($0))\" alt=\"\(name)\"\(pages)>"
                } ?? Self.noPreview(of: item)
        case .video: preview = "<video src=\"\(source)\" controls playsinline></video>"
        case .audio: preview = "<audio src=\"\(source)\" controls></audio>"
        case .pdf, .office:
            let office = view == .office ? " data-office" : ""
            let attributes = " data-pdf=\"\(url)\" data-size=\"\(item.bytes)\"\(office)"
            preview = Self.noPreview(of: item, attributes: attributes)
        case .mail:
            let attributes = " data-mail=\"\(url)\" data-size=\"\(item.bytes)\""
            preview = Self.noPreview(of: item, attributes: attributes)
        case .markdown, .table, .text:
            preview =
                text.map { Self.show($0, named: name, isMarkdown: view == .markdown) }
                ?? Self.noPreview(of: item)
        case nil: preview = Self.noPreview(of: item)
        }
        let encoding = text.map { "<div \($0.attributes)></div>" } ?? ""
        return self.page(
            "<div class=\"preview\">\(preview)</div>\(encoding)",
            details: [Self.size(item.bytes), Self.date(item.modified)],
            action: Self.button("Download", "\(url)?download"))
    }

    /// Renders the page of a file that virus scanning withholds.
    func file(_ item: Item, withheldFor verdict: ScanVerdict) -> [UInt8] {
        self.page(
            """
            <div class="preview"><div class="message">\(Self.icon(of: item))\
            <p>\(Self.escape(verdict.explanation)).</p></div></div>
            """,
            details: [Self.size(item.bytes), Self.date(item.modified)], action: "")
    }

    private static func icon(of item: Item) -> String {
        self.icon(item.isFolder ? "type-folder" : "type-\(item.format.icon)")
    }

    private static func noPreview(of item: Item, attributes: String = "") -> String {
        """
        <div class="message"\(attributes)>\(self.icon(of: item))\
        <p>No preview available. Download the file to view it.</p></div>
        """
    }

    /// - Parameter name: The file's name, already escaped.
    private static func show(_ text: Text, named name: String, isMarkdown: Bool) -> String {
        let plain = " data-name=\"\(name)\"" + (text.isComplete ? "" : " data-truncated")
        let type = isMarkdown && text.isComplete ? " data-markdown" : plain
        let rest = "<p class=\"hint\">Preview truncated. Download the file to see all of it.</p>"
        // HTML drops a newline directly after `<pre>`.
        return "<pre\(type)>\n\(text.content.escapedForXML)</pre>\(text.isComplete ? "" : rest)"
    }

    private static func button(_ text: String, _ url: String) -> String {
        "<a class=\"button primary\" href=\"\(url)\">\(self.icon("download"))\(text)</a>"
    }

    /// Returns the URL of an item's thumbnail, or `nil` if it can't have one.
    static func thumbnailURL(of item: Item, at url: String, _ size: ThumbnailSize) -> String? {
        guard item.mayHaveThumbnail, item.bytes > 0, item.file?.scan?.mayRead != false else {
            return nil
        }
        // The ETag in the URL changes with the content, so browsers may cache the thumbnail.
        return "\(url)?thumbnail=\(item.etag)&size=\(size.name)"
    }

    /// Renders the date in UTC. `link.js` converts it to the visitor's time zone.
    static func date(_ time: Timestamp) -> String {
        let months = [
            "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
        ]
        let day = CalendarTime(time)
        return """
            <time datetime="\(ISOTime.text(time))">\
            \(day.day) \(months[day.month - 1]) \(day.year)</time>
            """
    }

    /// Formats a size as `core/format.js` does.
    private static func size(_ bytes: UInt64) -> String {
        if bytes < 1_000 { return "\(bytes) B" }
        let units = ["KB", "MB", "GB", "TB", "PB"]
        var (value, unit) = (Double(bytes) / 1_000, 0)
        while value >= 999.5, unit < units.count - 1 {
            value /= 1_000
            unit += 1
        }
        let tenths = Int((value * 10).rounded())
        return value < 9.95
            ? "\(tenths / 10).\(tenths % 10) \(units[unit])"
            : "\(Int(value.rounded())) \(units[unit])"
    }
}
