import Catalog
import Formats
import DriveAccess
import Gateway
import Primitives

/// What a link shows: a folder as a list, or one file.
extension LinkPage {
    /// The beginning of a text file.
    struct Text {
        let content: String
        let isWhole: Bool

        /// Reads UTF-8, UTF-16 with its mark, and Latin-1 otherwise. Nil if the bytes are no text.
        init?(_ bytes: [UInt8], isWhole: Bool) {
            self.isWhole = isWhole
            let marks: [(bytes: [UInt8], high: Int)] = [([0xff, 0xfe], 1), ([0xfe, 0xff], 0)]
            if let mark = marks.first(where: { bytes.starts(with: $0.bytes) }) {
                let units = stride(from: 2, to: bytes.count - 1, by: 2).map { at in
                    UInt16(bytes[at + mark.high]) << 8 | UInt16(bytes[at + 1 - mark.high])
                }
                self.content = String(decoding: units, as: UTF16.self)
                return
            }
            guard !bytes.contains(0) else { return nil }
            // The end may be in the middle of a character.
            let lengths = isWhole ? 0...0 : 0...3
            let text = lengths.lazy.compactMap {
                String(validating: bytes.dropLast($0), as: UTF8.self)
            }.first
            var scalars = String.UnicodeScalarView()
            if text == nil { scalars.append(contentsOf: bytes.map { Unicode.Scalar($0) }) }
            self.content = text ?? String(scalars)
        }
    }

    /// The browser holds the whole document.
    private static let documentLimitBytes: UInt64 = 200_000_000

    /// - Parameters:
    ///   - hasThumbnails: false if each look at a file counts as a download.
    ///   - takesFiles: whether the page has a form to send files to the folder.
    func folder(
        _ page: FolderPage, at address: String, hasThumbnails: Bool, takesFiles: Bool
    ) -> [UInt8] {
        let children =
            page.children.filter(\.isFolder) + page.children.filter { !$0.isFolder }
        let lines = children.map { child in
            let name = String(decoding: PercentCoding.encode(child.name.utf8), as: UTF8.self)
            let place = "\(address)/\(name)"
            return """
                <li>\(Self.thumbnail(of: child, at: hasThumbnails ? place : nil))\
                <a href="\(place)">\(Self.visible(child.name.description))</a>\
                \(Self.date(child.modified))<span>\(Self.size(child.bytes))</span></li>
                """
        }
        let rest =
            page.hasMore
            ? "<p class=\"hint\">There are more files. Open the folder with an account.</p>" : ""
        let list =
            lines.isEmpty
            ? "<div class=\"message\">\(Self.icon("folder"))<p>This folder is empty.</p></div>"
            : "<ul class=\"files\">\n\(lines.joined(separator: "\n"))\n</ul>"
        return self.page(
            "<div class=\"listing\">\(list)\(rest)</div>\n\(takesFiles ? Self.form : "")",
            details: [Self.size(page.folder.item.bytes)],
            action: lines.isEmpty ? "" : Self.button("Download all", "\(address)?archive"))
    }

    /// - Parameters:
    ///   - view: how to show it. Nil: not at all, because it can't be, or because each look counts as a download.
    ///   - text: for a file that is shown as a text.
    func file(_ item: Item, at address: String, view: FileKind.View?, text: Text?) -> [UInt8] {
        let source = "\(address)?show"
        let name = Self.visible(item.name.description)
        let preview: String
        switch view {
        case .image: preview = "<img src=\"\(source)\" alt=\"\(name)\">"
        case .video: preview = "<video src=\"\(source)\" controls playsinline></video>"
        case .audio: preview = "<audio src=\"\(source)\" controls></audio>"
        case .pdf where item.bytes <= Self.documentLimitBytes:
            preview = Self.noPreview(of: item, attributes: " data-pdf=\"\(source)\"")
        case .markdown, .text:
            preview =
                text.map { Self.show($0, isMarkdown: view == .markdown) }
                ?? Self.noPreview(of: item)
        case .pdf, nil: preview = Self.noPreview(of: item)
        }
        return self.page(
            "<div class=\"preview\">\(preview)</div>",
            details: [Self.size(item.bytes), Self.date(item.modified)],
            action: Self.button("Download", "\(address)?download"))
    }

    private static func noPreview(of item: Item, attributes: String = "") -> String {
        """
        <div class="message"\(attributes)>\(self.icon(FileKind(of: item).icon))\
        <p>Download the file to open it.</p></div>
        """
    }

    private static func show(_ text: Text, isMarkdown: Bool) -> String {
        let type = isMarkdown && text.isWhole ? " data-markdown" : ""
        let rest = "<p class=\"hint\">The file is longer. Download it to read on.</p>"
        // HTML ignores a line break at the beginning.
        return "<pre\(type)>\n\(text.content.escapedForXML)</pre>\(text.isWhole ? "" : rest)"
    }

    private static func button(_ text: String, _ address: String) -> String {
        "<a class=\"button primary\" href=\"\(address)\">\(self.icon("download"))\(text)</a>"
    }

    /// - Parameter address: nil: the icon alone.
    private static func thumbnail(of item: Item, at address: String?) -> String {
        let icon = self.icon(FileKind(of: item).icon)
        guard let address, item.mayHaveThumbnail, item.bytes > 0 else {
            return "<span class=\"picture\">\(icon)</span>"
        }
        // The tag is another one after each change, so browsers may keep the picture.
        let source = "\(address)?picture=\(item.tag)"
        return """
            <span class="picture">\(icon)<img class="picture" src="\(source)" alt="" loading="lazy"></span>
            """
    }

    /// The day in UTC. The script knows the time zone.
    private static func date(_ time: Timestamp) -> String {
        let months = [
            "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
        ]
        let day = CalendarTime(time)
        return """
            <time datetime="\(ISOTime.text(time))">\(day.day) \(months[day.month - 1]) \(day.year)</time>
            """
    }

    /// As `core/format.js` writes it.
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
