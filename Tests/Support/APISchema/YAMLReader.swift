import Formats

/// Reads the part of YAML that `openapi.yaml` uses. All scalars become strings, and those that
/// span lines are cut short.
package enum YAMLReader {
    private typealias Line = (indent: Int, text: Substring)

    package static func read(_ text: String) -> JSONValue {
        let lines = text.split(separator: "\n").map { line -> Line in
            (line.prefix { $0 == " " }.count, line.drop { $0 == " " })
        }
        return self.block(lines.filter { !$0.text.hasPrefix("#") }[...])
    }

    private static func block(_ lines: ArraySlice<Line>) -> JSONValue {
        guard let first = lines.first else { return .null }
        if first.text.hasPrefix("[") || first.text.hasPrefix("{") {
            var text = lines.map(\.text).joined(separator: " ")[...]
            return self.flow(&text)
        }
        var (rest, elements, members) = (lines, [JSONValue](), [JSONValue.Member]())
        while let line = rest.popFirst() {
            let inner = rest.prefix { $0.indent > line.indent }
            rest.removeFirst(inner.count)
            if line.text.hasPrefix("- ") {
                elements.append(self.block([(line.indent + 2, line.text.dropFirst(2))] + inner))
                continue
            }
            let name = line.text.prefix { $0 != ":" }
            guard name != line.text else { return .text(name.filter { $0 != "\"" }) }
            let value = line.text.dropFirst(name.count + 2)
            let content = value.isEmpty ? inner : [(line.indent, value)] + inner
            members.append(.init(name.filter { $0 != "\"" }, self.block(content)))
        }
        return elements.isEmpty ? .object(members) : .array(elements)
    }

    private static func flow(_ text: inout Substring) -> JSONValue {
        guard let first = text.popFirst() else { return .null }
        guard "[{".contains(first) else {
            let isQuoted = "\"'".contains(first)
            let word = text.prefix { isQuoted ? $0 != first : !",:]}".contains($0) }
            text = text.dropFirst(word.count + (isQuoted ? 1 : 0))
            return .text(isQuoted ? String(word) : "\(first)\(word)")
        }
        var values: [JSONValue] = []
        while let next = text.first, !"]}".contains(next) {
            if " ,:".contains(next) { text.removeFirst() } else { values.append(self.flow(&text)) }
        }
        text = text.dropFirst()
        guard first == "{" else { return .array(values) }
        let starts = stride(from: 0, to: values.count - 1, by: 2)
        return .object(starts.map { .init(values[$0].text ?? "", values[$0 + 1]) })
    }
}
