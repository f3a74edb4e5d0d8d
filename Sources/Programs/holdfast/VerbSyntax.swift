import Settings

/// The arguments of a verb, read from a synopsis such as `NAME [PATH] --to DIR [--yes]`.
///
/// Brackets make an operand or an option optional, and `…` lets it repeat. An option takes a value
/// if a placeholder follows it, as in `--to DIR`. `[OPTIONS]` declares nothing.
struct VerbSyntax: Sendable {
    private(set) var options: [(name: String, kind: OptionParser.Kind, isRequired: Bool)] = []
    private(set) var requiredOperands: [String] = []
    private(set) var maxOperands = 0

    init(_ synopsis: String) {
        var words = synopsis.split(separator: " ").filter { $0 != "[OPTIONS]" }[...]
        while let word = words.popFirst() {
            let name = String(word.filter { !"[]…".contains($0) })
            let isRequired = word.first != "["
            if name.hasPrefix("--") {
                // An option is a flag if its own bracket closes, as in `[--yes]`, or if it is
                // followed by another option, an optional argument, or nothing.
                let isFlag = word.last == "]" || "[-".contains(words.first?.first ?? "[")
                let value = isFlag ? nil : words.popFirst()
                let kind: OptionParser.Kind = value.map { $0.last == "…" ? .list : .value } ?? .flag
                self.options.append((String(name.dropFirst(2)), kind, isRequired))
            } else {
                if isRequired { self.requiredOperands.append(name) }
                self.maxOperands = word.contains("…") ? .max : self.maxOperands + 1
            }
        }
    }

    /// Returns the synopsis of optional options that take a value.
    static func synopsis(values: [String]) -> String {
        values.map { "[--\($0) VALUE]" }.joined(separator: " ")
    }

    var requiredOptions: [String] { self.options.filter(\.isRequired).map(\.name) }

    func accepts(_ option: String) -> Bool { self.options.contains { $0.name == option } }

    /// Describes the first argument that is missing or unexpected, if any.
    func problem(with operands: [String], _ given: ParsedOptions) -> String? {
        if operands.count < self.requiredOperands.count {
            return OptionError.missingOperand(self.requiredOperands[operands.count]).description
        }
        if operands.count > self.maxOperands {
            return OptionError.unexpectedOperand(operands[self.maxOperands]).description
        }
        return self.requiredOptions.first { !given.isGiven($0) }.map { "missing option '--\($0)'" }
    }
}
