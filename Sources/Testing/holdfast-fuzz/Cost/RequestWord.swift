import RequestSamples

/// A name or a value in the text of a `SampleRequest`, or a part of one between punctuation.
struct RequestWord {
    enum Syntax { case target, header, json, xml, other }

    /// A part of the request that can be repeated, such as a parameter or an element.
    struct Item {
        let range: Range<Int>
        let separator: String
    }

    private static let isPunctuation = (0...255).map {
        " /?&=,;:\"<>()[]{}*`\r\n\\".utf8.contains($0)
    }

    let range: Range<Int>
    let syntax: Syntax
    /// The range of the target, header line or body.
    let section: Range<Int>
    let isName: Bool

    static func all(in text: [UInt8]) -> [RequestWord] {
        let headEnd = text.offset(of: "||") ?? text.count
        var words: [RequestWord] = []
        var (start, syntax) = (sample(text.offset(of: " ")) + 1, Syntax.target)
        while start < headEnd {
            let end = text.offset(of: "|", from: start) ?? headEnd
            if text[start] != UInt8(ascii: "@") { words += Self.all(in: text, start..<end, syntax) }
            (start, syntax) = (end + 1, .header)
        }
        guard headEnd + 2 < text.count else { return words }
        let syntaxes: [UInt8: Syntax] = [UInt8(ascii: "{"): .json, UInt8(ascii: "<"): .xml]
        return words
            + Self.all(in: text, (headEnd + 2)..<text.count, syntaxes[text[headEnd + 2]] ?? .other)
    }

    private static func all(in text: [UInt8], _ section: Range<Int>, _ syntax: Syntax)
        -> [RequestWord]
    {
        text[section].split { Self.isPunctuation[Int($0)] }.compactMap { word in
            let (before, after) = (text[(word.startIndex - 2)...], text[word.endIndex...])
            let isName =
                switch syntax {
                case .header: word.startIndex == section.lowerBound
                case .json: after.starts(with: "\":".utf8)
                case .xml: text[word.startIndex - 1] == UInt8(ascii: "<")
                case .target, .other: after.first == UInt8(ascii: "=")
                }
            if syntax == .xml, before.starts(with: "</".utf8) { return nil }
            return RequestWord(
                range: word.indices, syntax: syntax, section: section, isName: isName)
        }
    }

    /// Returns the items that contain the word.
    func items(in text: [UInt8]) -> [Item] {
        func item(between ends: String, _ separator: String) -> Item {
            let start = text[self.section.lowerBound..<self.range.lowerBound].lastIndex(
                where: ends.utf8.contains)
            let end = text[self.range.upperBound..<self.section.upperBound].firstIndex(
                where: ends.utf8.contains)
            return Item(
                range: (start.map { $0 + 1 } ?? self.section.lowerBound)..<(end
                    ?? self.section.upperBound), separator: separator)
        }
        switch self.syntax {
        case .target:
            return [
                item(between: "?&", "&"), item(between: "/?=&", "/"), item(between: "/=&,", ","),
            ]
        case .header:
            return [item(between: "", "|"), item(between: " ,=", ","), item(between: " ;", ";")]
                + self.nestedItems(in: text)
        case .json: return [item(between: "{[,]}", ",")] + self.nestedItems(in: text)
        case .xml: return [item(between: "< >", " ")] + self.nestedItems(in: text)
        case .other:
            let starts = self.section.filter { text.offset(of: "--b", from: $0) == $0 }
            let parts = zip(starts, starts.dropFirst()).map { Item(range: $0..<$1, separator: "") }
            return [item(between: "&\n", "&"), item(between: "\n", "\n")]
                + parts.filter { $0.range.overlaps(self.range) } + self.nestedItems(in: text)
        }
    }

    /// Returns the elements or brackets around the word, except the outermost of a document.
    private func nestedItems(in text: [UInt8]) -> [Item] {
        var (items, open) = ([Item](), [Int]())
        let isXML = self.syntax == .xml
        for offset in self.section {
            func isAt(_ words: String...) -> Bool {
                words.contains { text[offset...].starts(with: $0.utf8) }
            }
            guard Self.isPunctuation[Int(text[offset])] else { continue }
            if isXML ? isAt("</", "/>") : isAt("}", "]", ")"), let start = open.popLast() {
                let end = (isXML ? text.offset(of: ">", from: offset) : nil) ?? offset
                guard start > self.section.lowerBound, (start..<end).overlaps(self.range) else {
                    continue
                }
                items.append(
                    Item(range: start..<(end + 1), separator: isXML || isAt(")") ? "" : ","))
            } else if isXML ? isAt("<") : isAt("{", "[", "(") {
                open.append(offset)
            }
        }
        return items
    }
}
