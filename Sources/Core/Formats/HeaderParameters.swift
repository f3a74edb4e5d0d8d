import Primitives

/// A header value with its parameters (RFC 9110 §5.6.6), as browsers write them in forms: inside a
/// quoted value, a quote is `%22` or `\"`.
public struct HeaderParameters {
    /// The value before the first parameter, in lower case.
    let value: String
    private var parameters: [(name: String, value: String)] = []

    public init(_ text: String) {
        var rest = Substring(text).utf8
        self.value = Self.trimmed(Self.takePiece(of: &rest)).lowercased()
        while !rest.isEmpty {
            let piece = Self.takePiece(of: &rest)
            guard let equals = piece.utf8.firstIndex(of: UInt8(ascii: "=")) else { continue }
            let name = Self.trimmed(piece[..<equals]).lowercased()
            let value = Self.trimmed(piece[piece.utf8.index(after: equals)...])
            self.parameters.append((name, Self.unquoted(value)))
        }
    }

    /// Returns the value of a parameter, given its name in lower case.
    public subscript(_ name: String) -> String? {
        self.parameters.first { $0.name == name }?.value
    }

    /// Removes and returns the text before the next semicolon outside quotes.
    private static func takePiece(of rest: inout Substring.UTF8View) -> Substring {
        var isQuoted = false
        var isEscaped = false
        var end = rest.endIndex
        for index in rest.indices {
            let byte = rest[index]
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\\"), isQuoted {
                isEscaped = true
            } else if byte == UInt8(ascii: "\"") {
                isQuoted.toggle()
            } else if byte == UInt8(ascii: ";"), !isQuoted {
                end = index
                break
            }
        }
        let piece = Substring(rest[..<end])
        rest = end == rest.endIndex ? rest[end...] : rest[rest.index(after: end)...]
        return piece
    }

    static func trimmed(_ text: Substring) -> Substring {
        text.trimming { $0 == " " || $0 == "\t" }
    }

    private static func unquoted(_ text: Substring) -> String {
        guard text.utf8.count >= 2, text.first == "\"", text.last == "\"" else {
            return String(text)
        }
        var plain = ""
        var isEscaped = false
        for character in text.dropFirst().dropLast() {
            if character == "\\", !isEscaped {
                isEscaped = true
            } else {
                // Old browsers on Windows send a path, which keeps its backslashes.
                if isEscaped, character != "\"", character != "\\" { plain.append("\\") }
                plain.append(character)
                isEscaped = false
            }
        }
        return plain.replacing("%22", with: "\"")
    }
}
